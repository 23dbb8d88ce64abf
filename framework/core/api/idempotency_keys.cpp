#include "api/idempotency_keys.hpp"

#include <stdexcept>

#include <troupe/ids.hpp>

#include "api/activation_interface.hpp"
#include "api/handler_host.hpp"

namespace troupe {

namespace {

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
  return join_unambiguously({original_principal(ctx), key, label.service, label.method,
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
