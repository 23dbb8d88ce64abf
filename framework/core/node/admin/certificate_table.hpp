// The validity periods of the certificates that a node currently uses, for `Admin.status`.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "net/security/validity_period.hpp"

namespace troupe {

/// Each certificate is identified by the option that names its file. Thread-safe.
class certificate_table {
 public:
  void set(const std::string& option, security::validity_period validity) {
    const std::lock_guard lock(mutex_);
    by_option_[option] = validity;
  }
  std::map<std::string, security::validity_period> list() const {
    const std::lock_guard lock(mutex_);
    return by_option_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, security::validity_period> by_option_;
};

}  // namespace troupe
