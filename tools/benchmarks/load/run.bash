# Sourced by tools/bench.
#
# Whether troupe bench tells the truth: its times beside the simulator's for one and the same queue, what it sees of a
# replica that stands still, and how many calls it makes on one core. Three minutes, on two idle cores. It fails where
# p99 is more than 5% off, or a core makes fewer than 200,000 calls a second.

prepare troupe_command bench_load_server
folder=$(mktemp -d)
cd "$folder"
trap 'troupe down > /dev/null 2>&1; rm -rf "$folder"' EXIT
read -r ours theirs < <(first_and_last_core)
taskset -c "$theirs" troupe up "$troupe_root/tools/benchmarks/load" > /dev/null
bench() { taskset -c "$ours" troupe bench "$@"; }
in_all() { grep -E '^(REPLICA|in all)'; }
verdict=0

echo "Transport: Unix sockets"
echo "8 workers, 0 to 40 ms of work, 300 calls/s at random times"
troupe sim balance "$troupe_root/tools/benchmarks/load/queue.toml" --policies random --seeds 3 -o json > simulated.json
bench bench.Queue.work '{"micros": {0..40000}}' --rate 300 --poisson --warm-up 1s --duration 2m --expect errors=0 -o json > measured.json
python3 - <<'END' || verdict=1
import json
simulated = json.load(open("simulated.json"))["cells"][0]["policies"]["random"]["median"]
measured = json.load(open("measured.json"))["latencyMicros"]
off = {}
for name in "p50", "p90", "p99", "p99.9":
    ours, truth = measured[name] / 1000, simulated[name.replace(".", "") + "_ms"]
    off[name] = ours / truth - 1
    print(f"{name:6} measured {ours:.2f} ms, simulated {truth:.2f} ms: {off[name]:+.1%}")
raise SystemExit(abs(off["p99"]) > .05)
END

for loop in "--rate 1000" "--concurrency 1"; do
  printf '\n%s, and the replica stands still for more than 0.3 s of 5 s: p99 of its users is above 250 ms\n' "$loop"
  (sleep 2 && troupe pause queue-1 && sleep 0.3 && troupe resume queue-1) > /dev/null &
  bench bench.Queue.work $loop --duration 5s | in_all
  wait
done

echoes=(bench.Queue.echo '{"text": "user{1..1000}"}' --warm-up 1s --duration 5s)
printf '\n--concurrency 128 on one core\n'
bench "${echoes[@]}" --concurrency 128 --expect rate=200000,errors=0 | in_all || verdict=1
printf '\n--rate 200000 on one core\n'
bench "${echoes[@]}" --rate 200000 --expect rate=198000 | in_all || verdict=1
exit $verdict
