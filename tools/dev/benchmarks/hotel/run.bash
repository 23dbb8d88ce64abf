# Sourced by tools/dev/bench, for the benchmark `hotel` and for `soak`.

use_conda_program k6  # Debian does not package it.
command -v k6 >/dev/null ||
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
export TROUPE_BIN_DIR=$troupe_build/bin PYTHONPATH=$troupe_root/tools/dev/lib:$troupe_root/tools/dev/benchmarks
exec python3 -B "$troupe_root/tools/dev/benchmarks/hotel/$script" "$@"
