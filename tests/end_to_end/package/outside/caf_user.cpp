// A program that uses both CAF and troupe/caf.hpp, and links only the component troupe::caf.
#include <stdexcept>

#include <troupe/caf.hpp>
#include <troupe/troupe.hpp>

int main() {
  troupe::node node({.log = {.level = "warn"}});
  const auto actor = node.system().spawn([]() -> caf::behavior { return {[](int value) { return value; }}; });
  try {
    const troupe::actor_link link(actor);
  } catch (const std::logic_error&) {
    return 0;  // a link is valid only in a service
  }
  return 1;
}
