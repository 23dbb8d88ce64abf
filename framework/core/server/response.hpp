// The response to a request, which holds either results or a `failure`. Only the request's current owner may
// change it.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/peer_budget.hpp"
#include "wire/call.hpp"
#include "wire/message_converter.hpp"

namespace troupe::server {

/// The reason why a request has failed. The constructor determines whether the caller may retry.
class failure {
 public:
  /// Copies the message, but not the error details.
  explicit failure(const wire::failure& fields) : fields_(fields), message_(fields.message) {}

  /// The handler has not run, and another replica may succeed.
  static failure retryable(code code, std::string_view message) {
    return failure({.code = code, .message = message});
  }
  /// The handler has not run, for a reason that another replica cannot or must not change.
  static failure refused(code code, std::string_view message) {
    return failure({.code = code, .message = message, .is_final = true});
  }
  /// Admission control has rejected the request.
  static failure rejected(const admission::rejection& rejection, rpc::attempt_kind kind);
  static failure expired() {
    return retryable(code::deadline_exceeded, "the deadline passed before the request could start");
  }
  /// The caller's router should pick a replica with less load.
  static failure redirected_for_load();
  /// The virtual actor lives on node `owner`. If that is unset, the failure is only `retryable`.
  static failure redirected_to_owner(node_id owner, std::string_view reason);
  /// The handler has run.
  static failure executed(code code, std::string_view message) {
    return failure({.code = code, .outcome = rpc::attempt_outcome::responded, .message = message});
  }
  /// The handler's effects are unknown, so the caller may retry only an idempotent call.
  static failure abandoned(std::string_view reason, code code = code::unavailable) {
    return failure({.code = code, .outcome = rpc::attempt_outcome::lost, .message = reason});
  }

  /// The result refers to this object.
  wire::failure to_wire() const;
  const std::optional<admission::rejection>& rejection() const { return rejection_; }

 private:
  wire::failure fields_;
  std::string message_;
  std::optional<admission::rejection> rejection_;
};

class response {
 public:
  capnp::AnyPointer::Builder results() { return envelope.results(); }
  /// Discards any results, and replaces any earlier failure.
  void fail(const failure& cause);
  /// If the final failure quotes `text`, and the handler has not made it public, `substitute` replaces its
  /// message. Until then, interceptors see the original.
  void withhold(std::string text, std::string substitute);
  /// Accepts the current results, so that the handler is skipped.
  void mark_succeeded() { outcome_ = outcome::succeeded; }
  void write_metadata(wire::reply_envelope& destination) const {
    if (metadata) destination.set_metadata(metadata->headers, metadata->trailers);
  }
  /// Returns the flag that the handler's own calls set if they fail after a retry. The handler's error is
  /// then final, because each service of a call chain would otherwise multiply the attempts of the next.
  const std::shared_ptr<std::atomic<bool>>& nested_retry_flag();
  bool are_errors_final() const { return nested_retry_flag_ && *nested_retry_flag_; }

  /// For a stream, the next two functions describe only the initial response.
  bool has_outcome() const { return outcome_ != outcome::pending; }
  bool failed() const { return outcome_ == outcome::failed; }
  /// Null unless admission control has rejected the request, or has shed a wait of its handler.
  const admission::rejection* rejection() const { return rejection_.get(); }
  bool has_stream() const { return has_stream_; }
  /// Returns the error that ended the stream, if any. REQUIRES: the service has handed the request back.
  std::optional<wire::failure> stream_failure() const;
  /// Returns true if the response must be discarded because it does not fit into the caller's memory budget.
  bool is_over_budget() const { return is_over_budget_; }

  wire::reply_envelope envelope;
  std::unique_ptr<rpc::response_metadata> metadata;  // Null if the handler has added no headers or trailers.
  runtime::permit charge;  // The bytes of a large response, counted against the caller's memory budget.

 private:
  friend class incoming_request;  // Completes the response, in step with the execution.

  enum class outcome : std::uint8_t { pending, succeeded, failed };
  enum class stream : std::uint8_t { none, open, ended, failed };

  struct withheld_text {
    std::string text, substitute;
  };

  void begin_stream();
  void complete();
  void replace_withheld_text();
  void set_rejection(const admission::rejection& cause) {
    rejection_ = std::make_unique<admission::rejection>(cause);
  }
  /// Forgets a wait that was shed if the handler has caught its exception.
  void clear_handled_rejection();
  void convert_results(const wire::message_converter& converter);
  /// Sets `charge`. This runs on the handler's thread rather than the event loop, so that backpressure
  /// already applies to the next request that the service starts.
  void charge_to(const std::shared_ptr<peer_budget>& budget);

  outcome outcome_ = outcome::pending;
  stream stream_ = stream::none;
  bool has_stream_ = false;  // The event loop reads this while the handler may still change `stream_`.
  bool is_over_budget_ = false;
  std::unique_ptr<admission::rejection> rejection_;
  std::unique_ptr<withheld_text> withheld_;
  std::shared_ptr<std::atomic<bool>> nested_retry_flag_;  // Null until the handler makes a call.
};

}  // namespace troupe::server
