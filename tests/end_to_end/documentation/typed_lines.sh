#!/usr/bin/env bash
# What the README and the examples show works as it stands there. Every line of theirs that begins with `troupe` or an
# example's program is typed, in order, and has to succeed; where a line begins with `$`, the lines below it are what it
# says, numbers aside. PORT is that of a running node. A block that begins with a comment of nothing but a file's name
# is that file; lines that build such files, or run what was built, are typed as well.
# usage: typed_lines.sh PROJECT BIN_DIR FILE.md...
set -uo pipefail

# Ports are the documents' own, so everything runs on a loopback of its own.
if [ -z "${TROUPE_OWN_NETWORK:-}" ]; then
  unshare --net --map-root-user true 2>/dev/null || { echo "network namespaces are not allowed here"; exit 77; }
  TROUPE_OWN_NETWORK=1 exec unshare --net --map-root-user -- "$0" "$@"
fi
ip link set lo up

project=$1 programs=$2
shift 2
scratch=$(mktemp -d)
cp -r "$project/examples" "$scratch"
cd "$scratch" || exit 1
PATH=$programs:$PATH
servers=()
trap 'troupe down >/dev/null 2>&1; kill "${servers[@]}" 2>/dev/null; wait; rm -rf "$scratch"' EXIT

failures=0
wrong() {
  failures=$((failures + 1))
  echo "WRONG $file: $line"
  sed 's/^/    /' said
}

# The blocks' lines, with an empty one after each block.
shown() { awk '/^```/ { if (inside) print ""; inside = !inside; next } inside' "$1"; }
write_files() {
  awk '/^```/ { file = ""; first = NR + 1 } NR == first && /^(#|\/\/) [A-Za-z_]+[.][a-z]+$/ { file = $2 } file { print >file }' "$1"
}
without_numbers() { sed -E 's/[0-9a-f]+-[0-9]+/0/g; s/[0-9]+/0/g' "$1"; }
port() { troupe ps | awk '$2 == "running" { sub(/.*:/, "", $4); print $4; exit }'; }

# A node that runs until the end of its document.
serve() {
  $1 >said 2>&1 &
  servers+=($!)
  for _ in $(seq 100); do
    grep -q "ready" said && return
    sleep 0.1
  done
  wrong
}

type_lines() {
  local command expects=
  while IFS= read -r line; do
    if [ -n "$expects" ]; then
      [ -n "$line" ] && { echo "$line" >>expected; continue; }
      # Where it is cut, its success has to do.
      grep -qF '...' expected || diff <(without_numbers expected) <(without_numbers said) >/dev/null || wrong
      expects=
    fi
    command=$(sed -E 's/^\$ //; s/ {2,}#.*$//' <<<"$line")
    [[ $command =~ ^(troupe|cmake\ (-B|--build)|build/[a-z]+|(bank|hello|policy|search|shop)_[a-z]+)' ' ]] || continue
    [[ $command == *PORT* ]] && command=${command//PORT/$(port)}
    [[ $command =~ --(listen|join) ]] && { serve "$command"; continue; }
    timeout 100 bash -c "$command" >said 2>&1 </dev/null || wrong
    [[ $line == '$ '* ]] && { expects=yes; : >expected; }
  done
}

for file; do
  write_files "$project/$file"
  type_lines < <(shown "$project/$file")
  troupe down >/dev/null 2>&1
  kill "${servers[@]}" 2>/dev/null
  wait
  servers=()
done
[ "$failures" = 0 ] && echo "everything works as it is shown"
exit "$((failures > 0))"
