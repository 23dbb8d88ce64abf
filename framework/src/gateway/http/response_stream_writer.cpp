#include "gateway/http/response_stream_writer.hpp"

#include <utility>

#include <capnp/dynamic.h>
#include <kj/exception.h>

#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/reflection/json.hpp>

#include "gateway/client_connection.hpp"
#include "gateway/http/reply.hpp"
#include "gateway/promise_adapter.hpp"
#include "os/free_memory.hpp"

namespace troupe::gateway {

namespace {

// How often a keepalive is written to an idle stream. Proxies typically close a connection that is idle for a
// minute, and the gateway notices that a client has disconnected only when it writes.
constexpr auto keepalive_interval = 15 * kj::SECONDS;

enum class wake_reason : std::uint8_t { item, keepalive, shutdown, expiry };

/// Adds `prefix` and `suffix` in place, because `text` can be large.
std::string enclose(const std::string& prefix, std::string text, const char* suffix) {
  text.insert(0, prefix).append(suffix);
  return text;
}

std::string format_event(const std::string& name, std::string data) {
  return enclose("event: " + name + "\ndata: ", std::move(data), "\n\n");
}

/// Formats an item's `$Troupe.position` field as a server-sent event ID, which the client sends back to
/// resume the stream. Returns an empty string if the value contains CR, LF or NUL, which an ID cannot hold.
std::string format_position(const capnp::DynamicValue::Reader& field) {
  const auto text =
      field.getType() == capnp::DynamicValue::TEXT ? kj::str(field.as<capnp::Text>()) : kj::str(field);
  const std::string position(text.cStr(), text.size());
  return position.find_first_of(std::string_view("\r\n\0", 3)) == std::string::npos ? position : "";
}

}  // namespace

result<std::string> response_stream_writer::encode_item(capnp::AnyPointer::Reader item) const {
  auto json = reflection::to_json_line(item, *method_.result_item_type, max_json_bytes);
  if (!json) return json.error();
  if (format_ == request::stream_format::ndjson) return *std::move(json) + "\n";
  std::string id;
  if (method_.resume_fields) {
    const auto fields = item.getAs<capnp::DynamicStruct>(method_.result_item_type->asStruct());
    if (const auto position = format_position(fields.get(method_.resume_fields->second)); !position.empty())
      id = "id: " + position + "\n";
  }
  return enclose(id + "data: ", *std::move(json), "\n\n");
}

kj::Promise<void> response_stream_writer::respond(const responder& output, std::shared_ptr<stream> source,
                                                  std::shared_ptr<stream_memory> memory,
                                                  const reflection::method_view& method,
                                                  request::stream_format format, error_filter errors,
                                                  kj::Timer& timer, shutdown_signal& shutdown,
                                                  std::optional<kj::TimePoint> expires_at) {
  if (!*source) return output.send(error_reply(errors.apply(source->error()), method.results));
  const bool is_sse = format == request::stream_format::sse;
  auto writer = kj::heap<response_stream_writer>(
      output.start_stream(is_sse ? "text/event-stream" : "application/x-ndjson"), std::move(source), method,
      format, errors, timer, shutdown, std::move(memory));
  writer->expires_at_ = expires_at;
  auto written = kj::evalNow([&] {
                   return writer->run();
                 }).catch_([&active_writer = *writer](kj::Exception&& failure) -> kj::Promise<void> {
    if (failure.getType() == kj::Exception::Type::DISCONNECTED) return kj::mv(failure);
    // Try to send the error to the client. If the original failure came from a write, this write fails too.
    // The connection is closed either way.
    return kj::evalNow([&] {
             const error cause{code::internal,
                               "the stream failed at the gateway: " + wire::describe_exception(failure)};
             return active_writer.fail(error_reply(active_writer.errors_.apply(cause)));
           })
        .catch_([](kj::Exception&&) -> kj::Promise<void> {
          return KJ_EXCEPTION(DISCONNECTED, "the stream failed");
        });
  });
  return written.attach(kj::mv(writer));
}

kj::Promise<void> response_stream_writer::run() {
  if (!method_.has_result_values()) return read_next();
  return write_encoded(head_bytes_, [this]() -> result<std::string> {
    auto head = reflection::to_json_line(**source_, method_.results, max_json_bytes);
    if (!head) return head.error();
    return format_ == request::stream_format::sse ? format_event("head", *std::move(head))
                                                  : *std::move(head) + "\n";
  });
}

kj::Promise<void> response_stream_writer::read_next() {
  if (shutdown_.is_triggered()) return fail_for_shutdown();
  if (expires_at_ && timer_.now() >= *expires_at_) return fail_for_expiry();
  if (!memory_->try_resize_output(head_bytes_))
    return fail(error_reply(buffers_full_error(head_bytes_, "the stream was cancelled")));
  pending_read_ = std::make_unique<pending_read>(*source_);
  if (pending_read_->awaiter.await_ready()) return write_next();
  item_ready_ = from_callback<bool>([this](auto on_ready) {
                  pending_read_->awaiter.when_ready([on_ready = std::move(on_ready)] { on_ready(true); });
                })
                    .ignoreResult()
                    .fork();
  return wait_for_item();
}

kj::Promise<void> response_stream_writer::wait_for_item() {
  const auto resolve_to = [](wake_reason reason) { return [reason] { return reason; }; };
  const auto keepalive_at = timer_.now() + keepalive_interval;
  const bool expires_first = expires_at_ && *expires_at_ <= keepalive_at;
  return KJ_ASSERT_NONNULL(item_ready_)
      .addBranch()
      .then(resolve_to(wake_reason::item))
      .exclusiveJoin(timer_.atTime(expires_first ? *expires_at_ : keepalive_at)
                         .then(resolve_to(expires_first ? wake_reason::expiry : wake_reason::keepalive)))
      .exclusiveJoin(shutdown_.wait().then(resolve_to(wake_reason::shutdown)))
      .then([this](wake_reason reason) -> kj::Promise<void> {
        if (reason == wake_reason::item) return write_next();
        if (reason == wake_reason::shutdown) return fail_for_shutdown();
        if (reason == wake_reason::expiry) return fail_for_expiry();
        return write(format_ == request::stream_format::sse ? ":\n\n" : "\n").then([this] {
          return wait_for_item();
        });
      });
}

kj::Promise<void> response_stream_writer::fail_for_shutdown() {
  return fail(error_reply(
      error{code::unavailable, "this gateway is shutting down; resume the stream at another gateway"}));
}

kj::Promise<void> response_stream_writer::fail_for_expiry() {
  return fail(error_reply(
      error{code::unauthenticated, "the credentials have expired; resume the stream with new ones"}));
}

kj::Promise<void> response_stream_writer::write_next() {
  try {
    const auto item = pending_read_->awaiter.await_resume();
    if (item) {
      auto written = write_encoded(item.message_bytes(), [&] { return encode_item(*item); });
      if (memory_) memory_->release_item(item.message_bytes());
      return written;
    }
  } catch (const call_failed& failure) {
    return fail(error_reply(errors_.apply(failure.error()), method_.results));
  }
  if (format_ == request::stream_format::sse) return write(format_event("end", "{}"));
  return kj::READY_NOW;
}

kj::Promise<void> response_stream_writer::write_encoded(std::size_t bytes,
                                                        kj::FunctionParam<result<std::string>()> encode) {
  const auto fail_for_memory = [&] {
    return fail(error_reply(buffers_full_error(bytes, "the stream was cancelled")));
  };
  // Checking the message size first avoids encoding an item that cannot fit.
  if (!memory_->try_resize_output(head_bytes_ + bytes)) return fail_for_memory();
  os::release_free_memory_before_copying(bytes);
  auto text = encode();
  if (!text) return fail(error_reply(errors_.apply(text.error())));
  if (!memory_->try_resize_output(head_bytes_ + text->size())) return fail_for_memory();
  return yielder_.after(write(*std::move(text))).then([this] { return read_next(); });
}

kj::Promise<void> response_stream_writer::fail(const reply& failure) {
  // Free the queued items now, because the client may never read the error.
  pending_read_ = nullptr;
  source_ = nullptr;
  memory_ = nullptr;
  const bool is_sse = format_ == request::stream_format::sse;
  return write(is_sse ? format_event("error", failure.body) : "{\"error\":" + failure.body + "}\n")
      .then([]() -> kj::Promise<void> { return KJ_EXCEPTION(DISCONNECTED, "the stream ended early"); });
}

kj::Promise<void> response_stream_writer::write(std::string text) {
  auto buffer = kj::heap<std::string>(std::move(text));
  auto written = output_->write(buffer->data(), buffer->size());
  return written.attach(kj::mv(buffer));
}

}  // namespace troupe::gateway
