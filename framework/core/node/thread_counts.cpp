#include "node/thread_counts.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <string>

#include "actors/actor_runtime.hpp"
#include "base/os/resource_limits.hpp"

namespace troupe {

namespace {

// With one thread, a single long handler would delay all other services of the node.
constexpr std::size_t min_automatic_pool_threads = 2;
// A simulation must give the same result on every machine.
constexpr std::size_t simulated_cores = 2;

result<std::size_t> event_loops_from_environment() {
  const char* const value = std::getenv("TROUPE_EVENT_LOOPS");  // NOLINT(concurrency-mt-unsafe)
  const std::string text = value != nullptr && *value != '\0' ? value : "1";
  std::size_t count = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (failure == std::errc() && *end == '\0' && count <= runtime::max_event_loops) return count;
  return error{code::invalid_argument, "the environment variable TROUPE_EVENT_LOOPS is '" + text +
                                           "': it must be an integer, 0 to " +
                                           std::to_string(runtime::max_event_loops)};
}

}  // namespace

result<void> resolve_thread_counts(node_options& options) {
  const auto loops = options.event_loops ? *options.event_loops : event_loops_from_environment();
  if (!loops) return loops.error();
  const auto cores = runtime::current_simulation() != nullptr ? simulated_cores : os::usable_cores();
  options.event_loops = *loops != 0 ? *loops : std::min(cores, runtime::max_event_loops);
  if (options.pool_threads == 0) options.pool_threads = std::max(cores, min_automatic_pool_threads);
  return {};
}

}  // namespace troupe
