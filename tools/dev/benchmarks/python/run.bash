# Sourced by tools/dev/bench. See bench_python.py.

packages+=(pybind11-dev python3-dev python3-grpcio python3-protobuf protobuf-compiler libgrpc++-dev protobuf-compiler-grpc)
prepare troupe_python_package troupe_echo_server grpc_echo_server troupe_command troupe-gateway
PYTHONPATH=$troupe_build/site-packages exec /usr/bin/python3 -B "$troupe_root/tools/dev/benchmarks/python/bench_python.py" "$@"
