# Sourced by tools/bench.
#
# How many calls a gateway takes by JSON over HTTP on one core, and how long one takes beside a direct call. wrk and two
# replicas of examples/hello share another core. A minute.
#
#   tools/bench http             5 s at a time
#   tools/bench http 20          20 s

packages+=(wrk)
prepare troupe_command hello_greeter
folder=$(mktemp -d)
cd "$folder"
trap 'troupe down > /dev/null 2>&1; rm -rf "$folder"' EXIT
read -r ours theirs < <(first_and_last_core)
taskset -c "$theirs" troupe up "$troupe_root/examples/hello" -o json > up.json
read -r url gateway < <(python3 -c 'import json; up = json.load(open("up.json")); print(up["http"], up["nodes"][-1]["pid"])')
taskset --all-tasks --pid --cpu-list "$ours" "$gateway" > /dev/null
echo "Transport: TCP over loopback from wrk to the gateway, Unix sockets between nodes"
for round in 1 2 3; do
  printf 'round %s, a direct call:  ' "$round"
  taskset -c "$ours" troupe bench hello.Greeter.greet '{"name": "Ann"}' --duration "${1:-5}s" -o json |
    python3 -c 'import json, sys; print("p50 {p50}us, p99 {p99}us".format(**json.load(sys.stdin)["latencyMicros"]))'
  for connections in 1 64; do
    printf 'round %s, %2s connections: ' "$round" "$connections"
    taskset -c "$theirs" wrk -t1 -c"$connections" -d"${1:-5}s" --latency -s "$troupe_root/tools/benchmarks/http/greet.lua" "$url/hello.Greeter/greet" |
      awk '/ 50%/ { p50 = $2 } / 99%/ { p99 = $2 } /Requests\/sec/ { rate = $2 } /Non-2xx|Socket errors/ { bad = ", " $0 }
           END { printf "%.0f calls/s, p50 %s, p99 %s%s\n", rate, p50, p99, bad }'
  done
done
