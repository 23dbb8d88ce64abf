// Parameters as JSON with ranges in it: {"user": "user{1..1000}", "count": {1..5}}. Each call has a number of
// each range in its place, drawn uniformly and on its own.
//
// Reading JSON costs about as much as a call, so what was made is kept for when it is drawn again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include <capnp/dynamic.h>

#include <troupe/base/random.hpp>
#include <troupe/reflection/json.hpp>

namespace troupe::traffic {

class params_template {
 public:
  /// `of` must outlive it. Errors: invalid_argument for a range that goes down or has more than 18 digits,
  /// and those of reflection::fill_params with the ranges at either end.
  static result<params_template> parse(const reflection::method_view& of, std::string_view json,
                                       reflection::file_reader files = {});

  /// They live until the next draw. Errors: those of reflection::fill_params.
  result<capnp::DynamicStruct::Reader> draw(random_source& random);

 private:
  struct range {
    std::string before;  // the text since the last one
    std::int64_t low = 0, high = 0;
    std::int64_t drawn = 0;
  };

  result<capnp::DynamicStruct::Reader> filled();

  const reflection::method_view* method_ = nullptr;
  reflection::file_reader files_;
  std::vector<range> ranges_;
  std::string rest_;
  std::unordered_map<std::uint64_t, kj::Array<capnp::word>> kept_;  // by a hash of what was drawn
  std::size_t kept_bytes_ = 0;
  kj::Array<capnp::word> last_;  // once no more is kept
};

}  // namespace troupe::traffic
