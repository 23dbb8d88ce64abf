// Tests for budgets and their permits.
#include "runtime/budget.hpp"

#include <memory>
#include <utility>

#include <doctest/doctest.h>

namespace troupe::runtime::budget_test {

TEST_CASE("a permit counts against its budget and the parent until it is destroyed") {
  const auto parent = std::make_shared<budget>(15);
  const auto first = std::make_shared<budget>(10, parent), second = std::make_shared<budget>(10, parent);
  {
    permit large(first), small(second);
    CHECK_FALSE(large.try_resize(11));
    CHECK(large.try_resize(10));
    CHECK_FALSE(small.try_resize(6));
    CHECK(small.try_resize(5));
    CHECK(parent->used() == 15);
  }
  CHECK(parent->used() == 0);
  CHECK(first->has_room(10));
}

TEST_CASE("a permit may be forced above the limit, and can then only shrink") {
  const auto limited = std::make_shared<budget>(10);
  permit forced(limited, 20);
  CHECK_FALSE(limited->has_room(0));
  CHECK_FALSE(forced.try_resize(21));
  CHECK(forced.try_resize(19));
  CHECK(permit().try_resize(1000));
}

TEST_CASE("moving or splitting a permit counts its amount once") {
  const auto limited = std::make_shared<budget>(10);
  permit original(limited, 3), replaced(limited, 4);
  replaced = original.split();
  CHECK((original.size() == 0 && replaced.size() == 3 && limited->used() == 3));
  original.resize(2);
  const auto moved = std::move(original);
  CHECK(limited->used() == 5);
}

TEST_CASE("a share is a percentage of what the other users of the parent leave") {
  const auto parent = std::make_shared<budget>(100);
  const auto first = std::make_shared<budget>(parent, 50), second = std::make_shared<budget>(parent, 50);
  permit greedy(first, 50);
  CHECK_FALSE(greedy.try_resize(51));
  CHECK(second->limit() == 25);
  greedy.resize(200);
  CHECK(second->limit() == 0);
  greedy.resize(0);
  CHECK(second->limit() == 50);
}

}  // namespace troupe::runtime::budget_test

TEST_CASE("a parent sees only the whole batches of its child") {
  const auto parent = std::make_shared<troupe::runtime::budget>(100);
  const auto child = std::make_shared<troupe::runtime::budget>(parent, 50u, 8);
  troupe::runtime::permit first(child, 7);
  CHECK(parent->used() == 0);
  troupe::runtime::permit second(child, 10);
  CHECK((parent->used() == 16 && child->used() == 17 && child->limit() == 50));
  first = {};
  CHECK(parent->used() == 8);
  second = {};
  CHECK(parent->used() == 0);
}
