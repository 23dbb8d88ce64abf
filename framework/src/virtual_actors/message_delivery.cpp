#include "virtual_actors/message_delivery.hpp"

#include <memory>
#include <utility>

#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

void write_entries(capnp::List<stored::MessageCall::Entry>::Builder list, const router::metadata& entries) {
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& [key, value] = entries[i];
    wire::fill(list[i].initKey(wire::size_of(key)), key);
    wire::fill(list[i].initValue(wire::size_of(value)), value);
  }
}

router::call_ptr to_outgoing_call(const durable_message& message, std::string_view sender) {
  const auto source = message.target();
  auto outgoing = router::outgoing_call::make();
  outgoing->name_storage = std::make_shared<const flat_struct>(message.call);
  outgoing->init({wire::view_of(source.getService()), source.getInterfaceId(), source.getOrdinal()},
                 wire::view_of(source.getMethod()));
  outgoing->params().set(source.getParams());
  outgoing->policy = rpc::owner_policy;
  outgoing->affinity = source.getAffinity();
  outgoing->traits.timeout = std::chrono::microseconds(source.getTimeout());
  outgoing->traits.criticality = rpc::criticality_from_wire(source.getCriticality());
  for (const auto entry : source.getMetadata())
    outgoing->metadata.emplace_back(wire::text_of(entry.getKey()), wire::text_of(entry.getValue()));
  if (source.hasUserSubject()) {
    end_user user(wire::text_of(source.getUserSubject()), wire::text_of(source.getUserIssuer()));
    for (const auto claim : source.getUserClaims())
      user.add_claim(wire::text_of(claim.getKey()), wire::text_of(claim.getValue()));
    outgoing->set_user(user);
  }
  outgoing->envelope().set_deduplication(
      {.sequence = message.sequence, .sender = sender, .expires_at = message.expires_at});
  return outgoing;
}

}  // namespace

result<flat_struct> to_message_call(router::outgoing_call& unsent) {
  const auto reject = [&](const std::string& reason) {
    return error{code::invalid_argument, "cannot send " + std::string(unsent.service) + "." +
                                             std::string(unsent.method) + " as a message: " + reason};
  };
  if (unsent.failure()) return reject(unsent.failure()->message);
  if (unsent.policy != rpc::owner_policy || !unsent.affinity || unsent.pinned_node)
    return reject("only a virtual actor can receive messages; call other services from a reminder");
  if (unsent.traits.idempotency == rpc::idempotency::read_only)
    return reject("the method is read-only, so the message would have no effect");
  capnp::MallocMessageBuilder builder;
  auto root = builder.initRoot<stored::MessageCall>();
  wire::fill(root.initService(wire::size_of(unsent.service)), unsent.service);
  wire::fill(root.initMethod(wire::size_of(unsent.method)), unsent.method);
  root.setInterfaceId(unsent.method_ids.interface_id);
  root.setOrdinal(unsent.method_ids.ordinal);
  root.setAffinity(*unsent.affinity);
  root.getParams().set(unsent.params().asReader());
  root.setTimeout(to_micros(unsent.traits.timeout));
  root.setCriticality(static_cast<std::uint8_t>(unsent.traits.criticality_or_normal()));
  write_entries(root.initMetadata(static_cast<capnp::uint>(unsent.metadata.size())), unsent.metadata);
  if (const auto user = unsent.envelope().user()) {
    wire::fill(root.initUserSubject(wire::size_of(user->subject())), user->subject());
    wire::fill(root.initUserIssuer(wire::size_of(user->issuer())), user->issuer());
    write_entries(root.initUserClaims(static_cast<capnp::uint>(user->claims().size())), user->claims());
  }
  return flat_struct(root.asReader());
}

task<delivery_outcome> deliver(durable_message message, std::string sender,
                               std::shared_ptr<router::channel> channel) {
  delivery_outcome outcome{message.id};
  router::call_ptr outgoing;
  const auto decoded = wire::catch_kj_errors("the stored message is corrupt",
                                             [&] { outgoing = to_outgoing_call(message, sender); });
  if (!decoded) {
    outcome.failure = error{code::invalid_argument, decoded.error().message};
    co_return outcome;
  }
  call<capnp::AnyPointer> attempt(std::move(outgoing), std::move(channel));
  const auto reply = co_await std::move(attempt);
  if (!reply) outcome.failure = error{reply.error().code, reply.error().message};
  co_return outcome;
}

}  // namespace troupe::virtual_actors
