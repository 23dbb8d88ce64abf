@0xe1b7c6a2f0d94c3b;
# What a gateway answers by Cap'n Proto's own RPC, to its standard clients in any language: the bootstrap capability
# of its port (option gateway.rpc_listen).

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::gateway::idl");

interface Gateway {
  service @0 (name :Text) -> (service :Capability);
  # A service of the cluster, "shop.Cart", to be cast to its interface. Each call of it goes to the replica that the
  # gateway's node chooses, and is repeated and hedged as any other.

  names @1 () -> (names :List(Text));
  # Of the services that there are now.

  authenticate @2 (token :Text) -> (gateway :Gateway);
  # A gateway that calls as the principal of this bearer token. If the option gateway.tokens is set, the bootstrap
  # capability rejects its other methods. The token is checked again for each call, so revoking it takes effect.
}
