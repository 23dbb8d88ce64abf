#!/usr/bin/env bash
# Starts the cluster of cluster.toml and runs page_test.mjs against it. The npm packages and screenshots go into
# DIRECTORY. Exits with 77 if the test is skipped.
#
# usage: run.sh TROUPE DIRECTORY
set -euo pipefail
troupe=$1 directory=$2
script_dir=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

mkdir -p "$directory"
cp "$script_dir/package.json" "$script_dir"/*.mjs "$directory"
cd "$directory"
if [ ! -d node_modules ] && ! npm install --no-audit --no-fund --loglevel=error; then
  echo "skipped: npm cannot install the packages in package.json"
  exit 77
fi

rm -f library.db*
trap '"$troupe" down >/dev/null' EXIT
up_output=$("$troupe" up "$script_dir")
url=$(sed -n 's/^HTTP gateway: //p' <<<"$up_output")
token=$(sed -n 's/^Operator token, .*: //p' <<<"$up_output")
PATH=$(dirname "$troupe"):$PATH node page_test.mjs "$url" "$directory/screenshots" "$token"
