// Exports spans to an OpenTelemetry collector, using OTLP over HTTP with JSON encoding.
//
// The exporter has no queue of its own. It reads the spans that the node has recorded since the last export
// as soon as they fill a batch, or after one second. While the collector is unavailable, it retries from the
// same position with exponential backoff. It logs how many spans were overwritten or rejected.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "base/key_value_list.hpp"
#include "http/client.hpp"
#include "monitoring/otlp.hpp"
#include "runtime/batch_signal.hpp"

namespace troupe::telemetry {

/// The source and the destination of the spans; see `tracing_options`.
struct trace_export_settings {
  span_source collect_spans;
  std::shared_ptr<runtime::batch_signal> recorded_spans;  // must not be null
  span_origin origin;
  std::string url;         // the collector's base URL, as given in the option `otlp_endpoint`
  key_value_list headers;  // secret
  duration timeout{0};
  std::string certificate_authority;
  std::function<void(const std::string&)> warn;
};

/// Runs on a thread of its own, so that encoding spans and waiting for the collector delay no call.
class trace_export {
 public:
  /// Starts the thread. Throws `std::runtime_error` if the file of root certificates cannot be read, or if no
  /// thread is available.
  explicit trace_export(trace_export_settings settings);
  ~trace_export() { stop(duration{0}); }

  /// Exports the remaining spans until the first retryable failure, for at most `timeout`, and joins the
  /// thread. Not thread-safe.
  void stop(duration timeout);

 private:
  /// The outcome of one export request.
  struct outcome {
    bool is_final = false;  // true if the collector accepted or permanently rejected the batch
    std::string error_message{};
    unsigned status = 0;  // 0 if there was no valid response
    duration retry_after{0};
  };

  void run();
  /// Waits until the next export is due, and returns true as soon as `stop` has been called.
  bool wait_for_next_export();
  /// Waits for at most `delay`, and returns true as soon as `stop` has been called.
  bool is_stopping_within(duration delay);
  /// Exports the next batch of spans. A failure is logged, and the next call retries the batch if the failure
  /// was transient.
  void export_batch();
  /// Returns null if the export has been cancelled.
  span_writer collect_spans() const;
  outcome post(std::string body) const;
  /// Advances the read position to the end of `batch`, and sets the delay before the next read.
  void move_past(const span_batch& batch);
  void report_dropped_spans();
  /// Moves on to the next batch if `attempt` is final, and otherwise increases the retry delay. Logs a
  /// warning when exports start or stop failing, or fail with another HTTP status.
  void record_outcome(const outcome& attempt, const span_batch& batch);

  const trace_export_settings settings_;
  const std::string url_;
  const http::client client_;
  std::stop_source cancellation_;

  // Only the thread uses these members.
  span_position cursor_;
  duration delay_;
  std::optional<unsigned> failure_status_;  // the status of the last export, if it failed
  bool is_retrying_ = false;  // true if `delay_` is a backoff before the same spans are read again
  std::uint64_t unreported_drops_ = 0;
  time_point next_drop_report_{};

  std::promise<void> stop_request_, finished_;
  std::future<void> stop_requested_ = stop_request_.get_future();
  std::thread thread_;
};

}  // namespace troupe::telemetry
