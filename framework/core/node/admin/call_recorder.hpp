// Traffic recording (`troupe.Admin.record`). A hook that sees every executed request copies sampled calls,
// with their secret fields removed, into a bounded buffer. The `record` handler streams the copies to the
// client. The hook runs on all event loops. If the client reads too slowly, calls are left out of the
// recording; requests are never delayed.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include <capnp/message.h>

#include <troupe/admin.capnp.h>
#include <troupe/ids.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "actors/clock.hpp"
#include "reflection/redaction.hpp"
#include "server/request_log.hpp"
#include "wire/text.hpp"

namespace troupe {

class call_recorder final : public server::request_observer {
 public:
  using item_ptr = std::unique_ptr<capnp::MallocMessageBuilder>;  // The root is a `RecordedItem`.

  call_recorder(reflection::interface_view interface, admin::Admin::RecordParams::Reader params)
      : interface_(std::move(interface)),
        method_(wire::text_of(params.getMethod())),
        sample_one_in_(std::max(params.getSampleOneIn(), 1u)) {}

  void on_request_completed(server::incoming_request& request, code status) override {
    if (request.method().service != interface_.service() || !is_sampled(request)) return;
    const auto* const method = interface_.find(request.method().interface_id, request.method().ordinal);
    if (method == nullptr || method->result_item_type || method->param_item_type) return;
    if (!method_.empty() && method->info.name != method_) return;
    const std::lock_guard lock(mutex_);
    // Converted results no longer match this schema, so their secrets could not be found.
    auto item = buffered_bytes_ < max_buffered_bytes && !request.converter
                    ? copy_call(request, *method, status)
                    : nullptr;
    if (!item) return void(++missed_);
    buffered_bytes_ += item->sizeInWords() * sizeof(capnp::word);
    buffer_.push_back(std::move(item));
  }

  /// Returns the next item to send to the client. The item is either a recorded call or the number of calls
  /// that could not be recorded. Returns null if there is nothing to send.
  item_ptr take_item() {
    const std::lock_guard lock(mutex_);
    item_ptr next;
    if (missed_ > 0) {
      next = std::make_unique<capnp::MallocMessageBuilder>(first_segment_words);
      next->initRoot<admin::RecordedItem>().setMissed(std::exchange(missed_, 0));
    } else if (!buffer_.empty()) {
      next = std::move(buffer_.front());
      buffer_.pop_front();
      buffered_bytes_ -= next->sizeInWords() * sizeof(capnp::word);
    }
    return next;
  }

 private:
  static constexpr std::size_t max_payload_bytes = 256 << 10;  // Parameters and results each have this limit.
  static constexpr std::size_t max_buffered_bytes = 4 << 20;
  static constexpr capnp::uint first_segment_words = 32;

  /// Returns true if `request` should be recorded. Sampling uses a hash of the caller and the call id, so all
  /// replicas make the same decision for the attempts of one call.
  bool is_sampled(server::incoming_request& request) const {
    if (request.arrived() < start_time_ ||
        mix(caller_tag(request.caller()) ^ request.call().value) % sample_one_in_ != 0)
      return false;
    const auto failure = request.reply().failed();
    // Record only executed requests, not those that the handler rejected or referred to another replica.
    return !failure || failure->outcome == rpc::attempt_outcome::responded;
  }

  /// Copies a completed call, without its secret fields, into a `RecordedItem`. Returns null if the
  /// parameters or the results are too large or malformed.
  item_ptr copy_call(server::incoming_request& request, const reflection::method_view& method,
                     code status) const {
    using reflection::copy_without_secrets;
    auto item = std::make_unique<capnp::MallocMessageBuilder>(first_segment_words);
    auto call = item->initRoot<admin::RecordedItem>().initCall();
    if (!copy_without_secrets(request.params(), method.params, call.getParams(), max_payload_bytes))
      return nullptr;
    if (status == code::ok && !copy_without_secrets(request.results().asReader(), method.results,
                                                    call.getResults(), max_payload_bytes))
      return nullptr;
    const auto nanos = [](duration time) { return static_cast<std::uint64_t>(std::max(time, 0ns).count()); };
    call.setCaller(caller_tag(request.caller()));
    call.setCall(request.call().value);
    call.setInterfaceId(method.info.interface_id);
    call.setOrdinal(method.info.ordinal);
    call.setCode(static_cast<std::uint16_t>(status));
    call.setArrivedNanos(nanos(request.arrived() - start_time_));
    call.setTimeoutNanos(nanos(request.timeout()));
    return item;
  }

  reflection::interface_view interface_;
  std::string method_;  // If empty, all methods are recorded.
  std::uint32_t sample_one_in_;
  time_point start_time_ = runtime::now();
  std::mutex mutex_;  // Guards the members below.
  std::deque<item_ptr> buffer_;
  std::size_t buffered_bytes_ = 0;
  std::uint64_t missed_ = 0;
};

}  // namespace troupe
