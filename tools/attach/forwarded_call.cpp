#include "forwarded_call.hpp"

#include <algorithm>
#include <functional>
#include <limits>
#include <memory>
#include <stdexcept>
#include <utility>

#include <capnp/message.h>

#include <troupe/combinators.hpp>

#include "actors/clock.hpp"
#include "server/incoming_request.hpp"
#include "wire/message.hpp"

namespace troupe::attach {

namespace {

/// A larger message is converted on the worker pool, so that the service's other calls do not wait for it.
constexpr std::size_t max_inline_bytes = 64u << 10;
constexpr duration max_silence_before_opening = 1s;
constexpr std::size_t max_protobuf_bytes = std::numeric_limits<int>::max();

/// Returns the value of `conversion`, or throws its error. It must own its input, because it may outlive the
/// request.
template <class T>
task<T> convert(std::size_t bytes, std::function<result<T>()> conversion) {
  std::optional<result<T>> converted;
  if (bytes <= max_inline_bytes) {
    converted.emplace(conversion());
  } else {
    converted.emplace(co_await on_pool(conversion));
  }
  if (!*converted) throw application_error(converted->error().code, converted->error().message);
  co_return **std::move(converted);
}

bool is_streaming(const reflection::method_view& method) {
  return method.param_item_type || method.result_item_type;
}

/// The server sees no deadline that a gateway's client has not set. If the method's timeout ends such a call,
/// the request is cancelled, and so is the call.
time_point deadline_for_server(const context& ctx, const reflection::method_view& method) {
  return is_streaming(method) || !ctx.forwarded_by().empty() ? ctx.client_deadline() : ctx.deadline();
}

}  // namespace

forwarded_call::forwarded_call(context& ctx, const service_schema::method& method,
                               const metadata_list& metadata, upstream_channel& channel,
                               shared_status& status, runtime::rate_limited_logger& log_dropped_metadata)
    : ctx_(ctx),
      mapping_(*method.mapping),
      method_(mapping_.method()),
      status_(status),
      log_dropped_metadata_(log_dropped_metadata),
      call_(channel, method.path, deadline_for_server(ctx, method_), metadata) {}

task<> forwarded_call::run() {
  auto forwarding = is_streaming(method_) ? run_stream() : run_unary();
  co_await std::move(forwarding);
  report_status();
}

task<std::string> forwarded_call::encode_params() {
  const auto& request = detail::context_access::request(ctx_);
  // The frame shares ownership of the request's bytes.
  return convert<std::string>(request.params_message().bytes(),
                              [&mapping = mapping_, frame = request.params_message().source_frame()] {
                                const wire::message message(frame, {});
                                return mapping.encode_params(message.payload(), max_protobuf_bytes);
                              });
}

task<> forwarded_call::run_unary() {
  auto request = co_await encode_params();
  const bool has_response = co_await call_.exchange(std::move(request));
  copy_metadata(call_.headers(), &context::add_header);
  if (has_response && call_.status().code == code::ok) co_await forward_message();
}

task<> forwarded_call::run_stream() {
  std::string request;
  if (!method_.param_item_type) request = co_await encode_params();
  co_await call_.start();
  if (!call_.was_sent()) co_return;
  if (method_.param_item_type)
    requests_.emplace(ctx_);
  else
    (void)call_.write(std::exchange(request, {}), /*is_last=*/true);
  if (method_.result_item_type) {
    detail::context_access::request(ctx_).response.results().initAs<capnp::DynamicStruct>(method_.results);
    responses_.emplace(ctx_);
  }
  (void)co_await when_any(receive_responses(), send_requests(), open_silent_stream());
}

// A server may send nothing for longer than the method's timeout, not even headers. Opening its stream at
// once would make a deadlocked server look fast.
task<> forwarded_call::open_silent_stream() {
  co_await sleep(std::min(ctx_.remaining() / 2, max_silence_before_opening));
  ctx_.open_stream();
  co_await std::suspend_always();
}

task<> forwarded_call::send_requests() {
  for (bool is_open = requests_.has_value(); is_open;) {
    auto received = co_await requests_->next();
    if (!received) {
      (void)call_.close_send();
      break;
    }
    const auto bytes = received.message_bytes();
    auto item = std::make_shared<const stream_item<capnp::AnyPointer>>(std::move(received));
    auto message = co_await convert<std::string>(bytes, [&mapping = mapping_, item = std::move(item)] {
      return mapping.encode_request_item(**item, max_protobuf_bytes);
    });
    is_open = co_await call_.write(std::exchange(message, {}));
  }
  co_await std::suspend_always();  // The server ends the call.
}

task<> forwarded_call::receive_responses() {
  (void)co_await call_.read_headers();
  const auto headers = call_.headers();
  copy_metadata(headers, &context::add_header);
  if (!headers.empty()) ctx_.send_headers();
  (void)co_await when_any(receive_messages(), send_headers_soon());
}

// gRPC also reports empty headers if the call has ended without any. The end then follows at once, and must
// not be preceded by headers, after which a client would not retry.
task<> forwarded_call::send_headers_soon() {
  co_await sleep(5ms);
  ctx_.send_headers();
  co_await std::suspend_always();
}

task<> forwarded_call::receive_messages() {
  for (;;) {
    const bool has_message = co_await call_.read();
    if (!has_message) break;
    co_await forward_message();
  }
  co_await call_.finish();
}

task<> forwarded_call::forward_message() {
  using message_ptr = std::shared_ptr<capnp::MallocMessageBuilder>;
  if (has_results_)
    throw application_error(code::internal, "the server sent several responses, but the method has only one");
  const auto decode = responses_ ? &protobuf::method_mapping::decode_response_item
                                 : &protobuf::method_mapping::decode_results;
  const auto message = co_await convert<message_ptr>(
      call_.message().size(),
      [&mapping = mapping_, decode, bytes = call_.message()]() -> result<message_ptr> {
        auto message = std::make_shared<capnp::MallocMessageBuilder>(
            static_cast<capnp::uint>(bytes.size() / sizeof(capnp::word) + 64));
        if (auto decoded =
                (mapping.*decode)(upstream_call::text_of(bytes), message->getRoot<capnp::AnyPointer>());
            !decoded)
          return decoded.error();
        return message;
      });
  const auto root = message->getRoot<capnp::AnyPointer>().asReader();
  has_results_ = !responses_;
  if (has_results_) co_return detail::context_access::request(ctx_).response.results().set(root);
  co_await responses_->send(root);
}

void forwarded_call::copy_metadata(const metadata_list& entries,
                                   void (context::*add)(std::string_view, std::string_view)) {
  for (const auto& [key, value] : entries) try {
      if (key == orca_header)
        status_.report_load(parse_orca_header(value), runtime::now());
      else if (key != orca_binary_header &&
               !key.starts_with("troupe-"))  // A server may echo what it has received.
        (ctx_.*add)(key, value);
    } catch (const std::invalid_argument& refused) {
      log_dropped_metadata_(std::string("dropped metadata of the gRPC server: ") + refused.what(),
                            ctx_.log());
    }
}

void forwarded_call::report_status() {
  const auto status = call_.status();
  // Unlike `fail`, `reject` and `abandon` do not make the message public. gRPC's own messages name addresses.
  if (!call_.was_sent())
    return ctx_.reject(status.code == code::deadline_exceeded ? status.code : code::unavailable,
                       "cannot reach the gRPC server: " + status.message);
  if (call_.is_broken())
    return detail::context_access::request(ctx_).response.fail(
        server::failure::abandoned("the connection to the gRPC server was lost: " + status.message));
  copy_metadata(call_.trailers(), &context::add_trailer);
  if (status.code != code::ok) return ctx_.fail(status.code, status.message);
  if (!responses_ && !has_results_) ctx_.fail(code::internal, "the server ended the call without a response");
}

}  // namespace troupe::attach
