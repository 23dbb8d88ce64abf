#!/usr/bin/env bash
# check_uncommitted_import.sh IMPORTER GENERATOR COMPILER...
#
# Requires that a type from a .proto file can be stored, or used in a hand-written schema, only if its imported schema
# is committed. The well-known types are exempt.
set -eu
importer=$1 generator=$2 compiler=("${@:3}")
out=$(mktemp -d)
trap 'rm -r "$out"' EXIT
mkdir "$out/source"
cd "$out/source"
echo 'syntax = "proto3"; import "google/protobuf/timestamp.proto";
  message Order { google.protobuf.Timestamp time = 1; }' >order.proto
"$importer" order.proto --write order.proto --write google/protobuf/timestamp.proto --out ..
cd ..
echo '@0xc1d2e3f4a5b69788; struct Cart { order @0 :import "/order.capnp".Order; }' >cart.capnp
cat >stored.cpp <<'END'
#include <troupe/topic.hpp>
#include "order.troupe.hpp"
static_assert(sizeof(troupe::topic<Order>) > 0);
END

generate() { capnp compile -I . -I "$TROUPE_SOURCE_DIR/idl" -I "$CAPNP_INCLUDE_DIRECTORY" "-o$generator" "$@"; }
generate order.capnp google/protobuf/timestamp.capnp
generate cart.capnp 2>&1 | grep 'cart.capnp: import "/order.capnp": .* commit the schema'
[ "$("${compiler[@]}" -I . -fsyntax-only stored.cpp 2>&1 | grep -c 'error: static.assert.*commit the schema')" = 1 ]

sed -i '/Proto.uncommitted/d' order.capnp
generate order.capnp cart.capnp
"${compiler[@]}" -I . -fsyntax-only stored.cpp
