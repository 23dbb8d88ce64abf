#include <algorithm>

#include <troupe/detail/router/incoming_stream.hpp>
#include <troupe/detail/router/outgoing_call.hpp>

#include "net/os_interface.hpp"

namespace troupe::router {

// As make_shared allocates it, with two counts before it: see request_envelope.
static_assert(sizeof(outgoing_call) + 2 * sizeof(void*) <= 1032);

void set_metadata(metadata& in, std::string key, std::string value) {
  const auto said = std::find_if(in.begin(), in.end(), [&](const auto& one) { return one.first == key; });
  if (said != in.end())
    said->second = std::move(value);
  else
    in.emplace_back(std::move(key), std::move(value));
}

void outgoing_call::init(const wire::method_address& to, std::string_view method_name) {
  service = to.service;
  method = method_name;
  numbers = {to.interface_id, to.ordinal};
  envelope_.begin(to);
}

namespace {

bool is_default(capnp::AnyPointer::Reader what) {
  if (what.isNull()) return true;
  if (!what.isStruct()) return false;
  const auto all = what.getAs<capnp::AnyStruct>();
  const auto data = all.getDataSection();
  for (const auto pointer : all.getPointerSection())
    if (!pointer.isNull()) return false;
  return std::all_of(data.begin(), data.end(), [](kj::byte each) { return each == 0; });
}

}  // namespace

void outgoing_call::succeed(wire::message_ptr reply, capnp::AnyPointer::Reader results) {
  // The head of most streams: it reads the same without its message, which would be kept as long as they
  // last.
  if (items && is_default(results)) return;
  answer_.message = std::move(reply);
  answer_.results = results;
}

call_error outgoing_call::failure(code code, std::string text) const {
  call_error problem;
  problem.code = code;
  problem.message = std::move(text);
  problem.may_have_executed = has_stream_started() || static_cast<bool>(id);
  problem.target = std::string(service) + "." + std::string(method);
  return problem;
}

void outgoing_call::fail(call_error problem) {
  answer_.problem = std::make_unique<call_error>(std::move(problem));
  if (items) items->end(std::make_unique<call_error>(*answer_.problem));
}

call_ptr outgoing_call::again() const {
  auto made = make();
  made->envelope_.begin_as(envelope_);
  made->metadata = metadata;
  made->service = service;
  made->method = method;
  made->numbers = numbers;
  made->policy = policy;
  made->traits = traits;
  made->comes_back = comes_back;
  made->affinity = affinity;
  made->only = only;
  made->trace = trace;
  made->names = names;
  made->items = items;
  if (admission) made->admission = std::make_unique<const partial_admission>(*admission);
  made->done = [](const call_ptr&) {};
  return made;
}

bool outgoing_call::has_stream_started() const { return items && items->has_begun(); }

void outgoing_call::finish(call_ptr call) {
  auto& self = *call;
  if (const auto home = self.home) {
    runtime::run_queue::item item = std::move(call);
    (void)home->put(item);  // closed: the actor that waited is gone, and with it the need
    return;
  }
  if (auto resume = std::exchange(self.done, nullptr)) return resume(std::move(call));
  self.finished_.store(true, std::memory_order_release);
  self.finished_.notify_all();
}

void outgoing_call::resume(std::shared_ptr<runtime::returned_call> self) {
  if (auto resumed = std::exchange(done, nullptr))
    resumed(std::static_pointer_cast<outgoing_call>(std::move(self)));
}

void outgoing_call::wait() const {
  net::os_interface::here().before_blocking([this] { return finished_.load(); });
  finished_.wait(false, std::memory_order_acquire);
}

}  // namespace troupe::router
