// Sends one workload to all services at the same time, and measures each. The load program runs this in real
// time, and the test in virtual time.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <troupe/troupe.hpp>

#include "inference.troupe.hpp"
#include "worker.hpp"
#include "workload.hpp"

namespace inference {

inline constexpr auto warm_up_time = 3s;
inline constexpr auto measured_time = 14s;

/// The results of one service. The times are those of the successful requests.
struct measurements {
  std::vector<troupe::duration> first_token_times, total_times;
  std::size_t cache_hits = 0, failures = 0;
};

/// Returns the percentile of `times`, or 0 if there are none. `percent` must be below 100.
inline troupe::duration percentile(std::vector<troupe::duration> times, std::size_t percent) {
  std::ranges::sort(times);
  return times.empty() ? 0s : times[times.size() * percent / 100];
}

/// Sends a request that was due at `arrival`, and reads its completion. Then updates `results` and decrements
/// `in_flight`, on the node's event loop.
inline void send(const troupe::client<Model>& model, const request& prompt, troupe::time_point arrival,
                 measurements& results, std::atomic<std::size_t>& in_flight) {
  ++in_flight;
  model.generate(prompt.prefix, prompt.question, prompt.max_tokens).then([&, arrival](auto reply) {
    const auto first_token_time = troupe::steady_now() - arrival;
    const bool is_cache_hit = reply.succeeded() && reply.value();
    const auto on_end = [&, arrival, first_token_time, is_cache_hit](const troupe::call_error* failure) {
      if (failure != nullptr) {
        ++results.failures;
      } else {
        results.first_token_times.push_back(first_token_time);
        results.total_times.push_back(troupe::steady_now() - arrival);
        if (is_cache_hit) ++results.cache_hits;
      }
      --in_flight;
    };
    std::move(reply).for_each([](const std::string&) {}, on_end);
  });
}

/// Returns the results by service name, without those of the warm-up. `wait` must block for the given time.
inline std::map<std::string, measurements> compare(const troupe::node& node, workload requests,
                                                   const std::function<void(troupe::duration)>& wait) {
  std::map<std::string, measurements> results;
  measurements discarded;
  std::atomic<std::size_t> in_flight = 0;
  const auto start = troupe::steady_now();
  for (auto next = requests.next(); next.arrival < warm_up_time + measured_time; next = requests.next()) {
    const auto arrival = start + next.arrival;
    wait(std::max<troupe::duration>(arrival - troupe::steady_now(), 0s));
    for (const auto* name : service_names)
      send(node.client<Model>(name), next, arrival, next.arrival < warm_up_time ? discarded : results[name],
           in_flight);
  }
  while (in_flight > 0) wait(10ms);
  return results;
}

}  // namespace inference
