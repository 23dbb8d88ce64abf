#!/usr/bin/env bash
# What `troupe new` writes does what its README says, in the current folder and with the `troupe` of the PATH.
set -euo pipefail

troupe new demo
cd demo
exec 3< <(exec timeout 300 troupe dev --no-gateway)
dev=$!
trap 'kill $dev; wait $dev' EXIT
while true; do
  read -r -u 3 line
  echo "$line"
  [[ $line != "waiting for a change" ]]
  [[ $line != *"is up"* ]] || break
done

troupe call demo.Greeter.greet '{"name": "ann"}' | grep "Hello, ann!"
build/greet "$(troupe ps | awk '$1 == "greeter-1" { print $4 }')" ann | grep "Hello, ann!"
troupe chaos chaos.toml
ctest --test-dir build --output-on-failure
