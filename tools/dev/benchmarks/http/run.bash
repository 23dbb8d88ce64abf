# Sourced by tools/dev/bench.
#
# HTTP gateway benchmark. It measures the throughput of JSON calls through a gateway on one core, and compares their
# latency with that of direct calls. wrk and two replicas of examples/hello share another core. Takes about a minute.
#
#   tools/dev/bench http             5 s per run
#   tools/dev/bench http 20          20 s per run

packages+=(wrk)
prepare troupe_command hello_greeter
work_dir=$(mktemp -d)
cd "$work_dir"
trap 'troupe down > /dev/null 2>&1; rm -rf "$work_dir"' EXIT
read -r gateway_core other_core < <(first_and_last_core)
taskset -c "$other_core" troupe up "$troupe_root/examples/hello" -o json > up.json
read -r url gateway_pid < <(python3 -c '
import json
up = json.load(open("up.json"))
print(up["http"], up["nodes"][-1]["pid"])')
taskset --all-tasks --pid --cpu-list "$gateway_core" "$gateway_pid" > /dev/null
echo "Transport: TCP over loopback from wrk to the gateway, Unix sockets between nodes"
for round in 1 2 3; do
  printf 'round %s, direct call:    ' "$round"
  taskset -c "$gateway_core" troupe bench hello.Greeter.greet '{"name": "Ann"}' --duration "${1:-5}s" -o json |
    python3 -c 'import json, sys; print("p50 {p50}us, p99 {p99}us".format(**json.load(sys.stdin)["latencyMicros"]))'
  for connections in 1 64; do
    printf 'round %s, %2s connections: ' "$round" "$connections"
    taskset -c "$other_core" wrk -t1 -c"$connections" -d"${1:-5}s" --latency \
      -s "$troupe_root/tools/dev/benchmarks/http/greet.lua" "$url/hello.Greeter/greet" |
      awk '/ 50%/ { p50 = $2 } / 99%/ { p99 = $2 } /Requests\/sec/ { rate = $2 }
           /Non-2xx|Socket errors/ { errors = ", " $0 }
           END { printf "%.0f calls/s, p50 %s, p99 %s%s\n", rate, p50, p99, errors }'
  done
done
