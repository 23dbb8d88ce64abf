#include <stdexcept>
#include <string>

#include <spdlog/fmt/fmt.h>

#include <troupe/client.hpp>

#include "rpc/call_chain.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

namespace {

[[noreturn]] void throw_empty_response() {
  throw bad_result_access("read a response that was moved from; read the object that it was moved to");
}

}  // namespace

void internal::throw_no_results(const router::call_ptr& failed) {
  if (!failed) throw_empty_response();
  const auto& failure = *failed->problem();
  throw bad_result_access("read the results of a failed call; check the response first. " + failure.target +
                          " failed with " + failure.describe());
}

const call_error& internal::error_of(const router::call_ptr& call) {
  if (!call) throw_empty_response();
  if (!call->problem())
    throw bad_result_access("read the error of a successful call; check the response first");
  return *call->problem();
}

void internal::throw_moved_from(const char* object) {
  throw std::logic_error(std::string(object) + " was used after it was moved from");
}

void internal::refuse_to_block(const router::channel& port, const char* instead) {
  const bool in_actor = runtime::run_queue::current() || port.on_event_loop();
  if (!in_actor && port.is_in_this_process()) return;
  call_error problem;
  problem.code = code::failed_precondition;
  problem.message =
      in_actor ? "wait() would block an actor's thread" : "this stream belongs to the parent process";
  problem.hint = in_actor ? instead : "create a node after fork()";
  throw call_failed(std::move(problem));
}

namespace {

/// A call that a handler makes says who waits for it.
void prolong_chain(router::outgoing_call& made, const server::incoming_request& above) {
  const auto chain = made.envelope().set_chain(above.chain(), above.method().service, above.flow());
  made.envelope().set_level(above.assigned_level());
  made.chain_began = above.chain_began();
  const bool comes_back = rpc::is_in_chain(made.service, chain);
  made.comes_back = comes_back && made.traits.on_call_cycle == rpc::call_cycle::admit;
  const auto refuse = [&](const std::string& why) {
    made.fail(made.failure(code::failed_precondition,
                           why + ": " + rpc::chain_text(chain) + " -> " + std::string(made.service)));
  };
  if (rpc::chain_length(chain) > rpc::chain_length_max)
    refuse(fmt::format("the call goes in circles, as {} handlers wait for it", rpc::chain_length_max));
  else if (comes_back && made.traits.on_call_cycle == rpc::call_cycle::reject)
    refuse("the method refuses calls that come back to a service which waits for them");
}

}  // namespace

void client_base::prepare(const router::call_ptr& what, const interface_descriptor& interface,
                          const method_descriptor& method, const context* ctx) const {
  if (!port_) internal::throw_moved_from("a client");
  auto& made = *what;
  made.init({service_ ? std::string_view(*service_) : interface.service, method.interface_id, method.ordinal},
            method.name);
  made.names = service_;
  made.metadata = metadata_;
  made.policy = interface.policy;
  made.traits = method.traits;
  if (ctx != nullptr) {
    if (!made.traits.criticality) made.traits.criticality = ctx->criticality();
    made.not_after = ctx->deadline();
    made.trace = ctx->trace();
    if (const auto state = ctx->metadata(rpc::trace_state_key); !state.empty())
      router::set_metadata(made.metadata, rpc::trace_state_key, std::string(state));
    prolong_chain(made, internal::context_access::request(*ctx));
    if (const auto first = ctx->origin_identity(); !first.empty()) made.envelope().set_first_caller(first);
    if (made.traits.idempotency == rpc::idempotency::read_only)
      internal::context_access::track_read(*ctx, what, port_);
  }
}

}  // namespace troupe
