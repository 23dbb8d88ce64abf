#include "virtual_actors/due_scanner.hpp"

#include <algorithm>
#include <utility>

#include "virtual_actors/entries.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::uint32_t entries_per_page = 1024;
/// A long backlog makes scans less frequent, so that they cost the store no more than this.
constexpr std::int64_t max_entries_per_interval = 20'000;

}  // namespace

due_scanner::due_scanner(const runtime_context& runtime, shard_ownership& ownership, target scanned,
                         std::function<void(const wakeup&)> on_found, std::function<bool()> has_capacity)
    : runtime_(runtime),
      ownership_(ownership),
      target_(scanned),
      on_found_(std::move(on_found)),
      has_capacity_(std::move(has_capacity)) {}

void due_scanner::tick(time_point now) {
  const auto pause = (target_ == target::held_messages ? 10 : 1) * interval *
                     (1 + static_cast<std::int64_t>(found_) / max_entries_per_interval);
  if (now < last_scan_ + pause || !scanning_.done()) return;
  last_scan_ = now;
  (scanning_ = scan()).start();
}

task<> due_scanner::scan() {
  const auto started = runtime_.reminder_time();
  storage::due_query query{.service = runtime_.service, .limit = entries_per_page};
  if (target_ == target::inboxes)
    query.service += inbox_suffix;
  else if (target_ == target::held_messages)
    query.after.due = query.until = waiting_due;
  else
    query.until = started + to_micros(lookahead);
  for (sharding::shard shard = 0; shard < runtime_.shards; ++shard)
    query.shards += ownership_.serves(shard, last_scan_) ? '1' : '0';
  std::uint64_t count = 0, earliest = started;
  for (bool has_more = true; has_more;) {
    const auto page = co_await runtime_.scan_due(query);
    if (!page) co_return;
    for (const auto& entry : page->entries) {
      if (target_ != target::held_messages && entry.shard < runtime_.shards &&
          (count == 0 || entry.key != query.after.key))
        on_found_({entry.key, entry.shard, target_ == target::inboxes ? 0 : entry.due});
      // The name of a message ends with its number, which is the time at which it was sent.
      if (target_ != target::due_entries && entry.name.size() > 8)
        earliest = std::min(earliest, decode_number(entry.name.substr(entry.name.size() - 8)));
      query.after = entry;
      ++count;
    }
    has_more = page->is_full;
    while (has_more && !has_capacity_()) co_await ownership_.wait_for_update();
  }
  found_ = count;
  oldest_micros_ = started - earliest;
}

}  // namespace troupe::virtual_actors
