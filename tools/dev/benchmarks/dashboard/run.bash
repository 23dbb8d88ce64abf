# Sourced by tools/dev/bench.
#
# Starts 50 services with 10 replicas each, and measures what the dashboard costs the gateway and the browser. Takes
# about six minutes. The arguments are:
#
#   the number of services on each node (default: 5, which makes 100 nodes; 500 nodes overload two cores)
#   the number of seconds to wait before measuring (default: 60; with 900, the history is full)

. "$troupe_root/tools/dev/lib/browser.bash"
prepare troupe_command bench_dashboard_server
prepare_browser_script "$troupe_root/tools/dev/benchmarks/dashboard/measure.mjs"
services=50 replicas=10 services_per_node=${1:-5} wait_seconds=${2:-60}

{
  printf '[cluster]\nname = "dashboard-bench"\n[options]\nprofile = "lan"\n'
  for ((first = 0; first < services; first += services_per_node)); do
    printf '[[node]]\nname = "s%d"\nrun = "bench_dashboard_server"\nreplicas = %d\n' "$first" "$replicas"
    # With the default keepalives and subsets, the connections between 500 replicas would saturate one machine.
    printf 'arguments = ["--first=%d", "--hosted=%d", "--count=%d", %s]\n' "$first" "$services_per_node" "$services" \
      '"--keepalive.timeout=20s", "--routing.aperture=2"'
  done
} >cluster.toml
start_cluster cluster.toml --timeout 5m
gateway_pid=$(curl -fsS "$dashboard_url/api/node" | jq .node.pid)
while sleep 0.5; do
  for method in get list search; do curl -s "$dashboard_url/bench.Service0/$method" --json '{}'; done
done >/dev/null &
sleep "$wait_seconds"
node measure.mjs "$dashboard_url" "$operator_token" "$gateway_pid"
