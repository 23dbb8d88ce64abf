// Random policy: picks a candidate uniformly at random. O(1).
#pragma once

#include <string_view>

#include <troupe/balancing/policy.hpp>

namespace troupe::balancing {

class uniform_random final : public policy {
 public:
  std::string_view name() const override { return "random"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;
};

}  // namespace troupe::balancing
