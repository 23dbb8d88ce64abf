// Load metrics: named values that a replica reports with its load, such as the share of its GPU memory that
// is in use. They correspond to the named metrics of gRPC's ORCA. A traffic policy can make each one a term
// of the score.
//
// The metrics of a report stay in their wire encoding, which idl/troupe/call.capnp specifies, so a caller
// that gives them no weight never decodes them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::rpc {

inline constexpr std::size_t max_load_metrics = 8;  // for each replica, and in a policy
inline constexpr std::size_t max_load_metric_name_bytes = 32;
/// A replica stops reporting a value that has not been set for this long, and a caller ignores an older
/// report.
inline constexpr duration load_metric_lifetime = std::chrono::seconds(10);

/// The metric that has the weight 1 if the traffic policy lists no metrics.
inline constexpr const char* utilization_metric = "utilization";

/// Returns `invalid_argument` unless `name` has 1 to 32 characters from `a-z 0-9 _`, and differs from the
/// names of the score's built-in terms.
result<void> check_load_metric_name(std::string_view name);

struct named_value {
  std::string_view name;
  float value = 0;
};

/// REQUIRES: the name is valid.
void append_load_metric(std::string& encoded, const named_value& metric);

/// Reads the metrics of an untrusted report. It ends at the first malformed entry, and skips those whose
/// value is not finite.
class load_metric_reader {
 public:
  static constexpr std::size_t max_encoded_bytes =
      max_load_metrics * (1 + sizeof(float) + max_load_metric_name_bytes);

  explicit load_metric_reader(std::string_view encoded) : rest_(encoded) {}

  std::optional<named_value> next();
  /// Advances to the metric `name` and returns its value.
  std::optional<float> find(std::string_view name);

 private:
  std::string_view rest_;
  std::size_t count_ = 0;
};

}  // namespace troupe::rpc
