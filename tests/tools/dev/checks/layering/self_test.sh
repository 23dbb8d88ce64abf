#!/bin/sh
# Tests tools/dev/checks/layers.py. With the real module table, it must report exactly the expected violations in
# offences/. It must also reject an invalid table.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp -r "$here/offences" "$scratch"

fails_with() {  # arguments: the expected exit status, a description, the module table
  status=0
  output=$(python3 -B "$here/../../../../../tools/dev/checks/layers.py" --root "$scratch/offences" --table "$3" 2>&1) || status=$?
  [ "$status" -eq "$1" ] || { echo "layers.py exited with $status on $2, expected $1"; exit 1; }
}

fails_with 1 "a tree with violations" "$here/../../../../../framework/layers.txt"
echo "$output" | diff "$here/offences/expected.txt" -

printf 'base | pure | | | ids\nrouter | pure | retry | | calls\nretry | pure | base | | retries\n' >"$scratch/layers.txt"
fails_with 2 "a table with a cycle" "$scratch/layers.txt"
case $output in *"router may include retry, which is not above it"*) ;; *) echo "$output"; exit 1 ;; esac

printf 'base | | | | ids\nrouter | pure | base | | calls\n' >"$scratch/layers.txt"
fails_with 2 "a pure module that depends on an impure one" "$scratch/layers.txt"
case $output in *"router is pure and may include base, which is not"*) ;; *) echo "$output"; exit 1 ;; esac

printf 'gateway/options | | | | options\nnode | | gateway/options | | nodes\ngateway | | node | | HTTP\n' >"$scratch/layers.txt"
fails_with 2 "a directory with modules of distant layers" "$scratch/layers.txt"
case $output in *"gateway -> node -> gateway"*) ;; *) echo "$output"; exit 1 ;; esac

mkdir -p "$scratch/offences/framework/components/gateway"
touch "$scratch/offences/framework/components/gateway/port.hpp"
printf 'gateway | | | | HTTP\nrouter | | gateway | | calls\n' >"$scratch/layers.txt"
fails_with 1 "a module of the core that uses a component" "$scratch/layers.txt"
case $output in *"router is part of the core, so it may not use the component gateway"*) ;; *) echo "$output"; exit 1 ;; esac
