// Parses the parameters that Troupe accepts at the end of a store location. See `storage::open`.
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::storage {

struct store_options {
  bool is_durable = true;  // false with `durability=relaxed`
  unsigned pool_size = 4;
  duration request_timeout = 5s;
  duration startup_timeout = 60s;
};

struct store_location {
  std::string address;  // the location without Troupe's parameters; it keeps all others
  store_options options;
};

/// Fails with `invalid_argument` if one of Troupe's parameters has an invalid value. The error quotes nothing
/// from `location`, which may contain a password.
result<store_location> parse_location(std::string_view location);

}  // namespace troupe::storage
