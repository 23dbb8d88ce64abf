#include "python/call.hpp"

#include <utility>

#include <capnp/message.h>

#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/streams.hpp>

#include "api/decoding.hpp"
#include "python/values.hpp"
#include "router/incoming_stream.hpp"
#include "router/outgoing_call.hpp"

namespace troupe::python {

namespace {

using any = capnp::AnyPointer;

/// The part that all kinds of responses share.
struct outcome : detail::finished_call {
  outcome() = default;
  explicit outcome(const finished_call& response) : finished_call(response) {}

  const detail::call_ptr& record() const { return call_; }
};

}  // namespace

/// The event loop fills it in before it sets the wakeup, and does not touch it afterward.
struct call::response_slot {
  const std::shared_ptr<router::incoming_stream>& input() const { return result.record()->response_stream; }
  const std::shared_ptr<router::client_stream_writer>& output() const { return input()->writer; }

  outcome result;
  std::shared_ptr<void> response;  // cancels the streams when it is destroyed
};

call::call(std::shared_ptr<connection> caller, std::shared_ptr<schema> types, std::size_t method_index,
           std::string subject, py::handle params, call_options options, wakeup_ptr on_response)
    : connection_(std::move(caller)),
      schema_(std::move(types)),
      method_(schema_->view().methods().at(method_index)),
      subject_(std::move(subject)),
      slot_(std::make_shared<response_slot>()) {
  constexpr capnp::uint first_segment_words = 128;
  auto message = std::make_shared<capnp::MallocMessageBuilder>(first_segment_words);
  write_value(*schema_, *method_.entries.params, params, message->getRoot<any>(), subject_);
  const auto root = message->getRoot<any>().asReader().getAs<capnp::DynamicStruct>(method_.params);
  // No Python code runs from here on, so no other thread can stop the node before it has the call.
  const reflection::dynamic_client client(connection_->running_node());
  const auto send = [&](auto unsent) {
    start(std::move(unsent), std::move(options), std::move(on_response));
  };
  if (method_.param_item_type && method_.result_item_type)
    send(client.start_bidi(method_, root));
  else if (method_.param_item_type)
    send(client.start_upload(method_, root));
  else if (method_.result_item_type)
    send(client.start_stream(method_, root));
  else
    send(client.start(method_, std::move(message)));
}

template <class Unsent>
void call::start(Unsent unsent, call_options options, wakeup_ptr on_response) {
  // NOLINTBEGIN(bugprone-use-after-move): the setters change the call in place
  if (options.timeout) (void)std::move(unsent).timeout(*options.timeout);
  if (!options.metadata.empty()) (void)std::move(unsent).metadata(std::move(options.metadata));
  if (const auto parent = trace_context::parse(options.traceparent))
    (void)std::move(unsent).parent_trace(*parent);
  pending_.emplace(
      std::move(unsent).start([slot = slot_, on_response = std::move(on_response)](auto response) mutable {
        slot->result = outcome(response);
        slot->response = std::make_shared<decltype(response)>(std::move(response));
        slot.reset();
        on_response->set();
      }));
  // NOLINTEND(bugprone-use-after-move)
}

std::shared_ptr<call::response_slot> call::require_response() {
  connection_->require_same_process();
  auto slot = slot_;
  if (!slot) raise(error{code::cancelled, "the call to " + subject_ + " has been cancelled"});
  pending_->detach();
  if (!slot->result) raise_failure(slot->result.error(), *slot);
  return slot;
}

void call::raise_failure(const call_error& failure, const response_slot& slot) {
  const auto exception = make_exception(failure);
  exception.attr("headers") = to_pairs(slot.result.headers());
  exception.attr("trailers") = to_pairs(slot.result.trailers());
  const auto& details = failure.details;
  if (details && method_.error_type && method_.error_type->getProto().getId() == details.type_id())
    exception.attr("details") = read(method_.entries.params->table.of(*method_.error_type), details.content(),
                                     details.bytes().size(), "the details of an error");
  raise(exception);
}

py::object call::read(const type_entry& type, any::Reader source, std::size_t message_bytes,
                      std::string_view subject) {
  py::object value;
  const auto convert = [&](auto content, auto& budget) {
    value = read_value(*schema_, type, content, budget);
  };
  const auto status = detail::decode_received(source, message_bytes, convert, subject, code::data_loss);
  if (!status) raise(error{status.error().code, subject_ + ": " + status.error().message});
  return value;
}

py::object call::results() {
  const auto slot = require_response();
  if (!method_.has_result_values()) return py::none();
  const auto& record = *slot->result.record();
  return read(*method_.entries.results, record.results(), record.response_bytes(), "the results");
}

py::tuple call::metadata() {
  const auto slot = require_response();
  return py::make_tuple(to_pairs(slot->result.headers()), to_pairs(slot->result.trailers()));
}

py::object call::receive() {
  const auto slot = require_response();
  detail::item_awaiter<detail::caller_input, any> next(slot->input());
  if (!next.await_ready()) return py::none();
  try {
    const auto item = next.await_resume();
    if (!item) return py::tuple();
    return py::make_tuple(read(*method_.entries.result_item, *item, item.message_bytes(), "a stream item"));
  } catch (const call_failed& failed) {
    raise_failure(failed.error(), *slot);
  }
}

bool call::receive_response() {
  const auto slot = require_response();
  detail::response_awaiter<any> response({slot->input(), slot->result.record()}, detail::decode_whole<any>);
  if (!response.await_ready()) return false;
  slot->result = outcome(response.await_resume());
  return true;
}

void call::when_readable(const wakeup_ptr& on_ready) {
  require_response()->input()->when_ready([on_ready] { on_ready->set(); });
  on_readable_ = on_ready;
}

std::optional<bool> call::send(py::handle item) {
  const auto slot = require_response();
  const auto write = [&](any::Builder target) {
    write_value(*schema_, *method_.entries.param_item, item, target, "an item for " + subject_);
  };
  detail::send_awaiter sending(detail::output_awaiter(slot->output()), write);
  if (!sending.await_ready()) return std::nullopt;
  // If the call has failed, reading its response or its next item raises the error.
  return static_cast<bool>(std::move(sending).result().await_resume());
}

void call::when_writable(const wakeup_ptr& on_ready) {
  require_response()->output()->when_ready([on_ready] { on_ready->set(); });
  on_writable_ = on_ready;
}

void call::close_send() { detail::output_owner(*require_response()->result.record()).close(); }

void call::cancel() {
  if (!connection_->is_in_this_process()) return;
  pending_.reset();
  slot_.reset();
  for (const auto& waiting : {on_readable_, on_writable_})
    if (waiting) waiting->set();
}

}  // namespace troupe::python
