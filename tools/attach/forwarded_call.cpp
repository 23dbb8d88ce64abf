#include "forwarded_call.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <stdexcept>
#include <utility>

#include <capnp/message.h>

#include <troupe/combinators.hpp>

#include "api/handler_host.hpp"
#include "server/incoming_request.hpp"
#include "wire/message.hpp"

namespace troupe::attach {

namespace {

/// A larger message is converted on another thread, so that the event loop does not wait for it.
constexpr std::size_t max_inline_bytes = 64u << 10;
constexpr duration max_silence_before_opening = 1s;
constexpr std::size_t max_protobuf_bytes = std::numeric_limits<int>::max();
constexpr const char* no_memory_for_upload =
    "the gRPC server's sidecar has no memory for more uploaded messages; add replicas, or raise "
    "max_memory_bytes";

template <class T>
T checked(T converted) {
  if (!converted) throw application_error(converted.error().code, converted.error().message);
  return converted;
}

/// Work on the pool may outlive the request, so `conversion` must own its input. Throws if it fails.
template <class Conversion>
task<std::invoke_result_t<Conversion>> convert(std::size_t bytes, Conversion conversion) {
  if (bytes <= max_inline_bytes) co_return checked(conversion());
  co_return checked(co_await on_pool(std::move(conversion)));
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

forwarded_call::forwarded_call(context& ctx, const service_schema::method& method, metadata_list metadata,
                               upstream& server, runtime::rate_limited_logger& log_dropped_metadata)
    : ctx_(ctx),
      request_(detail::context_access::request(ctx)),
      mapping_(*method.mapping),
      method_(mapping_.method()),
      server_(server),
      log_dropped_metadata_(log_dropped_metadata),
      call_(server, method.path, deadline_for_server(ctx, method_), std::move(metadata),
            method_.info.traits.idempotency != rpc::idempotency::none) {}

task<> forwarded_call::run() {
  if (!method_.param_item_type) {
    auto encode = [&mapping = mapping_, frame = request_.params_message().source_frame()] {
      return mapping.encode_params(wire::message(frame, {}).payload(), max_protobuf_bytes);
    };
    auto encoded = co_await convert(request_.params_message().bytes(), std::move(encode));
    call_.write(*std::move(encoded), /*is_last=*/true);
  }
  auto forwarding = is_streaming(method_) ? run_stream() : receive_responses();
  co_await std::move(forwarding);
  report_status();
}

task<> forwarded_call::run_stream() {
  const bool has_started = co_await call_.start();
  if (!has_started) co_return;
  if (method_.param_item_type) requests_.emplace(ctx_);
  if (method_.result_item_type) {
    request_.response.results().initAs<capnp::DynamicStruct>(method_.results);
    responses_.emplace(ctx_);
  }
  (void)co_await when_any(receive_responses(), send_requests(), open_silent_stream());
}

// A server may send nothing for longer than the method's timeout, not even headers. Opening its stream at
// once would make a deadlocked server look fast, and would prevent a retry if the server rejects the call.
task<> forwarded_call::open_silent_stream() {
  co_await sleep(std::min(ctx_.remaining() / 2, max_silence_before_opening));
  ctx_.open_stream();
  co_await std::suspend_always();
}

task<> forwarded_call::send_requests() {
  while (requests_) {
    const bool is_writable = co_await call_.wait_until_writable();
    if (!is_writable) throw application_error(code::resource_exhausted, no_memory_for_upload);
    auto received = co_await requests_->next();
    if (!received) {
      call_.close_send();
      break;
    }
    const auto bytes = received.message_bytes();
    if (bytes > max_inline_bytes && server_.is_short_of_memory())
      throw application_error(code::resource_exhausted, no_memory_for_upload);
    const runtime::permit item_and_encoding(server_.memory, 2 * bytes);
    auto encode = [&mapping = mapping_,
                   item = std::make_shared<const stream_item<capnp::AnyPointer>>(std::move(received))] {
      return mapping.encode_request_item(**item, max_protobuf_bytes);
    };
    auto encoded = co_await convert(bytes, std::move(encode));
    call_.write(*std::move(encoded), /*is_last=*/false);
  }
  co_await std::suspend_always();  // The server ends the call.
}

task<> forwarded_call::receive_responses() {
  const bool has_headers = co_await call_.read_headers();
  if (!has_headers) co_return;
  copy_metadata(call_.stream().headers, &context::add_header);
  if (call_.stream().is_open()) ctx_.send_headers();
  for (;;) {
    const bool has_next = co_await call_.has_next();
    if (!has_next) co_return;
    if (has_results_)
      throw application_error(code::internal,
                              "the server sent several responses, but the method has only one");
    // Wait for a slow reader first, so that it does not hold memory that other calls are waiting for.
    if (responses_) co_await responses_->open();
    const bool has_message = co_await call_.read(request_.head.caller->budget.get());
    if (!has_message) co_return;
    has_results_ = !responses_;
    if (has_results_ && call_.message.size() <= http::client_stream::initial_window_bytes)
      (void)checked(mapping_.decode_results(call_.message, request_.response.results()));
    else
      co_await forward_message();
  }
}

task<> forwarded_call::forward_message() {
  const auto size = call_.message.size();
  const auto converted = std::make_shared<capnp::MallocMessageBuilder>(
      static_cast<capnp::uint>(size / sizeof(capnp::word) + 64));
  auto decode = [&mapping = mapping_, is_item = responses_.has_value(), bytes = std::move(call_.message),
                 converted] {
    const auto root = converted->getRoot<capnp::AnyPointer>();
    return is_item ? mapping.decode_response_item(bytes, root) : mapping.decode_results(bytes, root);
  };
  (void)co_await convert(size, std::move(decode));
  const auto root = converted->getRoot<capnp::AnyPointer>().asReader();
  // Other responses need not wait for an item whose caller has just fallen behind.
  converted_memory_ = runtime::permit(responses_ ? server_.memory : server_.response_memory,
                                      converted->sizeInWords() * sizeof(capnp::word));
  call_.message_memory.resize(0);
  if (!responses_) co_return request_.response.results().set(root);
  co_await responses_->send(root);
  converted_memory_.resize(0);
}

void forwarded_call::copy_metadata(const http::header_list& fields,
                                   void (context::*add)(std::string_view, std::string_view)) {
  for (const auto& [key, value] : metadata_of(fields)) try {
      if (key == orca_header)
        server_.report_load(parse_orca_header(value));
      else if (key == orca_binary_header)
        server_.report_load(parse_orca_report(value));
      else
        (ctx_.*add)(key, value);
    } catch (const std::invalid_argument& refused) {
      log_dropped_metadata_(std::string("dropped metadata of the gRPC server: ") + refused.what(),
                            ctx_.log());
    }
}

void forwarded_call::report_status() {
  const auto ended = call_.outcome();
  if (ended.is_from_server) copy_metadata(trailers_of(call_.stream()), &context::add_trailer);
  if (ended.is_message_public) return ctx_.fail(ended.status.code, ended.status.message);
  if (ended.is_from_server && ended.status.code != code::ok)
    detail::context_access::host(ctx_).report_private_failure(ctx_, ended.status.message);
  if (ended.status.code != code::ok)
    return request_.response.fail(server::failure(
        {.code = ended.status.code, .outcome = ended.outcome, .message = ended.status.message}));
  if (!responses_ && !has_results_) ctx_.fail(code::internal, "the server ended the call without a response");
}

}  // namespace troupe::attach
