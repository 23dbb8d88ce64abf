// The two checks that keep a handler from blocking its virtual actor forever: a time limit, and the detection
// of call cycles. Neither does any work for a call that runs at once and does not suspend.
#pragma once

#include "virtual_actors/activation.hpp"

namespace troupe::virtual_actors {

/// Waits until `work`, a suspended turn of `actor`, has finished. If that takes longer than `limit`, destroys
/// `work`, rolls the turn back, logs it and throws `application_error`.
task<> finish_turn(const runtime_context& runtime, activation& actor, task<>& work,
                   std::optional<duration> limit);

/// Throws `application_error` if the current turn of `actor` is waiting for the request of `ctx`.
void reject_call_cycle(const activation& actor, const context& ctx);
/// Runs the handler of a unary `readOnly` method, and destroys it if the call of `ctx` is cancelled or
/// reaches its deadline. While the handler is suspended, other reads can join its turn.
task<> run_read(activation& actor, const context& ctx, task<> handler);

}  // namespace troupe::virtual_actors
