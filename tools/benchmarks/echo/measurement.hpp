// Command-line parsing, timing and reporting, shared by all clients of the echo benchmark.
//
// The load is closed-loop: `concurrency` calls are always in flight, and each completed call starts the next.
// The warm-up is not measured. A run is limited by time rather than by a number of calls, so a slow system
// does not prolong it.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include <sys/types.h>

namespace bench {

using instant = std::chrono::steady_clock::time_point;
inline instant now() { return std::chrono::steady_clock::now(); }

struct client_options {
  std::string address;  // The server's address, such as "127.0.0.1:7000".
  unsigned concurrency = 64;
  std::size_t bytes = 64;  // The payload size.
  /// The kind of traffic. With "up", requests carry the payload and responses one byte; "down" is the
  /// reverse, and "both" echoes the payload. "stream" (server streaming) and "upload" (client streaming)
  /// measure stream items instead of calls, and `concurrency` is then the number of streams.
  std::string mode = "both";
  /// If not 0, the client adds background traffic on the same connection by requesting one response of this
  /// size after another. These calls are not measured.
  std::size_t background_bytes = 0;
  /// If not 0, the client adds background traffic on the same connection by reading a stream of items of this
  /// size as fast as possible. The stream is not measured.
  std::size_t background_stream_bytes = 0;
  double warm_up = .3;  // In seconds.
  double seconds = 1;
  pid_t server_pid = 0;  // If not 0, the CPU time and memory of this process are reported too.
  /// How the Troupe client awaits responses: with callbacks ("then"), or with `co_await` in an actor that
  /// runs on the event loop ("event_loop") or on the thread pool ("pool").
  std::string client_mode = "then";
  std::string certificate;  // The Troupe client's certificate file, issued for the node name "caller".

  std::size_t request_bytes() const { return mode == "down" || mode == "stream" ? 1 : bytes; }
  std::size_t response_bytes() const { return mode == "up" ? 1 : bytes; }
  /// Returns the response size to ask for in the request's `wanted` field. 0 makes the server echo the
  /// request payload.
  std::uint32_t wanted_field() const {
    return mode == "both" ? 0 : static_cast<std::uint32_t>(response_bytes());
  }
};

/// Parses a client's command line. If it is invalid, prints the usage and exits with status 2.
///
///   CLIENT ADDRESS:PORT [--concurrency N] [--bytes N] [--mode up|down|both|stream|upload]
///       [--background-bytes N] [--background-stream-bytes N] [--warm-up S] [--seconds S]
///       [--server PID] [--client-mode then|event_loop|pool] [--certificate FILE]
client_options parse_client_options(int argc, char** argv);

/// Log-linear latency histogram with buckets at most 1.6% wide. It is small (16 KiB) so that it stays in the
/// CPU cache together with the code under test.
class latency_histogram {
 public:
  void add(std::chrono::nanoseconds latency);
  std::uint64_t count() const { return count_; }
  double quantile_us(double quantile) const;

 private:
  static constexpr unsigned sub_bucket_bits = 6;
  std::array<std::uint32_t, 64 << sub_bucket_bits> buckets_{};
  std::uint64_t count_ = 0;
};

/// Tracks the phases of one run and records its latencies and resource usage. Not thread-safe.
class measurement {
 public:
  explicit measurement(const client_options& options);

  /// Counts one more call as in flight and returns its start time. Call this once for each of the run's
  /// initial calls. Every later call replaces a completed one, and is counted by `complete_call`.
  instant start_first_call();
  /// Records the completion of a call that started at `start_time`. Returns the start time of the call that
  /// replaces it, or `nullopt` if the run is over.
  std::optional<instant> complete_call(instant start_time);
  /// Records a failed call, which invalidates the run. Only the first reason is printed.
  void record_failure(const std::string& reason);
  /// Returns true if no calls are in flight.
  bool is_finished() const { return in_flight_ == 0; }

  /// Prints the results to stdout as one line of JSON. Returns the exit code: 1 if any call failed, otherwise
  /// 0.
  int report() const;

 private:
  struct usage_sample {
    instant time{};
    double client_cpu = 0, server_cpu = 0;  // In seconds.
  };
  usage_sample sample_usage() const;

  client_options options_;
  instant measure_from_;
  instant measure_until_;
  /// The resident memory of client and server before the first call, plus the size of one request payload.
  /// Memory growth is reported relative to this value.
  double baseline_bytes_;
  enum class phase { warming_up, measuring, finished } phase_ = phase::warming_up;
  unsigned in_flight_ = 0;
  unsigned failures_ = 0;
  latency_histogram latencies_;
  usage_sample start_usage_;
  usage_sample end_usage_;
};

}  // namespace bench
