// The record of one request, from which both the metrics and the access log are written.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "http/codec/end_reason.hpp"

namespace troupe::http {

/// Identifies the labels `service` and `method` within one `request_counters`.
enum class method_label : std::uint32_t { unknown };

struct request_outcome {
  /// Completes the record with the arguments of `exchange_handler::on_ended`. Afterwards, every failure has
  /// both an error code and a reason, because either one is derived from the other if it is missing.
  void settle(unsigned final_status, end_reason session_reason);

  method_label method = method_label::unknown;
  unsigned status = 0;  // 0 until the response has started
  code error_code = code::ok;
  end_reason reason = end_reason::completed;
  /// A client that leaves after this time, without a response, counts as having timed out.
  time_point timeout_from = never;
  bool has_ended = false;
  std::size_t body_bytes = 0;
  std::string principal;  // only for the access log
};

}  // namespace troupe::http
