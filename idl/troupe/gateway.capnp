@0xe1b7c6a2f0d94c3b;
# The gateway's interface for standard Cap'n Proto RPC clients in any language. `Gateway` is the bootstrap capability
# of the port set by the option `gateway.rpc_listen`. See framework/docs/guides/http-gateway.md.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::gateway::idl");

interface Gateway {
  service @0 (name :Text) -> (service :Capability);
  # Returns a capability for the named service, such as "shop.Cart". Cast it to the service's interface. Calls on it
  # are load-balanced, retried and hedged like any other Troupe call.

  names @1 () -> (names :List(Text));
  # Returns the names of the exposed services that are currently in the cluster.

  authenticate @2 (token :Text) -> (gateway :Gateway);
  # Returns a gateway that makes calls as the principal of this bearer token. If the option `gateway.tokens` is set,
  # this is the only method that the bootstrap capability accepts. The token is checked again on every call, so
  # revoking it also affects existing capabilities.
}
