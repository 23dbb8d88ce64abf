#include <algorithm>
#include <string>

#include <spdlog/fmt/fmt.h>

#include <troupe/client.hpp>

#include "api/activation_interface.hpp"
#include "api/running_call.hpp"
#include "api/service_hooks.hpp"
#include "base/rpc/call_chain.hpp"
#include "router/incoming_stream.hpp"
#include "router/outgoing_call.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

namespace {

/// Prepares `outgoing`, a call that a handler makes while serving the request `parent`. Records the chain of
/// upstream services in the call, and copies the request's load-shedding priority. Fails `outgoing` if the
/// chain is too long, or if it forms a cycle and the method rejects cycles.
void extend_call_chain(router::outgoing_call& outgoing, const server::incoming_request& parent) {
  const auto chain =
      outgoing.envelope().set_chain(parent.head.chain, parent.head.method->service, parent.head.flow());
  outgoing.envelope().set_shedding_priority(parent.head.shedding_priority);
  outgoing.spec.chain_started = parent.head.chain_start();
  const bool is_cycle = rpc::is_in_chain(outgoing.spec.service_name, chain);
  outgoing.spec.is_reentrant = is_cycle && outgoing.spec.traits.on_call_cycle == rpc::call_cycle::admit;
  const auto reject = [&](const std::string& reason) {
    outgoing.fail(outgoing.make_error(
        code::failed_precondition,
        reason + ": " + rpc::format_chain(chain) + " -> " + std::string(outgoing.spec.service_name)));
  };
  if (rpc::chain_length(chain) > rpc::max_chain_length)
    reject(fmt::format("the call chain is more than {} services deep, which indicates a cycle",
                       rpc::max_chain_length));
  else if (is_cycle && outgoing.spec.traits.on_call_cycle == rpc::call_cycle::reject)
    reject("call cycle rejected because the method declares $Troupe.onCallCycle(reject)");
}

/// Records in `outgoing` which turns of virtual actors will wait for it, including that of `ctx`.
void add_waiting_turns(router::outgoing_call& outgoing, const context& ctx) {
  auto turns = waiting_turns_of(ctx);
  if (auto* const actor = detail::context_access::activation_of(ctx)) turns.push_back(actor->identify_turn());
  if (!turns.empty()) outgoing.envelope().set_waiting_turns(turns);
}

/// Copies the metadata with the given `keys` from the request of `ctx`, unless the stub has set the same key.
void inherit_metadata(metadata_list& entries, const context& ctx, const std::vector<std::string>& keys) {
  for (const auto& key : keys)
    if (std::ranges::none_of(entries, [&](const auto& entry) { return entry.first == key; }))
      for (const auto value : ctx.metadata_values(key))
        if (!value.empty()) entries.emplace_back(key, value);
}

/// Makes `call` inherit the deadline, trace, user and call chain of `ctx`.
void inherit_context(const router::call_ptr& call, const context& ctx, const detail::channel_ptr& channel) {
  auto& outgoing = *call;
  if (!outgoing.spec.traits.criticality) outgoing.spec.traits.criticality = ctx.criticality();
  outgoing.spec.deadline = ctx.deadline();
  const auto position = detail::context_access::trace_position(ctx);
  outgoing.spec.trace = position.trace;
  outgoing.spec.local_parent_span = position.parent_span;
  if (const auto trace_state = ctx.metadata(rpc::trace_state_key); !trace_state.empty())
    router::set_metadata(outgoing.metadata, rpc::trace_state_key, std::string(trace_state));
  if (detail::context_access::has_request(ctx))
    extend_call_chain(outgoing, detail::context_access::request(ctx));
  else if (const auto* const hooks = detail::context_access::host(ctx).hooks())
    outgoing.envelope().set_background_caller(hooks->service_name());
  add_waiting_turns(outgoing, ctx);
  inherit_metadata(outgoing.metadata, ctx, channel->inherited_metadata);
  if (const auto* const user = ctx.user()) outgoing.envelope().set_user(*user);
  if (const auto origin = ctx.origin_identity(); !origin.empty())
    outgoing.envelope().set_origin_identity(origin);
  if (outgoing.spec.traits.idempotency == rpc::idempotency::read_only)
    detail::context_access::track_read(ctx, call, channel);
}

}  // namespace

client_base::client_base(detail::channel_ptr channel, std::string service)
    : channel_(std::move(channel)),
      service_(service.empty() ? nullptr : std::make_shared<const std::string>(std::move(service))) {}

void client_base::add_metadata(std::string key, std::string value) {
  router::set_metadata(metadata_, std::move(key), std::move(value));
}

detail::unsent_call client_base::make_call(const interface_descriptor& interface, std::size_t method_index,
                                           const context* ctx, detail::write_function write_params) const {
  if (!channel_) detail::throw_moved_from("a client");
  if (ctx != nullptr) detail::context_access::require_running(*ctx);
  const auto& method = interface.methods[method_index];
  auto call = router::outgoing_call::make();
  call->init(
      {service_ ? std::string_view(*service_) : interface.service, method.interface_id, method.ordinal},
      method.name);
  call->envelope().reserve(channel_->params_size_of(call->spec.method));
  if (!method.layout.empty()) call->envelope().set_layout(method.layout);
  call->name_storage = service_;
  if (!metadata_.empty()) call->metadata = metadata_;
  call->spec.policy = interface.policy;
  call->spec.traits = method.traits;
  channel_->policies.apply_to(call->spec);
  call->key_of = method.key;
  tie_to_running_turn(*call);
  if (const auto* const running = detail::handler_scope::current;
      running != nullptr && detail::context_access::has_request(*running))
    call->failed_after_retry = detail::context_access::request(*running).response.nested_retry_flag();
  if (ctx != nullptr) inherit_context(call, *ctx, channel_);

  const auto params = call->params();
  write_params(params);
  if (method.affinity != nullptr) call->spec.affinity = method.affinity(params.asReader());
  if (method.cost != nullptr) call->spec.cost = rpc::cost_of(method.cost(params.asReader()));
  if (method.is_streaming)
    call->response_stream = std::make_shared<router::incoming_stream>(
        channel_, method.resume,
        method.takes_stream ? std::make_shared<router::client_stream_writer>(channel_) : nullptr);
  return {std::move(call), channel_};
}

}  // namespace troupe
