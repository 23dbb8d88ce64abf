# Sourced by tools/dev/bench.
#
# Noisy neighbor benchmark. It measures how CPU contention affects a node under different cgroup settings. A greeter
# node shares one core with 64 busy-loop processes. On another core, three members probe it with the `lan` profile,
# and wrk calls it through one of them. Requires root.
#
#   tools/dev/bench neighbour        12 s per row
#   tools/dev/bench neighbour 60     60 s per row

packages+=(wrk)
prepare troupe_command hello_greeter feed_ticker
seconds=${1:-12}

# `set_weight CGROUP WEIGHT` and `set_quota CGROUP PERCENT` correspond to systemd's CPUWeight and CPUQuota.
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  cgroup_root=/sys/fs/cgroup
  set_weight() { echo "$2" >"$1/cpu.weight"; }
  set_quota() { echo "$(($2 * 1000))" >"$1/cpu.max"; }
else
  cgroup_root=/sys/fs/cgroup/cpu
  set_weight() { echo "$(($2 * 1024 / 100))" >"$1/cpu.shares"; }
  set_quota() { echo "$(($2 * 1000))" >"$1/cpu.cfs_quota_us"; }
fi
node_cgroup=$cgroup_root/troupe-$$-node
neighbor_cgroup=$cgroup_root/troupe-$$-neighbour
mkdir "$node_cgroup" "$neighbor_cgroup"
work_dir=$(mktemp -d)
trap 'rmdir "$node_cgroup" "$neighbor_cgroup"; rm -rf "$work_dir"' EXIT
cd "$work_dir"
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

move_to_cgroup() { taskset -acp 0 "$1" >/dev/null && echo "$1" >"$2/cgroup.procs"; }
count_events() { awk "/node greeter-1 .* is $1/ { n++ } END { print n + 0 }" watcher.log; }

# run_row TITLE NODE_WEIGHT NODE_QUOTA [NEIGHBOR_CGROUP [NEIGHBOR_WEIGHT]]: measures one setup and prints a table row.
# Without NEIGHBOR_CGROUP, no busy loops are started.
run_row() (
  trap 'kill $(jobs -p) 2>/dev/null || true; wait; troupe down >/dev/null' EXIT
  set_weight "$node_cgroup" "$2" && set_quota "$node_cgroup" "$3" && set_weight "$neighbor_cgroup" "${5:-100}"
  read -r url pid < <(troupe up . -o json 2>/dev/null | python3 -c '
import json, sys
up = json.load(sys.stdin)
print(up["http"], *(node["pid"] for node in up["nodes"] if node["name"] == "greeter-1"))')
  for _ in ${4:+$(seq 64)}; do
    taskset -c 0 sh -c 'echo $$ >"$0/cgroup.procs"; while :; do :; done' "$4" &
  done
  move_to_cgroup "$pid" "$node_cgroup"
  calls=$(wrk -t1 -c16 -d"$seconds" --latency \
    -s "$troupe_root/tools/dev/benchmarks/neighbour/greet.lua" "$url/hello.Greeter/greet" |
    awk '/ 99%/ { p99 = $2 } /requests in/ { total = $1 } /Non-2xx/ { failed = $NF }
         END { printf "%.0f | %s | %d", (total - failed) / seconds, p99, failed }' seconds="$seconds")
  troupe logs watcher-1 >watcher.log
  echo "| $1 | $calls | $(count_events suspected) | $(count_events dead) |"
)

printf 'Transport: TCP over loopback from wrk to the gateway, Unix sockets between nodes\n\n'
echo "| setup | responses/s | p99 | failures | suspicions | false deaths |"
run_row "no neighbor" 100 200
run_row "same cgroup as the neighbor" 100 200 "$node_cgroup"
run_row "weights 100 : 100" 100 200 "$neighbor_cgroup" 100
run_row "weights 1000 : 100" 1000 200 "$neighbor_cgroup" 100
run_row "weights 1 : 1000" 1 200 "$neighbor_cgroup" 1000
run_row "no neighbor, 5% CPU quota" 100 5
