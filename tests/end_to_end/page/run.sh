#!/usr/bin/env bash
# run.sh TROUPE EXAMPLE FOLDER: page_test.mjs beside a cluster that it starts, with its packages and screenshots in
# FOLDER. Status 77: it could not be run.
set -euo pipefail
troupe=$1 example=$2 folder=$3
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

mkdir -p "$folder"
cp "$here/package.json" "$here/page_test.mjs" "$folder"
cd "$folder"
if [ ! -d node_modules ] && ! npm install --no-audit --no-fund --loglevel=error; then
  echo "skipped: npm does not get what package.json names"
  exit 77
fi

trap '"$troupe" down >/dev/null' EXIT
said=$("$troupe" up "$example")
url=$(sed -n 's/^HTTP is answered at //p' <<<"$said")
token=$(sed -n 's/^Operator token, .*: //p' <<<"$said")
node page_test.mjs "$url" "$folder/screenshots" "$token"
