#include "virtual_actors/activation/host.hpp"

#include <algorithm>
#include <exception>
#include <optional>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/ids.hpp>

#include "api/idempotency_keys.hpp"
#include "server/incoming_request.hpp"
#include "server/result_stream.hpp"
#include "wire/kj_errors.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::size_t max_idempotency_key_bytes = 255;

bool is_read_only(const method_descriptor& method) {
  return method.traits.idempotency == rpc::idempotency::read_only;
}

/// Adds the request's idempotency key, if it has one, to `identity`. The key is scoped to the original
/// principal, so that no principal can get the results of another.
void add_idempotency_key(call_identity& identity, const context& ctx, std::uint64_t keep_until) {
  const auto key = ctx.metadata(rpc::idempotency_key_metadata);
  if (key.empty()) return;
  if (key.size() > max_idempotency_key_bytes)
    throw application_error(code::invalid_argument, "the idempotency key has " + std::to_string(key.size()) +
                                                        " bytes, but the limit is " +
                                                        std::to_string(max_idempotency_key_bytes));
  const auto principal = original_principal(ctx);
  identity.idempotency_key = join_unambiguously({principal, key});
  identity.fingerprint = fingerprint_of(ctx);
  identity.credentials = hash_credentials(ctx);
  identity.keep_until = std::max(identity.keep_until, keep_until);
  if (!principal.empty()) identity.account = hash_of(principal) | 1;
}

/// Returns the identity of the call that the request of `ctx` is an attempt of.
call_identity identify_call(const context& ctx, const wire::deduplication& fields,
                            const method_descriptor& method, const runtime_context& runtime) {
  const auto& request = detail::context_access::request(ctx);
  const auto now = runtime.store_time(), margin = to_micros(max_lateness);
  const auto retention = std::max(runtime.options.idempotency_window, method.traits.timeout);
  if (fields.lost_attempts > 0 && fields.age > retention)
    throw framework_error(code::aborted, "the outcome of the call is unknown, and it is not retried after " +
                                             format_duration(retention) +
                                             " (hosting.actors.idempotency_window)");
  // The peer's authenticated identity is included, because it can claim any node id and router id.
  const auto& peer = request.head.caller->peer.principal;
  call_identity identity{
      .caller =
          encode_number(request.head.caller->id.node.value) + encode_number(fields.router) + peer + '\0',
      .sequence = fields.sequence,
      .oldest_open = std::min(fields.earlier.oldest_open, fields.sequence),
      .lost_attempts = fields.lost_attempts,
      .keep_until = now + to_micros(std::min(request.head.attempt.remaining, retention)) + margin,
      .follows_loss = fields.earlier.follows_loss};
  // A node, including a gateway, acknowledges its results. A client may choose not to.
  if (is_external_principal(peer)) identity.account = hash_of(identity.caller.substr(16)) | 1;
  add_idempotency_key(identity, ctx, now + to_micros(runtime.options.idempotency_window) + margin);
  return identity;
}

/// How the actor recognizes a request that it has already executed.
struct attempt_identity {
  /// Unset for a read, also if only the caller's version of the schema declares the method as read-only.
  std::optional<call_identity> call;
  std::uint64_t delivery = 0;
  std::optional<duration> retry_age;  // the age of the call, if an earlier attempt was lost
};

attempt_identity identify_attempt(const context& ctx, const method_descriptor& method,
                                  const runtime_context& runtime) {
  const auto& request = detail::context_access::request(ctx);
  const auto fields = wire::read_deduplication(request.message);
  if (!fields || method.is_interleaved) return {};
  if (fields->delivery != 0 && !request.head.caller->is_stored)
    throw framework_error(code::permission_denied, "only an actor's owner may deliver its durable messages");
  attempt_identity attempt{.delivery = fields->delivery};
  if (fields->lost_attempts > 0) attempt.retry_age = fields->age;
  if (fields->sequence == 0 || is_read_only(method)) return attempt;
  attempt.call = identify_call(ctx, *fields, method, runtime);
  runtime.settled.add(attempt.call->caller, fields->earlier.settled, runtime.now());
  return attempt;
}

sharding::shard shard_of_request(const method_descriptor& method, const server::incoming_request& request) {
  return sharding::shard_of(method.affinity(request.head.params));
}

task<> skip_handler() { co_return; }

task<> run_handler(activation& actor, context& ctx, const method_descriptor& method) {
  auto& request = detail::context_access::request(ctx);
  detail::context_access::set_activation(ctx, &actor, method.is_interleaved);
  auto handler = actor.object()->dispatch(ctx, method.interface_id, method.ordinal, request.head.params,
                                          request.response.results());
  if (!is_read_only(method) || method.is_streaming || request.head.caller->is_stored) return handler;
  return run_read(actor, ctx, std::move(handler));
}

bool may_be_suspect(activation& actor, const attempt_identity& attempt) {
  return attempt.retry_age || !actor.storage().head().suspects.empty() || is_first_call_after_deaths(actor);
}

/// Returns true if the request is `admitted`, and otherwise sets its response.
bool passes_screening(activation& actor, context& ctx, const result<void>& admitted) {
  if (admitted) return true;
  const auto message = "the request was not executed: " + admitted.error().message;
  if (admitted.error().code == code::unavailable)
    detail::context_access::request(ctx).response.fail(
        server::failure::redirected_to_owner(actor.storage().runtime().self, message));
  else
    ctx.fail(error{admitted.error().code, message});
  return false;
}

/// Returns the metadata of `response` that follows the entries of `earlier`.
rpc::response_metadata metadata_since(const rpc::response_metadata& earlier,
                                      const server::response& response) {
  if (!response.metadata) return {};
  const auto& [headers, trailers] = *response.metadata;
  return {{headers.begin() + std::ssize(earlier.headers), headers.end()},
          {trailers.begin() + std::ssize(earlier.trailers), trailers.end()}};
}

void repeat_response(context& ctx, const logged_call& earlier) {
  detail::context_access::request(ctx).response.results().set(earlier.results.get());
  for (const auto& [key, value] : earlier.metadata.headers) ctx.add_header(key, value);
  for (const auto& [key, value] : earlier.metadata.trailers) ctx.add_trailer(key, value);
}

/// Prepares the actor for the handler. Returns false after setting the response instead.
task<bool> begin_attempt(activation& actor, context& ctx, const method_descriptor& method,
                         const attempt_identity& attempt) {
  if (attempt.delivery != 0) {
    const bool is_current = co_await actor.begin_delivery(attempt.delivery);
    if (!is_current) ctx.fail(error{code::unavailable, "the message is no longer being delivered"});
    co_return is_current;
  }
  if (attempt.call) {
    const auto earlier = co_await actor.find_earlier_attempt(*attempt.call);
    if (!earlier) co_return ctx.fail(earlier.error().code, earlier.error().message), false;
    if (*earlier) co_return repeat_response(ctx, **earlier), false;
  }
  if (may_be_suspect(actor, attempt)) {
    const auto admitted = co_await actor.screen_call(name_of_call(ctx), attempt.retry_age);
    if (!passes_screening(actor, ctx, admitted)) co_return false;
  }
  // The object is created only now, because `on_activate` could revive an actor that the call has deleted.
  if (actor.object() == nullptr) co_await actor.activate();
  actor.begin_call(attempt.call ? &*attempt.call : nullptr, is_read_only(method));
  co_return true;
}

/// Runs the handler unless an earlier attempt has run it, and records the outcome.
task<> run_handler_once(activation& actor, context& ctx, const method_descriptor& method,
                        const attempt_identity& attempt) {
  auto& request = detail::context_access::request(ctx);
  std::exception_ptr thrown;
  std::optional<error> fatal;  // set if the activation ends with this turn
  try {
    const bool must_run = co_await begin_attempt(actor, ctx, method, attempt);
    if (!must_run) co_return;
    const auto of_interceptors = metadata_since({}, request.response);
    co_await run_handler(actor, ctx, method);
    detail::context_access::throw_if_work_was_dropped(ctx);
    if (!request.response.failed()) {
      co_await actor.complete_call(request.response.results().asReader(),
                                   metadata_since(of_interceptors, request.response));
      co_return co_await actor.commit_turn();
    }
  } catch (const restart_service& restart) {
    thrown = std::current_exception();
    fatal = error{code::internal, std::string("the actor is being restarted: ") + restart.what()};
  } catch (...) {
    thrown = std::current_exception();
    if (actor.has_unusable_object())
      fatal = error{code::internal, "the actor " + describe_current_exception()};
  }
  if (fatal && attempt.delivery != 0) co_await actor.fail_delivery(*fatal);
  const auto refusal = co_await actor.fail_call();
  if (refusal && !fatal)
    thrown = refusal;  // The handler's own error could suggest that nothing has happened.
  if (thrown) std::rethrow_exception(thrown);
}

}  // namespace

std::size_t choose_instance(const instance_group& group, const interface_descriptor& interface,
                            const server::incoming_request& request) {
  if (group.size() == 1) return 0;  // saves reading the key
  const auto* const method = interface.find_by_number(request.head.method->number);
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
  const auto& channel = detail::context_access::channel(ctx);
  manager_.connect([&channel, &owner = detail::context_access::host(ctx)](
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
  auto& request = detail::context_access::request(ctx);
  const auto attempt = identify_attempt(ctx, method, manager_.runtime());
  const auto work = [&](activation& actor) {
    // An interceptor may have given up on the request while it waited for the actor.
    if (request.response.has_outcome()) return skip_handler();
    const bool needs_screening = may_be_suspect(actor, attempt);
    const bool has_own_turn = !method.is_interleaved && actor.scheduling.joined_reads == 0;
    if (!is_read_only(method) || attempt.delivery != 0 || (needs_screening && has_own_turn))
      return run_handler_once(actor, ctx, method, attempt);
    if (needs_screening &&
        !passes_screening(actor, ctx, check_quarantine(actor.storage(), name_of_call(ctx))))
      return skip_handler();
    if (method.is_streaming)
      detail::context_access::stream(ctx)->use_gates([&actor] { return actor.gate(); });
    if (!method.is_interleaved) actor.begin_call(nullptr, true);
    return run_handler(actor, ctx, method);
  };
  turn call{.key = method.key(request.head.params),
            .shard = shard_of_request(method, request),
            .work = std::cref(work),
            .is_awaited = [&ctx](time_point now) { return !ctx.cancelled() && now < ctx.deadline(); },
            .mean_duration = &mean_durations_[static_cast<std::size_t>(&method - interface_.methods.data())],
            .chain_started = request.head.chain.empty() ? never : request.head.chain_start(),
            .needs_object = !attempt.call && attempt.delivery == 0 && !attempt.retry_age,
            .ignores_queue_limit = attempt.delivery != 0,
            .is_delivery = attempt.delivery != 0,
            .has_response = attempt.delivery == 0,
            .can_share = is_read_only(method) && attempt.delivery == 0,
            .call_context = &ctx,
            .time_limit = std::max(manager_.runtime().options.turn_timeout, method.traits.timeout),
            .method = method.name};
  if (method.is_streaming) call.flush_output = [&ctx] { detail::context_access::stream(ctx)->flush(); };
  if (!manager_.ownership().require_method(call.shard,
                                           method_set::key_of({method.interface_id, method.ordinal})))
    co_return ctx.reject(code::unimplemented,
                         "the replica that owns the actor lacks this method; upgrade it");
  if (const auto valid = check_actor_key(call.key); !valid)
    co_return ctx.fail(valid.error().code, valid.error().message);
  // Interceptors still use `ctx` afterwards, when the activation may have been destroyed.
  KJ_DEFER(detail::context_access::set_activation(ctx, nullptr));
  KJ_DEFER(if (method.is_streaming) detail::context_access::stream(ctx)->drop_gated_output());
  auto running = method.is_interleaved ? manager_.run_interleaved(call, method.is_streaming)
                                       : manager_.run_turn(call, request.execution.started_at());
  const auto outcome = co_await std::move(running);
  if (const auto* const redirect = std::get_if<redirection>(&outcome))
    request.response.fail(server::failure::redirected_to_owner(redirect->owner, redirect->reason));
  else if (const auto* const abandonment = std::get_if<abandoned>(&outcome))
    request.response.fail(server::failure::abandoned(abandonment->reason));
}

}  // namespace troupe::virtual_actors
