#!/bin/sh
# Tests that the scenarios notice a broken score: without its term `slow`, troupe_sim fails and says how to replay that.
set -eu
arguments='balance proxies --check --threads 1 --set balancing.weight.slow=0'
status=0
# shellcheck disable=SC2086
output=$("$TROUPE_BIN_DIR/troupe_sim" $arguments 2>&1) || status=$?
echo "$output"
[ "$status" -eq 1 ]
echo "$output" | grep -q 'missed: proxies: '
echo "$output" | grep -qxF "To replay this run: tools/dev/bench sim $arguments"
