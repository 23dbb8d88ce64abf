// A client: connects to the cluster through any node, makes one call and prints the response.
#include <cstdio>

#include <troupe/troupe.hpp>

#include "greeter.troupe.hpp"

int main(int argc, char** argv) {
  if (argc != 3) return std::fputs("usage: greet ADDRESS:PORT NAME\n", stderr), 2;
  try {
    auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
    const auto greeting = node.client<api::Greeter>().greet(argv[2]).wait();
    std::puts(greeting.c_str());
  } catch (const troupe::call_failed& failure) {
    return std::fprintf(stderr, "%s\n", failure.what()), 1;
  } catch (const troupe::start_error& error) {
    return std::fprintf(stderr, "greet: %s\n", error.what()), 1;
  }
}
