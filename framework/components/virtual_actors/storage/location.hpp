// Parses the parameters that Troupe accepts at the end of a store location. See `storage::open`.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::storage {

struct store_options {
  bool is_durable = true;  // false with `durability=relaxed`
  unsigned pool_size = 4;
  duration request_timeout = 5s;
  /// False for a backup file, which must be readable on a read-only file system. Not a parameter of a
  /// location.
  bool uses_write_ahead_log = true;
};

struct store_location {
  std::string address;  // the location without Troupe's parameters; it keeps all others
  store_options options;
  /// Counts the connections to this location that have stopped responding. Copies of this object share it.
  std::shared_ptr<std::atomic<unsigned>> dead_connections = std::make_shared<std::atomic<unsigned>>();
};

/// Fails with `invalid_argument` if one of Troupe's parameters has an invalid value. The error quotes nothing
/// from `location`, which may contain a password.
result<store_location> parse_location(std::string_view location);

}  // namespace troupe::storage
