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
  const auto within = how_.body_timeout;
  auto too_late = timer_.afterDelay(to_micros(within) * kj::MICROSECONDS).then([] {
    return std::optional<std::size_t>();
  });
  return from_.tryRead(piece_.data(), 1, piece_.size())
      .then([](std::size_t got) { return std::optional(got); })
      .exclusiveJoin(kj::mv(too_late))
      .then([this, within](std::optional<std::size_t> got) -> kj::Promise<reply> {
        if (got) return take(*got);
        return refusal(408,
                       {code::deadline_exceeded, "nothing more of the body has come for " +
                                                     format_duration(within) + " (gateway.body_timeout)"});
      });
}

std::optional<reply> request_stream_reader::charge() {
  // The router keeps the beginning of an upload in order to retry it.
  const auto retained = std::min(received_, piece_.size() + streaming::stream_window::first);
  const auto bytes = retained + lines_.capacity() + item_bytes_;
  if (memory_.try_resize(bytes)) return std::nullopt;
  return refusal(buffers_full(bytes, "the upload was cancelled"));
}

kj::Promise<reply> request_stream_reader::take(std::size_t got) {
  received_ += got;
  if (auto failure = charge()) return *std::move(failure);
  if (form_ == request::body_form::lines) {
    lines_.erase(0, std::exchange(sent_, 0));
    lines_.append(piece_.data(), got);
    if (got == 0 && lines_.empty()) return finish();
    if (got == 0) lines_ += '\n';  // the last one may lack its end
    return send_lines();
  }
  if (got == 0) return finish();
  const kj::ArrayPtr<const kj::byte> bytes(reinterpret_cast<const kj::byte*>(piece_.data()), got);
  return send([bytes](capnp::AnyPointer::Builder to) { to.setAs<capnp::Data>(bytes); },
              [this] { return run(); });
}

kj::Promise<reply> request_stream_reader::send_lines() {
  std::string_view line;
  do {
    const auto end = lines_.find('\n', sent_);
    if (end == std::string::npos) {
      if (lines_.size() - sent_ <= how_.max_body_bytes) return run();
      return refusal(
          413, {code::resource_exhausted, "a line has more than " + std::to_string(how_.max_body_bytes) +
                                              " bytes (gateway.max_body_bytes)"});
    }
    line = std::string_view(lines_).substr(sent_, end - sent_);
    sent_ = end + 1;
  } while (line.find_first_not_of(" \t\r") == std::string_view::npos);
  const auto message = std::make_shared<capnp::MallocMessageBuilder>();
  const auto item = message->getRoot<capnp::AnyPointer>();
  if (const auto filled = reflection::fill_item(line, *what_.param_item_type, item); !filled)
    return refusal(filled.error());
  item_bytes_ = item.targetSize().wordCount * sizeof(capnp::word);
  if (auto failure = charge()) return *std::move(failure);
  return send(
      [message](capnp::AnyPointer::Builder to) { to.set(message->getRoot<capnp::AnyPointer>().asReader()); },
      [this] { return send_lines(); });
}

kj::Promise<reply> request_stream_reader::send(filler item, std::function<kj::Promise<reply>()> next) {
  next_ = std::make_unique<next_item>(*to_, std::move(item));
  auto ready = next_->going.await_ready()
                   ? kj::Promise<void>(kj::READY_NOW)
                   : promised<bool>([this](auto told) {
                       next_->going.when_ready([told = std::move(told)] { told(true); });
                     }).ignoreResult();
  return turns_.after(kj::mv(ready)).then([this, next = std::move(next)]() -> kj::Promise<reply> {
    // Who reads no more has answered, or failed.
    return next_->going.await_resume() ? next() : finish();
  });
}

kj::Promise<reply> request_stream_reader::finish() {
  using response = troupe::response<capnp::AnyPointer>;
  return promised<response>([this](auto told) { to_->finish().then(std::move(told)); })
      .then([this](const std::shared_ptr<response>& said) { return reply_of(*said, what_.results); });
}

}  // namespace troupe::gateway
