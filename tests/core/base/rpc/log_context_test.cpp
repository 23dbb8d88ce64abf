// Tests `log_context`, which encodes a log line's node, call ID and trace ID in the name of its logger.
#include "base/rpc/log_context.hpp"

#include <doctest/doctest.h>

using namespace troupe::rpc;

TEST_CASE("the node and call ID and trace survive a round trip through a logger name") {
  const trace_context trace{.high = 1, .low = 2, .span = 3, .flags = 1};
  for (const auto& original :
       {log_context{"cart-1"}, log_context{"cart-1", "0f3c-1"}, log_context{"cart-1", "0f3c-1", trace}}) {
    const auto text = original.logger_name();
    const auto parsed = log_context::parse(text);
    CHECK(parsed.node == original.node);
    CHECK(parsed.call == original.call);
    CHECK(parsed.trace == original.trace);
  }
  CHECK(log_context{"cart-1", "0f3c-1", trace}.display_name() == "cart-1 0f3c-1");
  CHECK(log_context::parse("").node.empty());
}
