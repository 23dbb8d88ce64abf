// The greeter answers although one of its replicas is gone.
#include <cstdio>

#include "greeter_service.hpp"

int main() {
  troupe::node first({.name = "first"});
  first.host<greeter_service>();
  auto second = troupe::node::join(to_string(first.address()), {.name = "second"});
  second.host<greeter_service>();
  first.stop();

  const auto reply = second.client<api::Greeter>().greet("ann").wait();
  if (!reply) return std::puts(reply.error().explain().c_str()), 1;
  std::puts(reply->getGreeting().cStr());
  return reply->getGreeting() == "Hello, ann!" ? 0 : 1;
}
