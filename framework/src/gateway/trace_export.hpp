// Sends spans to an OpenTelemetry collector.
//
// Nothing queues up for it: about once a second the node is asked for what it has come to remember since the
// last time. While the collector does not answer, that goes on from the same place; what the node has
// forgotten by then is lost.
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
  /// Whatever is referred to outlives it. `url`: the collector's, as the option has it.
  trace_export(kj::Timer& timer, kj::Network& network, const kj::HttpHeaderTable& table,
               const node_interface& node, const std::string& url);

  /// For ever.
  kj::Promise<void> run();
  /// What there is now: at the end.
  kj::Promise<void> send_rest();

 private:
  /// Of one attempt to send.
  struct outcome {
    bool taken = false;  // or refused for good: it makes no sense to send it again
    std::string problem{};
  };

  /// Never fails: errors are logged, and the batch is retried.
  kj::Promise<void> send_new();
  kj::Promise<outcome> post(std::string body);
  void note(const outcome& how, const telemetry::span_batch& what);

  kj::Timer& timer_;
  const kj::HttpHeaderTable& table_;
  const node_interface& node_;
  const std::string url_;
  kj::TlsContext tls_;
  kj::Own<kj::Network> private_network_;
  kj::Own<kj::HttpClient> client_;
  telemetry::span_position sent_;
  kj::Duration pause_;
  bool in_trouble_ = false;  // and said so
};

}  // namespace troupe::gateway
