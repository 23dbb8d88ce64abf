// A JSON template for call parameters with random ranges, such as {"user": "user{1..1000}", "count": {1..5}}.
// For each call, every range is replaced by an independent, uniformly distributed integer.
//
// Parsing JSON costs about as much as a call, so the encoded parameters are cached.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include <capnp/dynamic.h>

#include <troupe/random.hpp>
#include <troupe/reflection/json.hpp>

namespace troupe::traffic {

class params_template {
 public:
  /// Parses the template `json` for the parameters of `method`, which must outlive the result. Fails with
  /// `invalid_argument` if a range is descending or a bound has more than 18 digits. Also fails if the JSON
  /// is not valid for `method` with all ranges at their lower bounds, or with all at their upper bounds.
  static result<params_template> parse(const reflection::method_view& method, std::string_view json,
                                       reflection::file_reader files = {});

  /// Returns parameters with a new random value for each range. The reader is valid until the next call to
  /// `draw`. Fails if the resulting JSON is not valid for the method.
  result<capnp::DynamicStruct::Reader> draw(random_source& random);

 private:
  struct range {
    std::string prefix;  // The template text between the previous range and this one.
    std::int64_t low = 0, high = 0;
    std::int64_t drawn = 0;
  };

  /// Substitutes each range's `drawn` value into the template and converts the JSON to Cap'n Proto. Uses the
  /// cached result if there is one.
  result<capnp::DynamicStruct::Reader> encode();

  const reflection::method_view* method_ = nullptr;
  reflection::file_reader files_;
  std::vector<range> ranges_;
  std::string suffix_;
  std::unordered_map<std::uint64_t, kj::Array<capnp::word>> cache_;  // Keyed by a hash of the drawn values.
  std::size_t cache_bytes_ = 0;
  kj::Array<capnp::word> uncached_;  // Holds the latest parameters once the cache is full.
};

}  // namespace troupe::traffic
