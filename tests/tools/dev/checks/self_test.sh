#!/bin/sh
# Tests one checker of tools/dev/checks on two small source trees. On CHECKER/offences, it must report exactly the
# violations in CHECKER/expected.txt. On CHECKER/clean, it must succeed.
#
# usage: self_test.sh CHECKER
set -eu
checker=${1:?usage: self_test.sh CHECKER}
cd "$(dirname "$0")"
script_dir=$(pwd)
export PYTHONDONTWRITEBYTECODE=1
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The clang-based checkers need a compilation database. Writes one for all sources in $1 except unknown*.cpp.
write_compile_commands() {
  mkdir -p "$1/build/tidy"
  cp ../../../../.clang-tidy "$1"
  (
    cd "$1"
    find . -name '*.cpp' ! -name 'unknown*' | LC_ALL=C sort | while read -r source; do
      printf '{"directory": "%s", "file": "%s", "command": "clang++ -I%s -std=c++20 -o x.o -c %s"},\n' \
        "$1" "$1/${source#./}" "$1" "$1/${source#./}"
    done | sed '1s/^/[/; $s/,$/]/' >build/tidy/compile_commands.json
  )
}

expect_status() {  # arguments: the expected exit status, the name of the tree
  cp -r "$checker/$2" "$scratch"
  case $checker in headers | tidy) write_compile_commands "$scratch/$2" ;; esac
  status=0
  output=$(python3 "$script_dir/../../../../tools/dev/checks/$checker.py" --root "$scratch/$2" 2>&1) || status=$?
  [ "$status" -eq "$1" ] || { echo "$checker exited with $status on $2, expected $1:"; echo "$output"; exit 1; }
}

expect_status 1 offences
echo "$output" | diff "$checker/expected.txt" -
expect_status 0 clean
