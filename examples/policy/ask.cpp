// A client with a custom load-balancing policy. It makes 100 calls and prints how many each rack handled.
#include <cstdio>
#include <map>
#include <memory>
#include <string>

#include <troupe/troupe.hpp>

#include "policy.troupe.hpp"
#include "same_rack_policy.hpp"

namespace {

constexpr int call_count = 100;

void count_calls_by_rack(const troupe::client<policy::Desk>& desk) {
  std::map<std::string, int> calls_by_rack;
  for (int i = 0; i < call_count; ++i) {
    const auto node = desk.ask().wait();
    ++calls_by_rack[node.substr(0, node.find('-'))];
  }
  for (const auto& [rack, count] : calls_by_rack)
    std::printf("rack %s handled %d calls\n", rack.c_str(), count);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return std::fputs("usage: policy_ask ADDRESS:PORT RACK\n", stderr), 2;
  try {
    auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
    const auto make_policy = [rack = argv[2]] { return std::make_unique<own_rack>(rack); };
    if (const auto installed = node.set_policy<policy::Desk>(make_policy); !installed)
      throw troupe::start_error(installed.error());
    const auto desk = node.client<policy::Desk>();
    // The router only picks replicas that it is connected to. Call each node once, so that all replicas are
    // candidates from the first counted call.
    for (const auto& member : node.members())
      if (member.name != node.name()) (void)desk.ask().to_node(member.id.node).result().wait();
    count_calls_by_rack(desk);
  } catch (const troupe::call_failed& failure) {
    return std::fprintf(stderr, "%s\n", failure.what()), 1;
  } catch (const troupe::start_error& error) {
    return std::fprintf(stderr, "policy_ask: %s\n", error.what()), 1;
  }
}
