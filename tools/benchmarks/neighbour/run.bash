# Sourced by tools/bench.
#
# What a busy neighbour does to a node, by how their cgroups are set. A greeter shares one core with 64 processes that
# spin; on another core three members watch it with the timing of a LAN, and wrk calls it through one. For root.
#
#   tools/bench neighbour        12 s a row
#   tools/bench neighbour 60     60 s

packages+=(wrk)
prepare troupe_command hello_greeter feed_ticker
seconds=${1:-12}

# weigh CGROUP WEIGHT and limit CGROUP PERCENT are systemd's CPUWeight and CPUQuota.
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  top=/sys/fs/cgroup
  weigh() { echo "$2" >"$1/cpu.weight"; }
  limit() { echo "$(($2 * 1000))" >"$1/cpu.max"; }
else
  top=/sys/fs/cgroup/cpu
  weigh() { echo "$(($2 * 1024 / 100))" >"$1/cpu.shares"; }
  limit() { echo "$(($2 * 1000))" >"$1/cpu.cfs_quota_us"; }
fi
own=$top/troupe-$$-node other=$top/troupe-$$-neighbour
mkdir "$own" "$other"
folder=$(mktemp -d)
trap 'rmdir "$own" "$other"; rm -rf "$folder"' EXIT
cd "$folder"
cat >cluster.toml <<END
options.profile = "lan"
[[node]]
name = "greeter"
run = "hello_greeter"
[[node]]
name = "watcher"
run = "feed_ticker"
replicas = 2
END
taskset -cp 1 $$ >/dev/null

move() { taskset -acp 0 "$1" >/dev/null && echo "$1" >"$2/cgroup.procs"; }
told() { awk "/node greeter-1 .* is $1/ { n++ } END { print n + 0 }" watched; }

# A title; the node's weight and quota; the neighbour's cgroup, if there is one, and its weight.
row() (
  trap 'kill $(jobs -p) 2>/dev/null || true; wait; troupe down >/dev/null' EXIT
  weigh "$own" "$2" && limit "$own" "$3" && weigh "$other" "${5:-100}"
  read -r url pid < <(troupe up . -o json 2>/dev/null | python3 -c '
import json, sys
up = json.load(sys.stdin)
print(up["http"], *(node["pid"] for node in up["nodes"] if node["name"] == "greeter-1"))')
  for _ in ${4:+$(seq 64)}; do
    taskset -c 0 sh -c 'echo $$ >"$0/cgroup.procs"; while :; do :; done' "$4" &
  done
  move "$pid" "$own"
  calls=$(wrk -t1 -c16 -d"$seconds" --latency -s "$troupe_root/tools/benchmarks/http/greet.lua" "$url/hello.Greeter/greet" |
    awk '/ 99%/ { p99 = $2 } /requests in/ { all = $1 } /Non-2xx/ { failed = $NF }
         END { printf "%.0f | %s | %d", (all - failed) / seconds, p99, failed }' seconds="$seconds")
  troupe logs watcher-1 >watched
  echo "| $1 | $calls | $(told suspected) | $(told dead) |"
)

printf 'Transport: TCP over loopback from wrk to the gateway, Unix sockets between nodes\n\n'
echo "| | answers/s | p99 | failed | suspected | held for dead |"
row "alone" 100 200
row "in the neighbour's cgroup" 100 200 "$own"
row "weights 100 : 100" 100 200 "$other" 100
row "weights 1000 : 100" 1000 200 "$other" 100
row "weights 1 : 1000" 1 200 "$other" 1000
row "alone, with a quota of 5%" 100 5
