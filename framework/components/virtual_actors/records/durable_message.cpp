#include "virtual_actors/records/durable_message.hpp"

#include <memory>

#include <troupe/ids.hpp>

#include "virtual_actors/records/stored_row.hpp"
#include "virtual_actors/records/stored_trace.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

router::call_ptr durable_message::to_call(std::uint64_t delivery) const {
  const auto source = target();
  auto outgoing = router::outgoing_call::make();
  outgoing->name_storage = std::make_shared<const flat_struct>(call);
  outgoing->init({wire::view_of(source.getService()), source.getInterfaceId(), source.getOrdinal()},
                 wire::view_of(source.getMethod()));
  outgoing->params().set(source.getParams());
  outgoing->spec.policy = rpc::owner_policy;
  outgoing->spec.affinity = source.getAffinity();
  outgoing->spec.traits.timeout = std::chrono::microseconds(source.getTimeout());
  outgoing->spec.traits.criticality = rpc::criticality_from_wire(source.getCriticality());
  const auto origin = read_trace(source.getOrigin());
  outgoing->spec.trace = origin.trace;
  outgoing->spec.local_parent_span = origin.parent_span;
  outgoing->metadata = read_metadata(source.getMetadata());
  if (source.hasUserSubject()) {
    end_user user(wire::text_of(source.getUserSubject()), wire::text_of(source.getUserIssuer()));
    for (const auto& [name, value] : read_metadata(source.getUserClaims())) user.add_claim(name, value);
    outgoing->set_user(user);
  }
  const auto sender_actor = wire::view_of(source.getSenderActor());
  outgoing->envelope().set_background_caller(sender_actor.substr(0, sender_actor.find(' ')));
  outgoing->envelope().set_deduplication({.delivery = delivery,
                                          .sender_node = wire::view_of(source.getSenderNode()),
                                          .sender_principal = wire::view_of(source.getSenderPrincipal())});
  return outgoing;
}

result<durable_message> durable_message::from_call(router::outgoing_call& unsent,
                                                   const message_sender& origin, std::uint64_t number) {
  const auto reject = [&](const std::string& reason) {
    return error{code::invalid_argument, "cannot send " + std::string(unsent.spec.service_name) + "." +
                                             std::string(unsent.spec.method_name) +
                                             " as a message: " + reason};
  };
  if (unsent.failure()) return reject(unsent.failure()->message);
  if (unsent.spec.policy != rpc::owner_policy || !unsent.spec.affinity || unsent.key_of == nullptr ||
      unsent.spec.pinned_node)
    return reject("only a virtual actor can receive messages; call other services from a reminder");
  if (unsent.spec.traits.idempotency == rpc::idempotency::read_only)
    return reject("the method is read-only, so the message would have no effect");
  capnp::MallocMessageBuilder builder(128);
  auto root = builder.initRoot<stored::MessageCall>();
  wire::fill(root.initService(wire::size_of(unsent.spec.service_name)), unsent.spec.service_name);
  wire::fill(root.initMethod(wire::size_of(unsent.spec.method_name)), unsent.spec.method_name);
  root.setInterfaceId(unsent.spec.method.interface_id);
  root.setOrdinal(unsent.spec.method.ordinal);
  root.setAffinity(*unsent.spec.affinity);
  root.getParams().set(unsent.params().asReader());
  root.setTimeout(to_micros(unsent.spec.traits.timeout));
  root.setCriticality(static_cast<std::uint8_t>(unsent.spec.traits.criticality_or_normal()));
  write_metadata(root.initMetadata(count_of(unsent.metadata)), unsent.metadata);
  if (const auto user = unsent.envelope().user()) {
    wire::fill(root.initUserSubject(wire::size_of(user->subject())), user->subject());
    wire::fill(root.initUserIssuer(wire::size_of(user->issuer())), user->issuer());
    write_metadata(root.initUserClaims(count_of(user->claims())), user->claims());
  }
  wire::fill(root.initSenderActor(wire::size_of(origin.actor)), origin.actor);
  wire::fill(root.initSenderNode(wire::size_of(origin.node)), origin.node);
  wire::fill(root.initSenderPrincipal(wire::size_of(origin.principal)), origin.principal);
  if (unsent.spec.trace) write_trace(root.initOrigin(), {unsent.spec.trace, unsent.spec.local_parent_span});
  durable_message message{flat_struct(root.asReader()), hash_of(origin.actor), number};
  if (const auto storable = check_storable(message.call, "a message"); !storable) return storable.error();
  return message;
}

result<durable_message> durable_message::parse(std::string_view bytes) {
  return read_stored_row<stored::Message>(bytes, [&](stored::Message::Reader source) {
    const auto target = source.getCall();
    KJ_REQUIRE(
        target.getService().size() > 0 && target.getMethod().size() > 0 && target.getSenderActor().size() > 0,
        "a message has no receiver or no sender");
    for (const auto list : {target.getMetadata(), target.getUserClaims()}) (void)checked_list(list);
    return durable_message{flat_struct(target), source.getSender(), source.getNumber(),
                           source.getHoldsSender(), retry_state::read(source.getRetry())};
  });
}

std::string durable_message::serialize() const {
  return serialize_struct<stored::Message>(call.bytes().size(), [this](stored::Message::Builder root) {
    root.setCall(target());
    root.setSender(sender);
    root.setNumber(number);
    root.setHoldsSender(holds_sender);
    if (retry != retry_state()) retry.write(root.initRetry());
  });
}

std::uint64_t durable_message::id() const { return mix(sender ^ mix(number)) >> 1 | 1; }

std::string durable_message::name_as(entry_kind kind) const {
  return entry_name(
      kind, encode_number(kind == entry_kind::waiting_message ? sender : id()) + encode_number(number));
}

std::string durable_message::describe() const {
  return "message " + std::to_string(id()) + " from " + wire::text_of(target().getSenderActor()) + " to " +
         wire::text_of(target().getMethod()) + "()";
}

}  // namespace troupe::virtual_actors
