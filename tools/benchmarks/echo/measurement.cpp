#include "measurement.hpp"

#include <bit>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include <sys/resource.h>
#include <unistd.h>

#include "../process_cpu.hpp"
#include "../process_memory.hpp"

namespace bench {

namespace {

double to_seconds(const timeval& value) {
  return static_cast<double>(value.tv_sec) + static_cast<double>(value.tv_usec) / 1e6;
}

[[noreturn]] void exit_with_usage(const char* program, const char* message) {
  std::fprintf(stderr,
               "%s: %s\nusage: %s ADDRESS:PORT [--concurrency N] [--warm-up S] [--seconds S] [--server PID] "
               "[--client-mode then|event_loop|pool]\n",
               program, message, program);
  std::exit(2);
}

}  // namespace

client_options parse_client_options(int argc, char** argv) {
  client_options options;
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    if (!argument.starts_with("--")) {
      options.address = argument;
      continue;
    }
    if (++i == argc) exit_with_usage(argv[0], ("missing value for " + argument).c_str());
    if (argument == "--concurrency")
      options.concurrency = static_cast<unsigned>(std::atoi(argv[i]));
    else if (argument == "--bytes")
      options.bytes = static_cast<std::size_t>(std::atoll(argv[i]));
    else if (argument == "--mode")
      options.mode = argv[i];
    else if (argument == "--background-bytes")
      options.background_bytes = static_cast<std::size_t>(std::atoll(argv[i]));
    else if (argument == "--background-stream-bytes")
      options.background_stream_bytes = static_cast<std::size_t>(std::atoll(argv[i]));
    else if (argument == "--warm-up")
      options.warm_up = std::atof(argv[i]);
    else if (argument == "--seconds")
      options.seconds = std::atof(argv[i]);
    else if (argument == "--server")
      options.server_pid = std::atoi(argv[i]);
    else if (argument == "--client-mode")
      options.client_mode = argv[i];
    else if (argument == "--certificate")
      options.certificate = argv[i];
    else
      exit_with_usage(argv[0], ("unknown option " + argument).c_str());
  }
  if (options.address.empty()) exit_with_usage(argv[0], "missing server address");
  if (options.concurrency < 1 || options.concurrency > 100'000)
    exit_with_usage(argv[0], "--concurrency must be between 1 and 100000");
  if (options.seconds <= 0 || options.warm_up < 0)
    exit_with_usage(argv[0], "--seconds must be positive, and --warm-up must not be negative");
  return options;
}

void latency_histogram::add(std::chrono::nanoseconds latency) {
  const auto value = static_cast<std::uint64_t>(latency.count()) | (1u << sub_bucket_bits);
  const auto shift = static_cast<unsigned>(std::bit_width(value)) - 1 - sub_bucket_bits;
  ++buckets_[(shift << sub_bucket_bits) + ((value >> shift) & ((1u << sub_bucket_bits) - 1))];
  ++count_;
}

double latency_histogram::quantile_us(double quantile) const {
  const auto rank = static_cast<std::uint64_t>(quantile * static_cast<double>(count_));
  std::uint64_t cumulative = 0;
  for (std::size_t i = 0; i < buckets_.size(); ++i) {
    cumulative += buckets_[i];
    if (cumulative <= rank) continue;
    const auto mantissa = (i & ((1u << sub_bucket_bits) - 1)) + (1u << sub_bucket_bits);
    return static_cast<double>(mantissa << (i >> sub_bucket_bits)) / 1e3;
  }
  return 0;
}

measurement::measurement(const client_options& options)
    : options_(options),
      measure_from_(now() + std::chrono::nanoseconds(static_cast<std::int64_t>(options.warm_up * 1e9))),
      measure_until_(measure_from_ +
                     std::chrono::nanoseconds(static_cast<std::int64_t>(options.seconds * 1e9))),
      baseline_bytes_(process_memory(getpid()).resident + process_memory(options.server_pid).resident +
                      static_cast<double>(options.request_bytes())) {}

instant measurement::start_first_call() {
  ++in_flight_;
  return now();
}

std::optional<instant> measurement::complete_call(instant start_time) {
  const auto end_time = now();
  if (phase_ == phase::measuring) {
    latencies_.add(end_time - start_time);
    if (end_time >= measure_until_) {
      end_usage_ = sample_usage();
      phase_ = phase::finished;
    }
  } else if (phase_ == phase::warming_up && end_time >= measure_from_) {
    start_usage_ = sample_usage();
    phase_ = phase::measuring;
  }
  if (phase_ != phase::finished) return end_time;
  --in_flight_;
  return {};
}

void measurement::record_failure(const std::string& reason) {
  if (failures_++ == 0) std::fprintf(stderr, "call failed: %s\n", reason.c_str());
}

measurement::usage_sample measurement::sample_usage() const {
  rusage client_usage{};
  getrusage(RUSAGE_SELF, &client_usage);
  return {now(), to_seconds(client_usage.ru_utime) + to_seconds(client_usage.ru_stime),
          options_.server_pid ? process_cpu_seconds(options_.server_pid) : 0};
}

int measurement::report() const {
  const auto calls = static_cast<double>(latencies_.count());
  const auto elapsed = std::chrono::duration<double>(end_usage_.time - start_usage_.time).count();
  std::printf(
      "{\"window\": %u, \"calls\": %.0f, \"failed\": %u, \"calls_per_s\": %.0f, \"p50_us\": %.1f, "
      "\"p99_us\": %.1f, \"p999_us\": %.1f, \"client_cpu_us_per_call\": %.3f, \"server_cpu_us_per_call\": "
      "%.3f, \"grown_mib\": %.1f}\n",
      options_.concurrency, calls, failures_, calls / elapsed, latencies_.quantile_us(.5),
      latencies_.quantile_us(.99), latencies_.quantile_us(.999),
      (end_usage_.client_cpu - start_usage_.client_cpu) / calls * 1e6,
      (end_usage_.server_cpu - start_usage_.server_cpu) / calls * 1e6,
      (process_memory(getpid()).peak + process_memory(options_.server_pid).peak - baseline_bytes_) /
          (1 << 20));
  return failures_ == 0 ? 0 : 1;
}

}  // namespace bench
