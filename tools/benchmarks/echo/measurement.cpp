#include "measurement.hpp"

#include <algorithm>
#include <bit>
#include <cstdio>
#include <cstdlib>

#include <sys/prctl.h>
#include <unistd.h>

#include "../process_cpu.hpp"
#include "../process_memory.hpp"

namespace bench {

namespace {

constexpr std::chrono::milliseconds max_backlog{250};

std::chrono::nanoseconds from_seconds(double seconds) {
  return std::chrono::nanoseconds(static_cast<std::int64_t>(seconds * 1e9));
}

memory_usage total_memory(const std::vector<pid_t>& processes) {
  memory_usage total;
  for (const auto process : processes) {
    const auto usage = process_memory(process);
    total.resident += usage.resident;
    total.peak += usage.peak;
  }
  return total;
}

[[noreturn]] void exit_with_usage(const char* program, const char* message) {
  std::fprintf(stderr,
               "%s: %s\nusage: %s ADDRESS:PORT... [--OPTION VALUE]...; measurement.hpp lists the options\n",
               program, message, program);
  std::exit(2);
}

}  // namespace

client_options parse_client_options(int argc, char** argv) {
  client_options options;
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    if (!argument.starts_with("--")) {
      options.addresses.push_back(argument);
      continue;
    }
    if (++i == argc) exit_with_usage(argv[0], ("missing value for " + argument).c_str());
    if (argument == "--concurrency")
      options.concurrency = static_cast<unsigned>(std::atoi(argv[i]));
    else if (argument == "--connections")
      options.connections = static_cast<unsigned>(std::atoi(argv[i]));
    else if (argument == "--rate")
      options.rate = std::atof(argv[i]);
    else if (argument == "--calls")
      options.calls = static_cast<std::uint64_t>(std::atoll(argv[i]));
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
    else if (argument == "--server-pid")
      options.server_pids.push_back(std::atoi(argv[i]));
    else if (argument == "--client-mode")
      options.client_mode = argv[i];
    else if (argument == "--certificate")
      options.certificate = argv[i];
    else
      exit_with_usage(argv[0], ("unknown option " + argument).c_str());
  }
  if (options.addresses.empty()) exit_with_usage(argv[0], "missing server address");
  if (options.concurrency < 1 || options.concurrency > 100'000)
    exit_with_usage(argv[0], "--concurrency must be between 1 and 100000");
  if (options.connections < 1 || options.bytes < 1)
    exit_with_usage(argv[0], "--connections and --bytes must be positive");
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
      baseline_bytes_(process_memory(getpid()).resident + total_memory(options.server_pids).resident +
                      static_cast<double>(options.request_bytes())) {}

void measurement::start_clock() {
  started_ = now();
  measure_from_ = started_ + from_seconds(options_.warm_up);
}

void measurement::start(const call_starter& start_call) {
  if (options_.is_open_loop()) {
    start_clock();
    pending_calls_ = std::max<std::uint64_t>(
        1, static_cast<std::uint64_t>(options_.rate * (options_.warm_up + options_.seconds)));
    scheduler_ = std::jthread(
        [this, call_count = pending_calls_, start_call] { follow_schedule(call_count, start_call); });
    return;
  }
  for (unsigned connection = 0; connection < options_.connections; ++connection)
    for (unsigned i = 0; i < options_.concurrency; ++i) start_call(connection, start_first_call());
}

instant measurement::start_first_call() {
  if (pending_calls_++ == 0) start_clock();
  return now();
}

instant measurement::scheduled_time(std::uint64_t number) const {
  return started_ + from_seconds(static_cast<double>(number) / options_.rate);
}

void measurement::follow_schedule(std::uint64_t call_count, const call_starter& start_call) const {
  prctl(PR_SET_TIMERSLACK, 1);  // By default, Linux prolongs each sleep by up to 50 us.
  for (std::uint64_t number = 0; number < call_count; ++number) {
    std::this_thread::sleep_until(scheduled_time(number));
    if (now() - scheduled_time(retired_calls_) > max_backlog) {
      std::puts(R"({"overloaded": true})");
      std::fflush(stdout);
      std::_Exit(0);
    }
    start_call(0, scheduled_time(number));
  }
}

bool measurement::is_last_measured_call(instant end_time) const {
  if (options_.is_open_loop()) return pending_calls_ == 1;
  return options_.calls > 0 ? latencies_.count() == options_.calls : end_time >= measure_until_;
}

std::optional<instant> measurement::complete_call(instant start_time) {
  const auto end_time = now();
  if (phase_ == phase::measuring) {
    latencies_.add(end_time - start_time);
    if (is_last_measured_call(end_time)) {
      end_usage_ = sample_usage();
      phase_ = phase::finished;
    }
  } else if (phase_ == phase::warming_up && start_time >= measure_from_) {
    start_usage_ = sample_usage();
    measure_until_ = start_usage_.time + from_seconds(options_.seconds);
    phase_ = phase::measuring;
  }
  if (phase_ != phase::finished && !options_.is_open_loop()) return end_time;
  ++retired_calls_;
  --pending_calls_;
  return {};
}

void measurement::record_failure(const std::string& reason) {
  if (failures_++ == 0) std::fprintf(stderr, "call failed: %s\n", reason.c_str());
}

measurement::usage_sample measurement::sample_usage() const {
  usage_sample sample{now(), process_cpu_seconds(getpid()), 0};
  for (const auto server : options_.server_pids) sample.server_cpu += process_cpu_seconds(server);
  return sample;
}

int measurement::report() const {
  const auto calls = static_cast<double>(latencies_.count());
  const auto elapsed = std::chrono::duration<double>(end_usage_.time - start_usage_.time).count();
  const auto server_peak = total_memory(options_.server_pids).peak;
  std::printf(
      "{\"calls\": %.0f, \"failed\": %u, \"calls_per_s\": %.0f, \"p50_us\": %.1f, "
      "\"p99_us\": %.1f, \"p999_us\": %.1f, \"client_cpu_us_per_call\": %.3f, \"server_cpu_us_per_call\": "
      "%.3f, \"server_mib\": %.1f, \"grown_mib\": %.1f}\n",
      calls, failures_, calls / elapsed, latencies_.quantile_us(.5), latencies_.quantile_us(.99),
      latencies_.quantile_us(.999), (end_usage_.client_cpu - start_usage_.client_cpu) / calls * 1e6,
      (end_usage_.server_cpu - start_usage_.server_cpu) / calls * 1e6, server_peak / (1 << 20),
      (process_memory(getpid()).peak + server_peak - baseline_bytes_) / (1 << 20));
  return failures_ == 0 ? 0 : 1;
}

}  // namespace bench
