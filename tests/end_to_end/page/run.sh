#!/usr/bin/env bash
# Starts the cluster EXAMPLE and runs page_test.mjs against it. The npm packages and screenshots go into DIRECTORY.
# Exits with 77 if the test is skipped.
#
# usage: run.sh TROUPE EXAMPLE DIRECTORY
set -euo pipefail
troupe=$1 example=$2 directory=$3
script_dir=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

mkdir -p "$directory"
cp "$script_dir/package.json" "$script_dir/page_test.mjs" "$directory"
cd "$directory"
if [ ! -d node_modules ] && ! npm install --no-audit --no-fund --loglevel=error; then
  echo "skipped: npm cannot install the packages in package.json"
  exit 77
fi

trap '"$troupe" down >/dev/null' EXIT
up_output=$("$troupe" up "$example")
url=$(sed -n 's/^HTTP gateway: //p' <<<"$up_output")
token=$(sed -n 's/^Operator token, .*: //p' <<<"$up_output")
node page_test.mjs "$url" "$directory/screenshots" "$token"
