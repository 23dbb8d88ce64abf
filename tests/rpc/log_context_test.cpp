// Whom a line of a log is from, in the name of its logger.
#include "rpc/log_context.hpp"

#include <doctest/doctest.h>

using namespace troupe::rpc;

TEST_CASE("a logger's name says the node, and where a handler writes its call and that one's trace") {
  const trace_context trace{.high = 1, .low = 2, .span = 3, .flags = 1};
  for (const auto& each :
       {log_context{"cart-1"}, log_context{"cart-1", "0f3c-1"}, log_context{"cart-1", "0f3c-1", trace}}) {
    const auto text = each.text();
    const auto read = log_context::parse(text);
    CHECK(read.node == each.node);
    CHECK(read.call == each.call);
    CHECK(read.trace == each.trace);
  }
  CHECK(log_context{"cart-1", "0f3c-1", trace}.shown() == "cart-1 0f3c-1");
  CHECK(log_context::parse("").node.empty());
}
