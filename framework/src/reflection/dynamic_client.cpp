#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>

namespace troupe::reflection {

dynamic_client dynamic_client::on_behalf_of(std::string principal) const {
  TROUPE_INVARIANT(!principal.empty());
  dynamic_client copy(port_);
  copy.principal_ = std::move(principal);
  return copy;
}

call<capnp::AnyPointer> dynamic_client::start(const method_view& called,
                                              capnp::DynamicStruct::Reader params) const {
  return {prepare(called, params), port_};
}

stream_call<capnp::AnyPointer, capnp::AnyPointer> dynamic_client::start_stream(
    const method_view& called, capnp::DynamicStruct::Reader params, router::item_admission admit) const {
  auto prepared = prepare_streams(called, params);
  prepared->items->limit_memory(std::move(admit));
  return {std::move(prepared), port_};
}

upload_call<capnp::AnyPointer, capnp::AnyPointer> dynamic_client::start_upload(
    const method_view& called, capnp::DynamicStruct::Reader params) const {
  return {prepare_streams(called, params), port_};
}

bidi_call<capnp::AnyPointer, capnp::AnyPointer, capnp::AnyPointer> dynamic_client::start_bidi(
    const method_view& called, capnp::DynamicStruct::Reader params) const {
  return {prepare_streams(called, params), port_};
}

router::call_ptr dynamic_client::prepare_streams(const method_view& called,
                                                 capnp::DynamicStruct::Reader params) const {
  auto made = prepare(called, params);
  router::incoming_stream::resumption resume;
  if (called.resume_fields)
    resume = [after = called.resume_fields->first, at = called.resume_fields->second, asked = called.params,
              items = called.result_item_type->asStruct()](auto next, auto item) {
      next.template getAs<capnp::DynamicStruct>(asked).set(
          after, item.template getAs<capnp::DynamicStruct>(items).get(at));
    };
  made->items = std::make_shared<router::incoming_stream>(
      port_, std::move(resume),
      called.param_item_type ? std::make_shared<router::client_stream_writer>(port_) : nullptr);
  return made;
}

router::call_ptr dynamic_client::prepare(const method_view& called,
                                         capnp::DynamicStruct::Reader params) const {
  auto made = prepare(called.info);
  made->affinity = affinity_key(called, params);
  made->params().setAs<capnp::DynamicStruct>(params);
  return made;
}

router::call_ptr dynamic_client::prepare(const method_info& called) const {
  auto made = router::outgoing_call::make();
  const auto names = std::make_shared<const method_info>(called);
  made->init({names->service, called.interface_id, called.ordinal}, names->name);
  if (!principal_.empty()) made->envelope().set_on_behalf_of(principal_);
  made->policy = names->policy;
  made->traits = called.traits;
  made->names = names;
  return made;
}

}  // namespace troupe::reflection
