#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "api/running_call.hpp"
#include "node/node_access.hpp"
#include "router/incoming_stream.hpp"
#include "router/outgoing_call.hpp"

namespace troupe::reflection {

dynamic_client::dynamic_client(const node& caller) : channel_(node_access(caller).channel()) {}

dynamic_client dynamic_client::on_behalf_of(std::string principal) const {
  TROUPE_INVARIANT(!principal.empty());
  auto copy = *this;
  copy.principal_ = std::move(principal);
  return copy;
}

call<capnp::AnyPointer> dynamic_client::start(const method_view& method,
                                              capnp::DynamicStruct::Reader params) const {
  return call<capnp::AnyPointer>({prepare(method, params), channel_});
}

call<capnp::AnyPointer> dynamic_client::start(const method_view& method,
                                              std::shared_ptr<capnp::MessageBuilder> params) const {
  auto outgoing = address(
      method, params->getRoot<capnp::AnyPointer>().asReader().getAs<capnp::DynamicStruct>(method.params));
  outgoing->envelope().adopt_params(std::move(params));
  return call<capnp::AnyPointer>({std::move(outgoing), channel_});
}

stream_call<capnp::AnyPointer, capnp::AnyPointer> dynamic_client::start_stream(
    const method_view& method, capnp::DynamicStruct::Reader params, size_admission admit) const {
  auto prepared = prepare_streams(method, params);
  prepared->response_stream->limit_memory(std::move(admit));
  return stream_call<capnp::AnyPointer, capnp::AnyPointer>({std::move(prepared), channel_});
}

upload_call<capnp::AnyPointer, capnp::AnyPointer> dynamic_client::start_upload(
    const method_view& method, capnp::DynamicStruct::Reader params) const {
  return upload_call<capnp::AnyPointer, capnp::AnyPointer>({prepare_streams(method, params), channel_});
}

bidi_call<capnp::AnyPointer, capnp::AnyPointer, capnp::AnyPointer> dynamic_client::start_bidi(
    const method_view& method, capnp::DynamicStruct::Reader params, size_admission admit) const {
  auto prepared = prepare_streams(method, params);
  prepared->response_stream->limit_memory(std::move(admit));
  return bidi_call<capnp::AnyPointer, capnp::AnyPointer, capnp::AnyPointer>({std::move(prepared), channel_});
}

duration dynamic_client::timeout_of(const method_info& method) const {
  router::call_spec spec{.traits = method.traits, .service_name = method.service, .method_name = method.name};
  channel_->policies.apply_to(spec);
  return spec.traits.timeout;
}

router::call_ptr dynamic_client::prepare_streams(const method_view& method,
                                                 capnp::DynamicStruct::Reader params) const {
  auto outgoing = prepare(method, params);
  router::incoming_stream::resume_function resume;
  if (method.resume_fields)
    resume = [resume_field = method.resume_fields->first, position_field = method.resume_fields->second,
              params_schema = method.params,
              item_schema = method.result_item_type->asStruct()](auto next_params, auto item) {
      next_params.template getAs<capnp::DynamicStruct>(params_schema)
          .set(resume_field, item.template getAs<capnp::DynamicStruct>(item_schema).get(position_field));
    };
  outgoing->response_stream = std::make_shared<router::incoming_stream>(
      channel_, std::move(resume),
      method.param_item_type ? std::make_shared<router::client_stream_writer>(channel_) : nullptr);
  return outgoing;
}

router::call_ptr dynamic_client::prepare(const method_view& method,
                                         capnp::DynamicStruct::Reader params) const {
  auto outgoing = address(method, params);
  outgoing->envelope().reserve(channel_->params_size_of(outgoing->spec.method));
  outgoing->params().setAs<capnp::DynamicStruct>(params);
  return outgoing;
}

router::call_ptr dynamic_client::address(const method_view& method,
                                         capnp::DynamicStruct::Reader params) const {
  const auto& info = method.info;
  auto outgoing = router::outgoing_call::make();
  struct call_names {
    std::string service, name, policy;
    std::shared_ptr<const detail::schema_filter> readers;
  };
  const auto names =
      std::allocate_shared<call_names>(detail::pool_allocator<call_names>(),
                                       call_names{info.service, info.name, info.policy, info.readers.lock()});
  outgoing->init({names->service, info.interface_id, info.ordinal}, names->name);
  if (!info.layout.empty()) outgoing->envelope().set_layout(info.layout);
  if (!principal_.empty()) outgoing->envelope().set_on_behalf_of(principal_);
  outgoing->spec.policy = names->policy;
  outgoing->spec.readers = names->readers.get();
  outgoing->client_deadline = client_deadline_;
  outgoing->spec.traits = info.traits;
  channel_->policies.apply_to(outgoing->spec);
  outgoing->name_storage = names;
  tie_to_running_turn(*outgoing);
  outgoing->spec.affinity = affinity_key(method, params);
  // The key cannot be read on demand, because the call may outlive the schema.
  if (info.policy == rpc::owner_policy) outgoing->key_text = affinity_text(method, params);
  if (!method.cost.empty())
    outgoing->spec.cost = rpc::cost_of(cost_amount(method, params), method.typical_cost);
  return outgoing;
}

}  // namespace troupe::reflection
