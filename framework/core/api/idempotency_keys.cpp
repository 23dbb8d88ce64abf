#include "api/idempotency_keys.hpp"

#include <algorithm>
#include <array>
#include <stdexcept>

#include <troupe/ids.hpp>

#include "api/activation_interface.hpp"
#include "api/handler_host.hpp"
#include "base/ip_range.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

namespace {

/// Returns true if a metadata entry differs between the repetitions of a request, and is no credential.
bool varies_between_repetitions(std::string_view key, std::string_view value) {
  static constexpr auto keys = std::to_array<std::string_view>(
      {rpc::idempotency_key_metadata, "baggage", "tracestate", "traceparent", "request-id", "x-request-id",
       "x-correlation-id", "user-agent", "b3", "cf-ray", "sentry-trace", "uber-trace-id", "x-amzn-trace-id",
       "x-cloud-trace-context", "x-envoy-attempt-count", "x-envoy-expected-rq-timeout-ms"});
  if (key.starts_with("x-b3-") || key.starts_with("x-datadog-")) return true;
  // The key of the client's address is an option of the gateway.
  return std::ranges::find(keys, key) != keys.end() || parse_ip_address(value);
}

/// Returns a name that all attempts and repetitions of the running work share, or nothing if it has none.
std::string name_operation(const context& ctx) {
  using access = detail::context_access;
  if (auto* const actor = access::activation_of(ctx))
    if (auto stored = actor->name_stored_work(); !stored.empty()) return stored;
  if (!access::has_request(ctx)) return {};
  const auto key = ctx.metadata(rpc::idempotency_key_metadata);
  if (key.empty()) return ctx.call_id();
  const auto* const actor = access::any_activation_of(ctx);
  const auto label = access::host(ctx).label_of(access::request(ctx));
  return join_unambiguously({original_principal(ctx), key, label.service,
                             to_hex(fingerprint_of(ctx) ^ hash_credentials(ctx)),
                             actor != nullptr ? std::string_view(actor->key().text) : std::string_view()});
}

}  // namespace

std::string join_unambiguously(std::initializer_list<std::string_view> parts) {
  std::string joined;
  for (const auto part : parts) joined.append(std::to_string(part.size())).append(":").append(part);
  return joined;
}

std::string original_principal(const context& ctx) {
  auto origin = ctx.origin_identity();
  if (const auto parsed = parse_principal(origin); parsed && parsed->kind == principal_kind::node)
    origin.clear();
  const auto* const user = ctx.user();
  return user != nullptr ? join_unambiguously({origin, user->issuer(), user->subject()}) : origin;
}

std::uint64_t fingerprint_of(const context& ctx) {
  auto& request = detail::context_access::request(ctx);
  if (request.execution.fingerprint != 0) return request.execution.fingerprint;
  const auto params = request.head.params.getAs<capnp::AnyStruct>().canonicalize();
  const auto method = mix(request.head.method->interface_id) + request.head.method->ordinal;
  return request.execution.fingerprint = hash_of(params.begin(), params.asBytes().size(), method) | 1;
}

std::uint64_t hash_credentials(const context& ctx) {
  std::uint64_t credentials = 0;
  if (ctx.user() == nullptr)
    for (const auto& [key, value] : ctx.all_metadata())
      if (!varies_between_repetitions(key, value)) credentials += hash_of(value, hash_of(key));
  return credentials;
}

std::string context::idempotency_key(std::string_view step) const {
  require_running();
  const auto operation = name_operation(*this);
  if (operation.empty())
    throw std::logic_error(
        "idempotency_key() needs a call, a durable message or a reminder; nothing else is retried");
  const auto name = join_unambiguously({operation, step});
  return to_hex(hash_of(name)) + to_hex(hash_of(name, 1));
}

}  // namespace troupe
