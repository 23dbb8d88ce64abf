#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/detail/api/streams.hpp>

#include "api/blocking_rule.hpp"
#include "api/decoding.hpp"
#include "api/running_call.hpp"
#include "router/client_stream_writer.hpp"
#include "router/incoming_stream.hpp"
#include "router/outgoing_call.hpp"
#include "runtime/blocking.hpp"
#include "server/param_stream.hpp"
#include "server/result_stream.hpp"
#include "wire/call.hpp"
#include "wire/stream.hpp"

namespace troupe::detail {

namespace {

call_error failure_of(code status, std::string message) {
  return call_error{error{status, std::move(message)}};
}

template <class Stream>
void block_on_stream(Stream& stream,
                     void (Stream::*when_ready)(std::function<void()>) = &Stream::when_ready) {
  if (const auto rejection = why_not_block(*stream.router_channel(), "use co_await instead of wait()")) {
    auto failure = failure_of(code::failed_precondition, rejection->reason);
    failure.hint = rejection->hint;
    throw call_failed(std::move(failure));
  }
  const auto ready = std::make_shared<std::promise<void>>();
  auto future = ready->get_future();
  (stream.*when_ready)([ready] { ready->set_value(); });
  runtime::block_on(std::move(future));
}

/// Gives `for_each_item` the items that are queued, without waiting.
struct item_poll : input_awaiter<caller_input> {
  using input_awaiter::input_awaiter;
  using input_awaiter::take_item;
};

struct item_pump {
  input_owner stream;
  std::function<void(item_message)> on_item;
  std::function<void(const call_error*)> on_end;
};

/// Delivers the queued items. Returns true if the stream has ended, and throws if it has failed.
bool deliver_items(item_pump& pump) {
  constexpr int max_items_per_run = 100;  // so that other work can run in between
  for (int i = 0; i < max_items_per_run; ++i) {
    item_poll next(pump.stream.get());
    if (!next.await_ready()) break;
    auto item = next.take_item();
    if (!item) return true;
    pump.on_item(std::move(item));
  }
  return false;
}

void run_pump(const std::shared_ptr<item_pump>& pump) {
  post_when_ready(*pump->stream.get(), [pump] {
    try {
      if (!deliver_items(*pump)) return run_pump(pump);
    } catch (const call_failed& failed) {
      return pump->on_end(&failed.error());
    } catch (...) {
      auto failure = failure_of(code::internal, "the for_each() callback " + describe_current_exception());
      failure.has_exception_text = true;
      return pump->on_end(&failure);
    }
    pump->on_end(nullptr);
  });
}

}  // namespace

// --- Receiving -----------------------------------------------------------------------------------------

std::size_t item_message::message_bytes() const {
  return message_ ? static_cast<const wire::message*>(message_.get())->bytes() : 0;
}

void item_message::decode(read_function read, bool is_zero_copy) const {
  auto& message = *static_cast<wire::message*>(message_.get());
  auto content = wire::read_item(message).value().content;
  if (is_zero_copy) message.guard(content);
  const auto if_malformed = upload_ != nullptr ? code::invalid_argument : code::data_loss;
  const auto decoded = decode_received(content, message_bytes(), read, "a stream item", if_malformed);
  if (!decoded) throw call_failed(failure_of(decoded.error().code, decoded.error().message));
  if (upload_ != nullptr && !upload_->charge_decoded_item(*decoded, message_bytes()))
    throw call_failed(
        failure_of(code::resource_exhausted,
                   "the caller's decoded requests and stream items exceed its share of max_memory_bytes; "
                   "send smaller items, or use fewer streams at once"));
}

template <class Input>
item_message input_awaiter<Input>::take_queued() {
  item_message taken;
  if constexpr (std::is_same_v<Input, handler_input>) taken.upload_ = stream_.get();
  taken.message_ = {stream_->take().release(),
                    [](void* message) { delete static_cast<wire::message*>(message); }};
  return taken;
}

template <class Input>
bool input_awaiter<Input>::await_ready() {
  if (stream_->is_awaited) throw_concurrent_use();
  message_ = take_queued();
  return message_ || stream_->is_finished();
}

template <class Input>
void input_awaiter<Input>::await_suspend(awaiting_coroutine handler) {
  const auto& queue = runtime::run_queue::require_current("co_await on a stream");
  wait_.begin(stream_->is_awaited);
  stream_->when_ready([queue, resume = suspend(handler)] { queue->post(resume); });
}

template <class Input>
item_message input_awaiter<Input>::take_message() {
  wait_.end();
  throw_if_interrupted();
  return message_ ? std::move(message_) : take_queued();
}

template <class Input>
item_message input_awaiter<Input>::take_item() {
  auto message = take_message();
  const auto* const failure = message ? nullptr : stream_->failure();
  if (failure == nullptr) return message;
  if constexpr (std::is_same_v<Input, caller_input>)
    throw call_failed(*failure);
  else
    throw operation_cancelled(failure->message);
}

template class input_awaiter<caller_input>;
template class input_awaiter<handler_input>;

void block_until_ready(caller_input& stream) { block_on_stream(stream); }

void post_when_ready(caller_input& stream, std::function<void()> callback) {
  inherit_origin(callback);
  stream.when_ready(
      [queue = runtime::run_queue::current(), channel = stream.router_channel(),
       callback = std::move(callback)] { queue ? queue->post(callback) : channel->post(callback); });
}

bool headers_awaiter::await_ready() const {
  if (stream_->are_headers_awaited) throw_concurrent_use();
  return stream_->has_headers();
}

void headers_awaiter::await_suspend(awaiting_coroutine handler) {
  const auto& queue = runtime::run_queue::require_current("co_await on a stream");
  wait_.begin(stream_->are_headers_awaited);
  stream_->when_headers_ready([queue, resume = suspend(handler)] { queue->post(resume); });
}

bool headers_awaiter::await_resume() {
  wait_.end();
  throw_if_interrupted();
  return stream_->has_headers();
}

bool headers_awaiter::wait() && {
  if (!await_ready()) block_on_stream(*stream_, &caller_input::when_headers_ready);
  return await_resume();
}

input_owner::input_owner(const call_record& call) : stream_(call.response_stream) {}

input_owner::~input_owner() {
  if (stream_) stream_->cancel();
}

const std::shared_ptr<caller_input>& input_owner::get() const {
  if (!stream_) throw_moved_from("a stream");
  return stream_;
}

void for_each_item(input_owner stream, std::function<void(item_message)> on_item,
                   std::function<void(const call_error*)> on_end) {
  run_pump(std::make_shared<item_pump>(item_pump{std::move(stream), std::move(on_item), std::move(on_end)}));
}

std::shared_ptr<handler_stream> open_input(context& ctx) {
  context_access::require_running(ctx);
  const auto& stream = context_access::stream(ctx);
  if (stream->params() == nullptr) stream->enable_params();
  return stream;
}

std::shared_ptr<handler_input> begin_reading(const std::shared_ptr<handler_stream>& stream) {
  stream->open();
  return {stream, stream->params()};
}

call_ptr upload_awaiter::take_response() {
  if (!opening_call_) throw std::logic_error("the response to an upload was awaited twice; await it once");
  auto reply = take_message();
  auto opening_call = std::move(opening_call_);
  // If the handler responded without reading the stream, the response is in the call that would have opened
  // the stream. This is the same as for a unary method.
  if (!reply && !stream_->failure()) return opening_call;
  auto completed = router::outgoing_call::make();
  if (reply) {
    wire::message_ptr message(static_cast<wire::message*>(reply.message_.release()));
    const auto results = wire::read_reply(*message).value().results;
    completed->succeed(std::move(message), results);
  } else {
    completed->fail(*stream_->failure());
  }
  completed->response_stream = stream_;  // has the headers and trailers
  return completed;
}

// --- Sending -------------------------------------------------------------------------------------------

std::shared_ptr<handler_stream> open_output(context& ctx) {
  context_access::require_running(ctx);
  const auto& stream = context_access::stream(ctx);
  stream->enable_items();
  return stream;
}

sink_awaiter::~sink_awaiter() {
  if (is_waiting_) stream_->when_ready({});
}

bool sink_awaiter::await_ready() const {
  stream_->send_headers();
  return stream_->has_capacity() || stream_->is_finished();
}

void sink_awaiter::await_suspend(awaiting_coroutine handler) {
  if (stream_->has_waiter()) throw_concurrent_use();
  is_waiting_ = true;
  handler_ = handler;
  // Keep the captures small enough for the inline storage of `std::function`. That avoids a heap allocation
  // that each waiting stream would hold.
  stream_->when_ready([this] {
    is_waiting_ = false;
    handler_.resume();
  });
}

void sink_awaiter::await_resume() const {
  if (stream_->is_finished()) throw operation_cancelled("the caller is no longer reading the stream");
}

void sink_awaiter::send(write_function write) const {
  await_resume();
  wire::item_envelope item(stream_->attempt(), stream_->last_item_words());
  write(item.content());
  stream_->add(item);
}

bool output_awaiter::await_ready() const {
  if (stream_->is_awaited) throw_concurrent_use();
  stream_->gate = running_gate();
  return !stream_->gate && (stream_->has_credit() || stream_->is_closed());
}

void output_awaiter::await_suspend(awaiting_coroutine handler) {
  const auto& queue = runtime::run_queue::require_current("co_await on a stream");
  wait_.begin(stream_->is_awaited);
  stream_->when_ready([queue, resume = suspend(handler)] { queue->post(resume); });
}

bool output_awaiter::send(write_function write) {
  if (try_send(write)) return true;
  if (stream_->failure()) throw call_failed(*stream_->failure());
  return false;
}

result<void> output_awaiter::try_send(write_function write) {
  wait_.end();
  throw_if_interrupted();
  if (const auto gate = std::exchange(stream_->gate, nullptr); gate && !gate->is_open())
    throw framework_error(code::unavailable,
                          "the item was not sent, because the calling actor could not commit its state");
  if (stream_->is_closed())
    return stream_->failure() ? error(*stream_->failure())
                              : error{code::failed_precondition, "the service has stopped reading"};
  wire::item_envelope item(stream_->attempt(), stream_->last_item_words());
  write(item.content());
  stream_->write(item);
  return {};
}

void block_until_ready(caller_output& stream) { block_on_stream(stream); }

output_owner::output_owner(const call_record& call) : stream_(call.response_stream->writer) {}

const std::shared_ptr<caller_output>& output_owner::get() const {
  if (!stream_) throw_moved_from("a stream");
  if (is_closed_)
    throw std::logic_error("a stream was used after finish() or close_send(); start a new call");
  return stream_;
}

void output_owner::close() {
  if (stream_ && !std::exchange(is_closed_, true) && !stream_->is_closed()) stream_->write_end();
}

}  // namespace troupe::detail
