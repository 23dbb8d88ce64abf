#!/usr/bin/env bash
# check_import_cycle.sh GENERATOR COMPILER...
#
# Requires that the first error in the header of hen.capnp explains its cyclic import.
set -eu
out=$(mktemp -d)
trap 'rm -r "$out"' EXIT
cd "$(dirname "$0")"
capnp compile -I "$CAPNP_INCLUDE_DIRECTORY" "-o$1:$out" hen.capnp egg.capnp
"${@:2}" -E -o /dev/null -include "$out/hen.troupe.hpp" -x c++ /dev/null 2>&1 | grep -m1 'error' |
  grep "egg.capnp and hen.capnp use each other's types; move the shared types to a third file"
