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

// Proxies close what is silent for a minute; and only who is written to is noticed to have gone.
constexpr auto silence_longest = 15 * kj::SECONDS;

enum class news : std::uint8_t { item, silence, closing };

/// Works in place, because `text` can be large.
std::string enclose(const std::string& prefix, std::string text, const char* suffix) {
  text.insert(0, prefix).append(suffix);
  return text;
}

std::string event(const std::string& name, std::string data) {
  return enclose("event: " + name + "\ndata: ", std::move(data), "\n\n");
}

/// Where an item stands in its stream, as the parameter that resumes it takes it; empty where a line cannot
/// have it.
std::string position_of(const capnp::DynamicValue::Reader& field) {
  const auto text =
      field.getType() == capnp::DynamicValue::TEXT ? kj::str(field.as<capnp::Text>()) : kj::str(field);
  const std::string position(text.cStr(), text.size());
  return position.find_first_of(std::string_view("\r\n\0", 3)) == std::string::npos ? position : "";
}

}  // namespace

result<std::string> response_stream_writer::item_text(capnp::AnyPointer::Reader item) const {
  auto json = reflection::to_json_line(item, *what_.result_item_type, json_bytes_max);
  if (!json) return json.error();
  if (form_ == request::stream_form::lines) return *std::move(json) + "\n";
  std::string id;
  if (what_.resume_fields) {
    const auto fields = item.getAs<capnp::DynamicStruct>(what_.result_item_type->asStruct());
    if (const auto position = position_of(fields.get(what_.resume_fields->second)); !position.empty())
      id = "id: " + position + "\n";
  }
  return enclose(id + "data: ", *std::move(json), "\n\n");
}

kj::Promise<void> response_stream_writer::answer(const responder& to, std::shared_ptr<stream> from,
                                                 std::shared_ptr<stream_memory> memory,
                                                 const reflection::method_view& what,
                                                 request::stream_form form, kj::Timer& timer,
                                                 shutdown_signal& closing) {
  if (!*from) return to.say(refusal(from->error()));
  const bool events = form == request::stream_form::events;
  auto writer =
      kj::heap<response_stream_writer>(to.open(events ? "text/event-stream" : "application/x-ndjson"),
                                       std::move(from), what, form, timer, closing, std::move(memory));
  auto written = kj::evalNow([&] {
                   return writer->run();
                 }).catch_([&self = *writer](kj::Exception&& failure) -> kj::Promise<void> {
    if (failure.getType() == kj::Exception::Type::DISCONNECTED) return kj::mv(failure);
    // If a write has failed, this one fails too. The connection is closed either way.
    return kj::evalNow([&] {
             return self.fail(refusal(
                 error{code::internal, "the stream failed at the gateway: " + wire::reason_of(failure)}));
           })
        .catch_([](kj::Exception&&) -> kj::Promise<void> {
          return KJ_EXCEPTION(DISCONNECTED, "the stream failed");
        });
  });
  return written.attach(kj::mv(writer));
}

kj::Promise<void> response_stream_writer::run() {
  if (what_.results.getFields().size() < 2) return go_on();
  return write_encoded(head_bytes_, [this]() -> result<std::string> {
    auto head = reflection::to_json_line(**from_, what_.results, json_bytes_max);
    if (!head) return head.error();
    return form_ == request::stream_form::events ? event("head", *std::move(head)) : *std::move(head) + "\n";
  });
}

kj::Promise<void> response_stream_writer::go_on() {
  if (closing_.has_come()) return leave();
  if (!memory_->try_resize_output(head_bytes_))
    return fail(refusal(buffers_full(head_bytes_, "the stream was cancelled")));
  next_ = std::make_unique<next_item>(*from_);
  if (next_->coming.await_ready()) return write_next();
  ready_ = promised<bool>(
               [this](auto told) { next_->coming.when_ready([told = std::move(told)] { told(true); }); })
               .ignoreResult()
               .fork();
  return wait();
}

kj::Promise<void> response_stream_writer::wait() {
  const auto ends_as = [](news what) { return [what] { return what; }; };
  return KJ_ASSERT_NONNULL(ready_)
      .addBranch()
      .then(ends_as(news::item))
      .exclusiveJoin(timer_.afterDelay(silence_longest).then(ends_as(news::silence)))
      .exclusiveJoin(closing_.wait().then(ends_as(news::closing)))
      .then([this](news what) -> kj::Promise<void> {
        if (what == news::item) return write_next();
        if (what == news::closing) return leave();
        return write(form_ == request::stream_form::events ? ":\n\n" : "\n").then([this] { return wait(); });
      });
}

kj::Promise<void> response_stream_writer::leave() {
  return fail(refusal(
      error{code::unavailable, "this gateway is shutting down; resume the stream at another gateway"}));
}

kj::Promise<void> response_stream_writer::write_next() {
  try {
    const auto item = next_->coming.await_resume();
    if (item) {
      auto written = write_encoded(item.message_bytes(), [&] { return item_text(*item); });
      if (memory_) memory_->release_item(item.message_bytes());
      return written;
    }
  } catch (const call_failed& broke) {
    return fail(refusal(broke.error()));
  }
  if (form_ == request::stream_form::events) return write(event("end", "{}"));
  return kj::READY_NOW;
}

kj::Promise<void> response_stream_writer::write_encoded(std::size_t bytes,
                                                        kj::FunctionParam<result<std::string>()> encode) {
  const auto drop = [&] { return fail(refusal(buffers_full(bytes, "the stream was cancelled"))); };
  // The first check avoids encoding an item that cannot fit.
  if (!memory_->try_resize_output(head_bytes_ + bytes)) return drop();
  os::release_free_memory_before_copying(bytes);
  auto text = encode();
  if (!text) return fail(refusal(text.error()));
  if (!memory_->try_resize_output(head_bytes_ + text->size())) return drop();
  return turns_.after(write(*std::move(text))).then([this] { return go_on(); });
}

kj::Promise<void> response_stream_writer::fail(const reply& failure) {
  // Frees the queued items now: the client may never read the error.
  next_ = nullptr;
  from_ = nullptr;
  memory_ = nullptr;
  const bool events = form_ == request::stream_form::events;
  return write(events ? event("error", failure.body) : "{\"error\":" + failure.body + "}\n")
      .then([]() -> kj::Promise<void> { return KJ_EXCEPTION(DISCONNECTED, "the stream ended early"); });
}

kj::Promise<void> response_stream_writer::write(std::string text) {
  auto buffer = kj::heap<std::string>(std::move(text));
  auto written = to_->write(buffer->data(), buffer->size());
  return written.attach(kj::mv(buffer));
}

}  // namespace troupe::gateway
