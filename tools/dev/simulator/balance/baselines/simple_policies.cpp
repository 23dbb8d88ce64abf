#include "simple_policies.hpp"

#include "policy_helpers.hpp"

namespace troupe::simulator {

namespace {

class random_choice final : public counting_policy {
 public:
  using counting_policy::counting_policy;

 private:
  server_index pick(const pick_request& request, time_point) override {
    return pick_random(request.candidates, random_);
  }
};

// Each router starts at a random position, like a client that shuffles its address list.
class round_robin final : public counting_policy {
 public:
  round_robin(const policy_context& context, std::uint64_t seed)
      : counting_policy(context, seed), next_(random_() >> 32) {}

 private:
  server_index pick(const pick_request& request, time_point) override {
    return request.candidates[next_++ % request.candidates.size()];
  }

  std::uint64_t next_;
};

class least_loaded final : public counting_policy {
 public:
  using counting_policy::counting_policy;

 private:
  server_index pick(const pick_request& request, time_point) override {
    return pick_min(request.candidates, random_,
                    [&](server_index server) { return double(in_flight(server)); });
  }
};

class p2c_least final : public counting_policy {
 public:
  using counting_policy::counting_policy;

 private:
  server_index pick(const pick_request& request, time_point) override {
    const auto [first, second] = pick_two(request.candidates, random_);
    return in_flight(first) <= in_flight(second) ? first : second;
  }
};

}  // namespace

std::unique_ptr<policy> make_random(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<random_choice>(context, seed);
}
std::unique_ptr<policy> make_round_robin(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<round_robin>(context, seed);
}
std::unique_ptr<policy> make_least_loaded(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<least_loaded>(context, seed);
}
std::unique_ptr<policy> make_p2c_least(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<p2c_least>(context, seed);
}

}  // namespace troupe::simulator
