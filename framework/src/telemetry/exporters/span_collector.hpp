// What a node remembers of its calls and of the requests that it served, as spans of traces.
//
// A call is a client's span; where it took several attempts each of them is one, below that of the call. Each
// says how its replica was chosen, and why it was repeated. A request that was executed is a server's span,
// below its attempt. Calls of troupe.Admin are left out.
#pragma once

#include <functional>

#include "admin/managed_node.hpp"
#include "telemetry/exporters/span.hpp"

namespace troupe {

/// `told` gets what makes them, which must run before `of` ends.
void ask_spans(managed_node& of, telemetry::span_position since,
               std::function<void(telemetry::span_writer)> told);

/// "cart" for node "cart-1": what tools that draw traces take for one service.
std::string group_of(const std::string& node);

}  // namespace troupe
