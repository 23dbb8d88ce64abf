// Tests `inbox`, an actor's queue of incoming items: batched wakeups, ordering and closing.
#include "runtime/inbox.hpp"

#include <memory>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe::runtime;

TEST_CASE("an inbox wakes its actor once per batch and rejects items after it is closed") {
  inbox<int> box;
  int first = 1;
  REQUIRE(box.put(first));
  int wakeups = 0;
  box.open([&] { ++wakeups; });
  CHECK(wakeups == 1);  // for the item that arrived before `open()`
  int second = 2;
  REQUIRE(box.put(second));
  CHECK(wakeups == 1);
  std::vector<int> taken;
  box.take(taken);
  CHECK(taken == std::vector{1, 2});
  int third = 3;
  REQUIRE(box.put(third));
  CHECK(wakeups == 2);
  CHECK(box.close() == std::vector{3});
  int fourth = 4;
  CHECK_FALSE(box.put(fourth));
  CHECK(fourth == 4);
  CHECK(wakeups == 2);
}

TEST_CASE("posted items are taken in order and are dropped after the inbox is closed") {
  inbox<std::shared_ptr<int>> box;
  const auto first = std::make_shared<int>(1), second = std::make_shared<int>(2);
  box.post(first);
  box.post(second);
  std::vector<std::shared_ptr<int>> taken;
  box.take(taken);
  CHECK(taken == std::vector{first, second});
  (void)box.close();
  box.post(std::move(taken.front()));
  CHECK(first.use_count() == 1);
}
