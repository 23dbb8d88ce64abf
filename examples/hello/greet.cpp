// A client: connects to the cluster through any node, makes one call and prints the response.
#include <cstdio>

#include <troupe/troupe.hpp>

#include "hello.troupe.hpp"

int main(int argc, char** argv) {
  if (argc != 3) return std::fputs("usage: hello_greet ADDRESS:PORT NAME\n", stderr), 2;
  try {
    auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
    const auto reply = node.client<hello::Greeter>().greet(argv[2]).wait();
    std::printf("%s (from %s)\n", reply.greeting.c_str(), reply.from.c_str());
  } catch (const troupe::call_failed& failure) {
    return std::fprintf(stderr, "%s\n", failure.what()), 1;
  } catch (const troupe::start_error& error) {
    return std::fprintf(stderr, "hello_greet: %s\n", error.what()), 1;
  }
}
