// A process with a published actor, for failover_test.cpp. It prints the amount of each withdrawal.
#include <chrono>
#include <cstdio>
#include <string>
#include <thread>

#include "ledger_types.hpp"

namespace {

caf::behavior ledger(const std::string& name) {
  const auto work = [] { std::this_thread::sleep_for(std::chrono::milliseconds(1)); };
  return {[=](bank::ledger_balance_atom, const std::string&) {
            work();
            return caf::make_message(std::int64_t{0}, name);
          },
          [=](bank::ledger_withdraw_atom, const std::string&, std::int64_t cents) {
            std::printf("%s\n", std::to_string(cents).c_str());
            std::fflush(stdout);
            work();
          }};
}

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, {.log = {.level = "error"}}, [](troupe::node& node) {
    troupe::publish<bank::Ledger>(node, node.system().spawn(ledger, node.name()));
  });
}
