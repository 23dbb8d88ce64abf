# Sourced by tools/bench, for the benchmark `hotel` and for `soak`.

# Debian does not package k6.
k6_prefix=$troupe_root/build/k6
PATH=$PATH:$k6_prefix/bin
command -v k6 >/dev/null || micromamba create -y -p "$k6_prefix" -c conda-forge k6 >&2 ||
  { say "This needs the load generator k6. Install it, or install micromamba, which can fetch it."; exit 1; }

packages+=(postgresql)
if [ "$name" = hotel ]; then
  packages+=(libgrpc++-dev protobuf-compiler-grpc)
  prepare troupe_command hotel_troupe_v2 hotel_grpc
  script=bench_hotel.py
else
  prepare troupe_command hotel_{troupe,actors}_v{1,2}
  script=soak/soak.py
fi
export TROUPE_BIN_DIR=$troupe_build/bin PYTHONPATH=$troupe_root/tools/lib:$troupe_root/tools/benchmarks
exec python3 -B "$troupe_root/tools/benchmarks/hotel/$script" "$@"
