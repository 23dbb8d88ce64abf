#include "gateway/http/request_stream_reader.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/reflection/json.hpp>

#include "gateway/client_connection.hpp"
#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

kj::Promise<reply> request_stream_reader::run() {
  const auto body_timeout = config_.body_timeout;
  auto timed_out = timer_.afterDelay(to_micros(body_timeout) * kj::MICROSECONDS).then([] {
    return std::optional<std::size_t>();
  });
  return body_.tryRead(chunk_.data(), 1, chunk_.size())
      .then([](std::size_t bytes_read) { return std::optional(bytes_read); })
      .exclusiveJoin(kj::mv(timed_out))
      .then([this, body_timeout](std::optional<std::size_t> bytes_read) -> kj::Promise<reply> {
        if (bytes_read) return on_chunk(*bytes_read);
        return error_reply(
            408, {code::deadline_exceeded, "the request body stalled for " + format_duration(body_timeout) +
                                               " (gateway.body_timeout)"});
      });
}

std::optional<reply> request_stream_reader::charge_buffers() {
  // Also charge the client's memory budget for the first bytes of the upload, which the router keeps so that
  // it can resend them on a retry.
  const auto retained =
      std::min(received_bytes_, chunk_.size() + streaming::stream_window::default_initial_size);
  const auto bytes = retained + lines_.capacity() + item_bytes_;
  if (memory_.try_resize(bytes)) return std::nullopt;
  return error_reply(buffers_full_error(bytes, "the upload was cancelled"));
}

kj::Promise<reply> request_stream_reader::on_chunk(std::size_t bytes_read) {
  received_bytes_ += bytes_read;
  if (auto failure = charge_buffers()) return *std::move(failure);
  if (format_ == request::body_format::ndjson) {
    lines_.erase(0, std::exchange(sent_bytes_, 0));
    lines_.append(chunk_.data(), bytes_read);
    if (bytes_read == 0 && lines_.empty()) return finish();
    if (bytes_read == 0) lines_ += '\n';  // the last line may lack a newline
    return send_lines();
  }
  if (bytes_read == 0) return finish();
  const kj::ArrayPtr<const kj::byte> bytes(reinterpret_cast<const kj::byte*>(chunk_.data()), bytes_read);
  return send_item([bytes](capnp::AnyPointer::Builder builder) { builder.setAs<capnp::Data>(bytes); },
                   [this] { return run(); });
}

kj::Promise<reply> request_stream_reader::send_lines() {
  std::string_view line;
  do {
    const auto line_end = lines_.find('\n', sent_bytes_);
    if (line_end == std::string::npos) {
      if (lines_.size() - sent_bytes_ <= config_.max_body_bytes) return run();
      return error_reply(413, {code::resource_exhausted, "a line of the request body exceeds " +
                                                             std::to_string(config_.max_body_bytes) +
                                                             " bytes (gateway.max_body_bytes)"});
    }
    line = std::string_view(lines_).substr(sent_bytes_, line_end - sent_bytes_);
    sent_bytes_ = line_end + 1;
  } while (line.find_first_not_of(" \t\r") == std::string_view::npos);
  const auto message = std::make_shared<capnp::MallocMessageBuilder>();
  const auto item = message->getRoot<capnp::AnyPointer>();
  if (const auto filled = reflection::fill_item(line, *method_.param_item_type, item); !filled)
    return error_reply(filled.error());
  item_bytes_ = item.targetSize().wordCount * sizeof(capnp::word);
  if (auto failure = charge_buffers()) return *std::move(failure);
  return send_item(
      [message](capnp::AnyPointer::Builder builder) {
        builder.set(message->getRoot<capnp::AnyPointer>().asReader());
      },
      [this] { return send_lines(); });
}

kj::Promise<reply> request_stream_reader::send_item(item_filler fill_item,
                                                    std::function<kj::Promise<reply>()> continuation) {
  pending_send_ = std::make_unique<pending_send>(*destination_, std::move(fill_item));
  auto ready =
      pending_send_->awaiter.await_ready()
          ? kj::Promise<void>(kj::READY_NOW)
          : from_callback<bool>([this](auto on_ready) {
              pending_send_->awaiter.when_ready([on_ready = std::move(on_ready)] { on_ready(true); });
            }).ignoreResult();
  return yielder_.after(kj::mv(ready))
      .then([this, continuation = std::move(continuation)]() -> kj::Promise<reply> {
        // If the item was not accepted, the service has already responded or the call has failed.
        return pending_send_->awaiter.await_resume() ? continuation() : finish();
      });
}

kj::Promise<reply> request_stream_reader::finish() {
  using raw_response = troupe::response<capnp::AnyPointer>;
  return from_callback<raw_response>(
             [this](auto on_done) { destination_->finish().then(std::move(on_done)); })
      .then([this](const std::shared_ptr<raw_response>& response) {
        return encode_reply(*response, method_.results, errors_);
      });
}

}  // namespace troupe::gateway
