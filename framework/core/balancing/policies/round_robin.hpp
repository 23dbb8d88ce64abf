// Round robin: picks the candidates in turn, in the order of their indices. O(log replicas).
#pragma once

#include <array>
#include <string_view>

#include "balancing/built_in_policies.hpp"

namespace troupe::balancing {

class round_robin final : public policy {
 public:
  std::string_view name() const override { return "round_robin"; }
  bool uses_load_reports() const override { return false; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;
  std::unique_ptr<policy> clone_for_explain() const override { return std::make_unique<round_robin>(*this); }

 private:
  std::array<replica_index, 8> next_{};  // by `pick_args::version_group`; further groups share entries
};

}  // namespace troupe::balancing
