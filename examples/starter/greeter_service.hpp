// The service implementation. A service is an actor: only one of its handlers runs at a time, so its members
// need no locks.
#pragma once

#include <string>

#include <troupe/troupe.hpp>

#include "greeter.troupe.hpp"

class greeter_service final : public api::GreeterService {
 public:
  troupe::task<> greet(troupe::context&, GreetParams::Reader params, GreetResults::Builder results) override {
    results.setGreeting("Hello, " + std::string(params.getName().cStr()) + "!");
    co_return;
  }
};
