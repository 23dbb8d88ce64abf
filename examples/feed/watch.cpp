// A server-streaming example: prints each tick as it arrives.
#include <cstdio>

#include <troupe/troupe.hpp>

#include "feed.troupe.hpp"

int main(int argc, char** argv) {
  if (argc != 3) return std::fputs("usage: feed_watch ADDRESS:PORT SYMBOL\n", stderr), 2;
  try {
    auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
    auto ticks = node.client<feed::Ticker>().watch(argv[2], 0).wait();
    while (const auto tick = ticks.next().wait()) {
      std::printf("%llu  %.2f  (from %s)\n", static_cast<unsigned long long>(tick->number), tick->price,
                  tick->from.c_str());
      std::fflush(stdout);
    }
  } catch (const troupe::call_failed& failure) {
    return std::fprintf(stderr, "%s\n", failure.what()), 1;
  } catch (const troupe::start_error& error) {
    return std::fprintf(stderr, "feed_watch: %s\n", error.what()), 1;
  }
}
