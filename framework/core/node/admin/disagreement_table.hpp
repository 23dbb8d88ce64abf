// The disagreements that a node has found between the replicas of a service, or between the sources of its
// configuration. Each is logged once, and `Admin.status` reports it to the dashboard for as long as it lasts.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>

#include <spdlog/logger.h>

#include "base/escape.hpp"

namespace troupe {

/// Thread-safe.
class disagreement_table {
 public:
  /// A service, and what differs: "access rules", "schemas" or "traffic policies".
  using subject = std::pair<std::string, std::string>;

  /// `description` states the consequence and the remedy. An empty one ends the disagreement.
  void set(const subject& key, const std::string& description, spdlog::logger& log) {
    const std::lock_guard lock(mutex_);
    if (description.empty()) {
      if (entries_.erase(key) > 0) log.info("the {} of {} agree again", key.second, key.first);
    } else if (const auto text = summarize_message(description); std::exchange(entries_[key], text) != text) {
      log.warn("the {} of {} differ: {}", key.second, key.first, text);
    }
  }
  std::map<subject, std::string> list() const {
    const std::lock_guard lock(mutex_);
    return entries_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<subject, std::string> entries_;
};

}  // namespace troupe
