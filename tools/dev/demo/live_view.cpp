#include "live_view.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>

#include "output.hpp"
#include "runtime/clock.hpp"

namespace troupe::demo {

namespace {

constexpr duration print_interval = std::chrono::seconds(1);
constexpr auto stop_poll_interval = std::chrono::milliseconds(50);

}  // namespace

live_view::live_view(const fixture& env)
    : env_(env),
      started_(runtime::now()),
      last_printed_(started_),
      last_counts_(env.request_counts()),
      thread_([this] { run(); }) {}

live_view::~live_view() {
  stopping_ = true;
  thread_.join();
}

void live_view::run() {
  while (!stopping_) {
    std::this_thread::sleep_for(stop_poll_interval);
    if (runtime::now() - last_printed_ < print_interval) continue;
    print_wrapped(next_status_line());
  }
}

std::string live_view::next_status_line() {
  const auto now = runtime::now();
  const auto summary = env_.queries().summarize(last_printed_, now);
  std::array<char, 160> buffer{};
  std::snprintf(buffer.data(), buffer.size(), "%2.0f s %4.0f calls/s  p50 %-7s p99 %-7s failed %llu |",
                to_seconds(now - started_),
                static_cast<double>(summary.calls) / to_seconds(now - last_printed_),
                format_duration(summary.p50).c_str(), format_duration(summary.p99).c_str(),
                static_cast<unsigned long long>(env_.queries().totals().errors));
  std::string text = buffer.data();
  const auto counts = env_.request_counts();
  std::map<std::string, double> by_group;
  std::map<std::string, double> by_node;
  for (const auto& [node, count] : counts) {
    const auto previous = last_counts_.find(node);
    // A counter that has decreased belongs to a restarted process, so count from zero.
    const auto base = previous == last_counts_.end() || previous->second > count ? 0 : previous->second;
    by_node[node] = static_cast<double>(count - base);
    by_group[node.substr(0, node.find('-'))] += by_node[node];
  }
  // Such as " shard0 -/50/50", where the first replica does not respond.
  for (const auto& [node, count] : counts) replicas_.insert(node);
  std::string previous_group;
  for (const auto& node : replicas_) {
    const auto group = node.substr(0, node.find('-'));
    text += group == previous_group ? "/" : " " + group + " ";
    text += by_node.contains(node)
                ? std::to_string(std::lround(100 * by_node[node] / std::max(by_group[group], 1.)))
                : "-";
    previous_group = group;
  }
  last_counts_ = counts;
  last_printed_ = now;
  return text;
}

}  // namespace troupe::demo
