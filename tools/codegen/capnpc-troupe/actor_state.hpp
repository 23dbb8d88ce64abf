// Reads and validates the struct `State` of a virtual actor's interface.
#pragma once

#include "model.hpp"

namespace troupe::capnpc {

/// Returns the members that the actor's base class gets for `state`.
actor_state read_actor_state(capnp::StructSchema state, const value_names& names, const problem_sink& report);

/// Reports the collections and annotations of `type` that have no effect unless it is an actor's `State`.
void check_not_state(capnp::StructSchema type, const problem_sink& report);

/// Returns true for the struct `State` in an interface with `$Troupe.virtualActor`.
bool is_actor_state(std::uint64_t id, const node_names& names);

}  // namespace troupe::capnpc
