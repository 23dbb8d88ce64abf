#include "virtual_actors/ownership/due_scanner.hpp"

#include <algorithm>
#include <utility>

#include "virtual_actors/ownership/shard_ownership.hpp"
#include "virtual_actors/records/entries.hpp"

namespace troupe::virtual_actors {

void due_scanner::tick(time_point now) {
  const bool is_idle = now >= busy_until_ || target_ == target::held_messages;
  if (now < last_scan_ + std::max(pause_, is_idle && was_idle_ ? idle_interval : interval) ||
      !scanning_.done())
    return;
  (scanning_ = scan(is_idle)).start();
}

task<> due_scanner::scan(bool is_idle) {
  constexpr std::uint32_t entries_per_page = 1024;
  auto& ownership = *runtime_.ownership;
  const auto now = runtime_.now();
  const auto started = runtime_.store_time();
  const auto expected_pause = std::max(std::exchange(pause_, interval), is_idle ? idle_interval : interval);
  last_scan_ = now, was_idle_ = is_idle;
  storage::due_query query{.service = runtime_.service, .limit = entries_per_page};
  if (target_ == target::inboxes)
    query.service += inbox_suffix;
  else if (target_ == target::held_messages)
    query.after.due = held_due, query.until = waiting_due;
  else
    query.until = started + to_micros(expected_pause + interval);
  query.shards.assign(runtime_.shards, '0');
  for (const auto shard : ownership.shards())
    if (ownership.serves(shard, now))
      query.shards[shard] = '1';
    else if (ownership.leases().term_of(shard) != 0)
      expect_work(now);
  std::uint64_t count = 0, earliest = started;
  duration spent{0};
  for (bool has_more = true; has_more;) {
    const auto page_started = runtime_.now();
    const auto page = co_await runtime_.scan_due(query);
    if (!page || !page->entries.empty()) expect_work(runtime_.now());
    if (!page) co_return;
    // A long backlog, also that of other nodes, makes scans less frequent.
    spent += std::min<duration>(runtime_.now() - page_started, interval / 2);
    pause_ = std::max(interval, 10 * spent);
    for (const auto& entry : page->entries) {
      if (target_ != target::held_messages && entry.shard < runtime_.shards &&
          (count == 0 || entry.key != query.after.key))
        instance_.wake({entry.key, entry.shard, target_ == target::inboxes ? 0 : entry.due});
      // The name of a message ends with its number, which is the time at which it was sent.
      if (target_ == target::held_messages && entry.due != waiting_due)
        earliest = std::min(earliest, entry.due - held_due);
      else if (target_ != target::due_entries && entry.name.size() > 8)
        earliest = std::min(earliest, decode_number(entry.name.substr(entry.name.size() - 8)));
      query.after = entry;
      ++count;
    }
    has_more = page->is_full;
    while (has_more && instance_.has_backlog()) co_await ownership.wait_for_update();
  }
  found_ = count;
  oldest_micros_ = started - earliest;
}

}  // namespace troupe::virtual_actors
