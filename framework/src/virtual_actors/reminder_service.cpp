#include "virtual_actors/reminder_service.hpp"

#include <utility>
#include <vector>

namespace troupe::virtual_actors {

namespace {

constexpr duration scan_interval = 1s;

}  // namespace

reminder_service::reminder_service(const runtime_context& runtime, shard_ownership& ownership,
                                   std::function<void(const storage::row&)> on_due,
                                   std::function<bool()> has_capacity)
    : runtime_(runtime),
      ownership_(ownership),
      on_due_(std::move(on_due)),
      has_capacity_(std::move(has_capacity)) {}

void reminder_service::tick(time_point now) {
  if (!runtime_.actors.state || now < next_scan_ || !scanning_.done()) return;
  next_scan_ = now + scan_interval;
  scanning_ = scan();
  scanning_.start();
}

task<> reminder_service::scan() {
  storage::scan_range query{
      .due = {{runtime_.service, runtime_.reminder_time() + to_micros(2 * scan_interval)}}};
  const auto now = runtime_.now();
  for (sharding::shard shard = 0; shard < runtime_.shards; ++shard)
    query.due->shards += ownership_.serves(shard, now) ? '1' : '0';
  for (;;) {
    const auto page = co_await runtime_.scan(query);
    if (!page) co_return;
    for (const auto& row : *page)
      if (row.shard < runtime_.shards) on_due_(row);
    if (page->size() < query.limit) co_return;
    query.after = page->back();
    while (!has_capacity_()) co_await ownership_.wait_for_update();
  }
}

}  // namespace troupe::virtual_actors
