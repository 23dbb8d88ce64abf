// Exports spans to an OpenTelemetry collector, using OTLP over HTTP with JSON encoding.
//
// The exporter has no queue of its own. About once per second, it reads the spans that the node has recorded
// since the last export. While the collector is unavailable, it retries from the same position with
// exponential backoff. Spans that the node discards in the meantime are lost.
#pragma once

#include <string>

#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/compat/http.h>
#include <kj/compat/tls.h>
#include <kj/timer.h>

#include "gateway/node_interface.hpp"
#include "telemetry/exporters/span.hpp"

namespace troupe::gateway {

class trace_export {
 public:
  /// `url` is the collector's base URL, as given in the option `otlp_endpoint`. The other arguments must
  /// outlive the exporter. Throws `std::runtime_error` if the file of root certificates cannot be read.
  trace_export(kj::Timer& timer, kj::Network& network, const kj::HttpHeaderTable& table,
               const node_interface& node, const std::string& url);

  /// Exports spans periodically until the promise is dropped.
  kj::Promise<void> run();
  /// Exports the remaining spans, stopping at the first failure. Call this at shutdown.
  kj::Promise<void> flush();

 private:
  /// The outcome of one export request.
  struct outcome {
    bool is_final = false;  // true if the collector accepted or permanently rejected the batch
    std::string error_message{};
  };

  /// Exports the next batch of spans. The promise is never rejected: a failure is logged, and the next call
  /// retries the batch if the failure was transient.
  kj::Promise<void> export_batch();
  kj::Promise<outcome> post(std::string body);
  /// Advances the read position to the end of `batch`, and sets the delay before the next read.
  void move_past(const telemetry::span_batch& batch);
  /// Moves on to the next batch if `attempt` is final, and otherwise increases the retry delay. Logs a
  /// warning when exports start or stop failing.
  void record_outcome(const outcome& attempt, const telemetry::span_batch& batch);

  kj::Timer& timer_;
  const kj::HttpHeaderTable& table_;
  const node_interface& node_;
  const std::string url_;
  kj::TlsContext tls_;
  kj::Own<kj::Network> tls_network_;
  kj::Own<kj::HttpClient> client_;
  telemetry::span_position cursor_;
  kj::Duration delay_;
  bool is_failing_ = false;  // true if the last export failed; an outage is logged only once
};

}  // namespace troupe::gateway
