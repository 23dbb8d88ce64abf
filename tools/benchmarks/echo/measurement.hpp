// Command-line parsing, timing and reporting, shared by all clients of the echo benchmark.
//
// By default, the load is a closed loop: a fixed number of calls is in flight, and each completed call starts
// the next. With `rate`, it is an open loop: calls start on a fixed schedule, and latency counts from the
// scheduled time. A stall thus shows in every call that was due during it (no coordinated omission).
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <sys/types.h>

namespace bench {

using instant = std::chrono::steady_clock::time_point;
inline instant now() { return std::chrono::steady_clock::now(); }

/// The timeout of Troupe's calls. It is long enough never to expire, because the other clients have none.
inline constexpr std::chrono::seconds call_timeout{60};

struct client_options {
  /// The replicas, such as "127.0.0.1:7000". The raw TCP and Cap'n Proto clients use only the first.
  std::vector<std::string> addresses;
  unsigned connections = 1;   // Ignored by troupe_echo_client, whose node manages the connections.
  unsigned concurrency = 64;  // Calls in flight per connection, in a closed loop.
  double rate = 0;            // If not 0, the calls per second of an open loop on one connection.
  std::uint64_t calls = 0;  // If not 0, a closed loop ends after this many calls instead of after `seconds`.
  std::size_t bytes = 64;   // The payload size.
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
  double warm_up = .3;  // In seconds. The warm-up is not measured.
  double seconds = 1;
  std::vector<pid_t> server_pids;  // The processes whose CPU time and memory are reported too.
  /// How the Troupe client awaits responses: with callbacks ("then"), or with `co_await` in an actor that
  /// runs on the event loop ("event_loop") or on the thread pool ("pool").
  std::string client_mode = "then";
  std::string certificate;  // The Troupe client's certificate file, issued for the node name "caller".

  bool is_open_loop() const { return rate > 0; }
  std::size_t request_bytes() const { return mode == "down" || mode == "stream" ? 1 : bytes; }
  std::size_t response_bytes() const { return mode == "up" ? 1 : bytes; }
  /// Returns the response size to ask for in the request's `wanted` field. 0 makes the server echo the
  /// request payload.
  std::uint32_t wanted_field() const {
    return mode == "both" ? 0 : static_cast<std::uint32_t>(response_bytes());
  }
};

/// Parses a client's command line: the addresses, and flags such as `--warm-up 0.5` for the other options. If
/// it is invalid, prints the reason and exits with status 2.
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

  /// Starts one call on the connection with the given index.
  using call_starter = std::function<void(unsigned connection, instant start_time)>;
  /// Starts the run. In a closed loop, it invokes `start_call` for the initial calls. In an open loop, a new
  /// thread invokes it for every call. If the responses fall 250 ms behind the schedule, that thread reports
  /// overload and exits the process.
  void start(const call_starter& start_call);
  /// An alternative to `start` for closed loops. Counts one more call as in flight and returns its start
  /// time.
  instant start_first_call();
  /// Records the completion of a call that started at `start_time`. Returns the start time of the call that
  /// replaces it, or `nullopt` if the run is over or is an open loop.
  std::optional<instant> complete_call(instant start_time);
  /// Returns when an open loop starts the call with this number, counted from 0.
  instant scheduled_time(std::uint64_t number) const;
  /// Records a failed call, which invalidates the run. Only the first reason is printed.
  void record_failure(const std::string& reason);
  /// Returns true if all calls have completed.
  bool is_finished() const { return pending_calls_ == 0; }

  /// Prints the results to stdout as one line of JSON. Returns the exit code: 1 if any call failed, otherwise
  /// 0.
  int report() const;

 private:
  struct usage_sample {
    instant time{};
    double client_cpu = 0, server_cpu = 0;  // In seconds.
  };
  usage_sample sample_usage() const;
  void start_clock();
  void follow_schedule(std::uint64_t call_count, const call_starter& start_call) const;
  bool is_last_measured_call(instant end_time) const;

  client_options options_;
  instant started_;
  instant measure_from_;
  instant measure_until_;
  /// The resident memory of client and server before the first call, plus the size of one request payload.
  /// Memory growth is reported relative to this value.
  double baseline_bytes_;
  enum class phase { warming_up, measuring, finished } phase_ = phase::warming_up;
  std::uint64_t pending_calls_ = 0;               // In flight, or scheduled for later.
  std::atomic<std::uint64_t> retired_calls_ = 0;  // Completed and not replaced. Also read by `scheduler_`.
  unsigned failures_ = 0;
  latency_histogram latencies_;
  usage_sample start_usage_;
  usage_sample end_usage_;
  std::jthread scheduler_;
};

}  // namespace bench
