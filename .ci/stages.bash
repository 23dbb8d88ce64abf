# Shell helpers for .ci/run and .ci/release. A stage is a function named stage_NAME, and stops at its first failure.
#
#   run_stage NAME MINUTES   runs a stage with a time limit, and keeps its output in build/ci/NAME.log
#   forbid_skips LOG...      fails if ctest skipped a test in these logs, although this machine could run it
#   report_stages            prints each stage's duration, compile time, test time and outcome,
#                            and fails if any stage failed
CDPATH= cd "$(dirname "${BASH_SOURCE[0]}")/.."
mkdir -p build/ci

# `timeout` gives each stage its own process group, which receives no Ctrl+C and cannot ask for a password.
trap 'kill $(jobs -p) 2>/dev/null; exit 130' INT TERM
[ "$(id -u)" -eq 0 ] || [ ! -t 0 ] || sudo -v

stage_report=()
failed_stages=()

# Adds up the times that Ninja and ctest have printed into a log. Ninja's time starts again with each of its runs.
compile_and_test_time() {
  awk '/^\[[0-9]+\/[0-9]+, [0-9.]+ s\]/ { if ($2 < last) compile += last; last = $2 + 0 }
       /^Total Test time \(real\)/ { test += $(NF - 1) }
       END { printf "compile %5d s, test %5d s", compile + last, test }' "$1"
}

run_stage() {
  local name=$1 minutes=$2 started=$SECONDS status outcome=passed
  printf '\nci: %s (time limit: %s minutes)\n' "$name" "$minutes"
  timeout --kill-after=20 "${minutes}m" bash -euo pipefail -c "$(declare -f); stage_$name 2>&1 | tee build/ci/$name.log" &
  wait $!
  status=$?
  if [ "$status" -ne 0 ]; then
    outcome="FAILED with status $status"
    [ "$status" -ne 124 ] || outcome="FAILED: timed out"
    failed_stages+=("$name")
  fi
  stage_report+=("$(printf '%-12s %5s s (%s)  %s' "$name" $((SECONDS - started)) \
    "$(compile_and_test_time "build/ci/$name.log")" "$outcome")")
  echo "ci: ${stage_report[-1]}"
}

forbid_skips() {
  local excused=none
  unshare --map-root-user --net --pid --mount --fork true ||
    excused+='|docs:.*|pods_.*|partition|.*_namespaces|node_4_loops'
  command -v micromamba >/dev/null || excused+='|docs:guides/grpc.md|helm_chart|.*_grpcurl|.*_opentelemetry|monitoring_4_loops'
  sed -nE 's/^\s+[0-9]+ - (.*) \(Skipped\)$/\1/p' "$@" | grep -vxE "$excused" || return 0
  echo "These tests were skipped, although CI installs what they need. For the reason, run: tools/test -V -R NAME"
  return 1
}

report_stages() {
  printf '\nci: done after %s s\n' "$SECONDS"
  printf 'ci: %s\n' "${stage_report[@]}"
  [ ${#failed_stages[@]} -eq 0 ] || { echo "ci: FAILED: ${failed_stages[*]}"; return 1; }
}
