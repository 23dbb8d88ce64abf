#include "virtual_actors/storage/batch_queue.hpp"

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using update_queue = storage::batch_queue<storage::row_update, storage::save_result>;

}  // namespace

TEST_CASE("a batch drops expired requests and writes each row once") {
  update_queue queue;
  queue.push({{"s", "a"}}, {nullptr, time_point(1s)});
  for (const auto* key : {"a", "b", "a"}) queue.push({{"s", key}}, {nullptr, time_point(2s)});
  const auto first = queue.pop_batch(time_point(1s));
  CHECK(first.expired.size() == 1);
  CHECK(first.requests.size() == 2);
  CHECK(queue.pop_batch(time_point(1s)).requests.size() == 1);
  CHECK(queue.empty());
}

TEST_CASE("the queue of a store is bounded by its number of requests and by their size") {
  update_queue queue;
  while (!queue.is_full()) queue.push({}, {nullptr, time_point(1s)});
  CHECK(queue.pop_batch(time_point(1s)).expired.size() == update_queue::max_queued_requests);
  while (!queue.is_full()) queue.push({{.bytes = std::string(16u << 20, 'x')}}, {nullptr, never});
  CHECK(queue.size() == 16);
  CHECK(queue.pop_batch(time_point(1s)).requests.size() == 1);
  CHECK(!queue.is_full());
}
