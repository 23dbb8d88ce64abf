#include "virtual_actors/host.hpp"

#include <algorithm>
#include <array>
#include <exception>
#include <optional>
#include <utility>

#include <troupe/base/hash.hpp>
#include <troupe/detail/wire/kj_errors.hpp>

#include "server/incoming_request.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::size_t max_idempotency_key_bytes = 255;

/// Joins `parts` so that different lists give different strings.
std::string join_unambiguously(std::initializer_list<std::string_view> parts) {
  std::string joined;
  for (const auto part : parts) joined.append(std::to_string(part.size())).append(":").append(part);
  return joined;
}

/// Identifies the authenticated client and the end user of a request. Returns an empty string if it has
/// neither.
std::string client_of(const context& ctx) {
  const auto* const peer = ctx.peer_identity();
  const auto name = peer != nullptr && peer->kind != principal_kind::node ? short_name(*peer) : "";
  const auto* const user = ctx.user();
  return user != nullptr ? join_unambiguously({name, user->issuer(), user->subject()}) : name;
}

/// Adds the request's idempotency key, if it has one, to `identity`. The key is scoped to the authenticated
/// caller, so that a caller cannot get the results of another. All nodes count as one caller.
void add_idempotency_key(call_identity& identity, const context& ctx, std::uint64_t keep_until) {
  const auto key = ctx.metadata(rpc::idempotency_key_metadata);
  if (key.empty()) return;
  if (key.size() > max_idempotency_key_bytes)
    throw application_error(code::invalid_argument, "the idempotency key has " + std::to_string(key.size()) +
                                                        " bytes, but the limit is " +
                                                        std::to_string(max_idempotency_key_bytes));
  identity.idempotency_key = join_unambiguously({client_of(ctx), key});
  const auto& request = internal::context_access::request(ctx);
  const auto params = request.params().getAs<capnp::AnyStruct>().canonicalize();
  identity.fingerprint = hash_of(params.begin(), params.asBytes().size(),
                                 mix(request.method().interface_id) + request.method().ordinal);
  identity.keep_until = std::max(identity.keep_until, keep_until);
}

/// Returns the identity of the call that the request of `ctx` is an attempt of. Returns nothing if the
/// request has none, for example because the caller's version of the schema declares the method as read-only.
std::optional<call_identity> identify_call(const context& ctx, const runtime_context& runtime) {
  const auto& request = internal::context_access::request(ctx);
  const auto fields = wire::read_deduplication(request.message());
  if (!fields) return std::nullopt;
  const auto* const peer = ctx.peer_identity();
  const auto now = runtime.reminder_time(), skew = to_micros(max_clock_skew);
  if (!fields->sender.empty()) {
    if (!ctx.forwarded_by().empty() || (peer != nullptr && peer->kind != principal_kind::node))
      throw framework_error(code::permission_denied, "only a node may deliver a durable message");
    if (fields->expires_at < now - skew)
      throw framework_error(code::aborted, "the message arrived after hosting.actors.message_timeout");
    return call_identity{.caller = join_unambiguously({fields->sender}),
                         .sequence = fields->sequence,
                         .oldest_open = fields->sequence,
                         .keep_until = std::min(fields->expires_at, now + to_micros(24h) + skew) + 2 * skew};
  }
  // The authenticated identity is included, because a caller can claim any node id and router id.
  const std::array ids{request.caller().node.value, fields->router};
  call_identity identity{
      .caller = join_unambiguously({{reinterpret_cast<const char*>(ids.data()), sizeof(ids)},
                                    peer != nullptr ? short_name(*peer) : ""}),
      .sequence = fields->sequence,
      .oldest_open = std::min(fields->oldest_open, fields->sequence),
      .lost_attempts = fields->lost_attempts,
      .keep_until = now + to_micros(request.timeout()) + skew};
  if (const auto name = client_of(ctx); !name.empty()) identity.client = hash_of(name);
  add_idempotency_key(identity, ctx, now + to_micros(runtime.options.idempotency_window) + skew);
  return identity;
}

sharding::shard shard_of_request(const method_descriptor& method, const server::incoming_request& request) {
  return sharding::shard_of(method.affinity(request.params()));
}

task<> skip_handler() { co_return; }

task<> run_handler(activation& actor, context& ctx, const method_descriptor& method) {
  auto& request = internal::context_access::request(ctx);
  internal::context_access::set_activation(ctx, &actor, method.is_interleaved);
  return actor.object()->dispatch(ctx, method.interface_id, method.ordinal, request.params(),
                                  request.results());
}

/// Runs the handler of a method that may change the actor, unless an earlier attempt of the call has run it.
task<> run_handler_once(activation& actor, context& ctx, const method_descriptor& method,
                        const std::optional<call_identity>& identity) {
  auto& request = internal::context_access::request(ctx);
  if (identity) {
    const auto earlier = actor.find_earlier_attempt(*identity);
    if (!earlier) co_return ctx.fail(earlier.error().code, earlier.error().message);
    if (*earlier != nullptr) co_return request.results().set((*earlier)->results.get());
    // The object is created only now, because `on_activate` could revive an actor that the call has deleted.
    if (actor.object() == nullptr) co_await actor.activate();
    actor.begin_call(*identity);
  }
  std::exception_ptr thrown;
  try {
    co_await run_handler(actor, ctx, method);
  } catch (...) {
    thrown = std::current_exception();
  }
  if (thrown || request.failed())
    actor.roll_back();
  else if (identity)
    actor.complete_call(request.results().asReader());
  if (!thrown) co_return;
  co_await actor.commit_turn();
  std::rethrow_exception(thrown);
}

}  // namespace

std::size_t choose_instance(const instance_group& group, const interface_descriptor& interface,
                            const server::incoming_request& request) {
  if (group.size() == 1) return 0;  // saves reading the key
  const auto* const method = interface.find(request.method().interface_id, request.method().ordinal);
  sharding::shard shard = 0;
  if (method != nullptr)
    (void)wire::catch_kj_errors("invalid key", [&] { shard = shard_of_request(*method, request); });
  return group.instance_of(shard);
}

host::host(const interface_descriptor& descriptor, runtime_context actor_context)
    : interface_(descriptor),
      mean_durations_(descriptor.methods.size()),
      manager_(std::move(actor_context)) {}

task<> host::on_start(context& ctx) {
  const auto& channel = internal::context_access::channel(ctx);
  manager_.connect([&channel, &owner = internal::context_access::host(ctx)](
                       background_state& state) { return std::make_unique<context>(state, channel, owner); },
                   channel);
  co_return;
}

task<> host::dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                      capnp::AnyPointer::Reader, capnp::AnyPointer::Builder) {
  const auto* const method = interface_.find(interface_id, ordinal);
  return method != nullptr ? serve(ctx, *method) : unimplemented(ctx, "this method");
}

task<> host::serve(context& ctx, const method_descriptor& method) {
  auto& request = internal::context_access::request(ctx);
  const bool is_read_only = method.traits.idempotency == rpc::idempotency::read_only;
  const auto identity = is_read_only ? std::nullopt : identify_call(ctx, manager_.runtime());
  const auto work = [&](activation& actor) {
    // An interceptor may have given up on the request while it waited for the actor.
    if (request.has_outcome()) return skip_handler();
    if (!is_read_only) return run_handler_once(actor, ctx, method, identity);
    if (!method.is_interleaved) actor.begin_read_only_call();
    return run_handler(actor, ctx, method);
  };
  const turn call{
      .key = method.key(request.params()),
      .shard = shard_of_request(method, request),
      .work = std::cref(work),
      .is_awaited = [&ctx](time_point now) { return !ctx.cancelled() && now < ctx.deadline(); },
      .mean_duration = &mean_durations_[static_cast<std::size_t>(&method - interface_.methods.data())],
      .chain_started = request.chain().empty() ? never : request.chain_start(),
      .needs_object = !identity,
      .call_context = &ctx,
      .time_limit = std::max(manager_.runtime().options.turn_timeout, method.traits.timeout)};
  if (call.key.text.size() > actor_key::max_bytes)
    co_return ctx.fail(code::invalid_argument, "the actor key has " + std::to_string(call.key.text.size()) +
                                                   " bytes, but the limit is " +
                                                   std::to_string(actor_key::max_bytes));
  // On exit, clear the pointer from `ctx` to the actor's in-memory instance. Interceptors still use `ctx`
  // afterwards, when that instance may have been destroyed.
  KJ_DEFER(internal::context_access::set_activation(ctx, nullptr));
  auto run = method.is_interleaved ? manager_.run_interleaved(call, method.is_streaming)
                                   : manager_.run_turn(call, request.execution_start());
  const auto outcome = co_await std::move(run);
  if (const auto* const redirect = std::get_if<redirection>(&outcome))
    request.redirect_to_owner(redirect->owner, redirect->reason);
  else if (const auto* const abandonment = std::get_if<abandoned>(&outcome))
    request.abandon(abandonment->reason);
}

}  // namespace troupe::virtual_actors
