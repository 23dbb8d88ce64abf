#include <algorithm>
#include <array>
#include <cstdio>

#include <troupe/call_error.hpp>

namespace troupe {

namespace {

std::string pad_right(std::string text, std::size_t width) {
  text.resize(std::max(width, text.size()), ' ');
  return text;
}

// Formats a replica's load-balancing score. A negative score marks a trial call, which the router sent
// regardless of the score in order to measure the replica.
std::string format_score(double score) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "score %.2f", score);
  return score < 0 ? "on trial  " : text.data();
}

}  // namespace

std::string call_error::explain() const {
  std::string report = target.empty() ? "" : target + " ";
  report += to_string(code);
  if (!attempts.empty())
    report += " after " + std::to_string(attempts.size()) + (attempts.size() == 1 ? " attempt" : " attempts");
  if (timeout > duration::zero())
    report +=
        (attempts.empty() ? " after " : ", ") + format_duration(elapsed) + " of " + format_duration(timeout);
  if (!message.empty()) report += ": " + message;
  std::size_t node_width = 0;
  std::size_t address_width = 0;
  for (const auto& attempt : attempts) {
    node_width = std::max(node_width, attempt.node.size());
    address_width = std::max(address_width, attempt.address.size());
  }
  for (std::size_t i = 0; i < attempts.size(); ++i) {
    const auto& attempt = attempts[i];
    std::array<char, 32> elapsed_text{};
    std::snprintf(elapsed_text.data(), elapsed_text.size(), "%8s", format_duration(attempt.elapsed).c_str());
    report += "\n  " + std::to_string(i + 1) + "  " + pad_right(attempt.node, node_width) + "  " +
              pad_right(attempt.address, address_width) + "  " + format_score(attempt.score) + "  " +
              elapsed_text.data() + "  " + attempt.outcome;
  }
  if (!call_id.empty()) report += "\n  call: " + call_id;
  if (!hint.empty()) report += "\n  hint: " + hint;
  return report;
}

}  // namespace troupe
