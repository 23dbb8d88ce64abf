// A client-streaming example: reads lot sizes from stdin, streams them to the ticker and prints their total
// value.
#include <cstdio>
#include <iostream>

#include <troupe/troupe.hpp>

#include "feed.troupe.hpp"

int main(int argc, char** argv) {
  if (argc != 3) return std::fputs("usage: feed_appraise ADDRESS:PORT SYMBOL < SIZES\n", stderr), 2;
  try {
    auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
    auto lots = node.client<feed::Ticker>().appraise(argv[2]).wait();
    for (std::uint32_t size = 0; std::cin >> size;) lots.send({.size = size}).wait();
    const auto total = lots.finish().wait();
    std::printf("%u lots: %.2f\n", total.lots, total.value);
  } catch (const troupe::call_failed& failure) {
    return std::fprintf(stderr, "%s\n", failure.what()), 1;
  } catch (const troupe::start_error& error) {
    return std::fprintf(stderr, "feed_appraise: %s\n", error.what()), 1;
  }
}
