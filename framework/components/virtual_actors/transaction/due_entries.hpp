// The entries of one virtual actor that have a due time, such as reminders and delayed messages. They stay in
// the store until they are due, and are then read one page at a time. Times are in Unix microseconds.
#pragma once

#include <cstdint>
#include <list>
#include <utility>

#include "virtual_actors/transaction/actor_storage.hpp"

namespace troupe::virtual_actors {

class due_entries {
 public:
  /// Records that the store has an entry that is due at `due`.
  void expect(std::uint64_t due) {
    if (due < held_due) next_due_ = earlier_of(next_due_, due);
  }
  void on_sealed(const change_set& changes) {
    if (changes.empty()) return;
    std::erase_if(page_, [&](const storage::entry& due) { return changes.touches(due.name); });
    for (const auto& [name, written] : changes.puts()) expect(written.due);
  }

  /// Returns when `refill` or `take` has something to do, or 0 if no such time is known.
  std::uint64_t next_due() const { return page_.empty() ? next_due_ : page_.front().due; }
  /// Returns the entry that `take` would, or null.
  const storage::entry* front() const { return page_.empty() ? nullptr : &page_.front(); }
  /// Returns the size of the page that was last read.
  std::size_t page_bytes() const { return page_bytes_; }
  storage::entry take() {
    auto taken = std::move(page_.front());
    page_.pop_front();
    return taken;
  }

  /// Reads the entries that are due. REQUIRES: `front` returns null, and the caller has the actor's turn.
  task<> refill(actor_storage& stored) {
    // Most actors have one entry due at a time, and the entry after it shows when to read again.
    constexpr std::uint32_t short_page = 2, long_page = 128;
    storage::entry_query query{.order = storage::entry_order::by_due,
                               .limit = is_behind_ ? long_page : short_page};
    next_due_ = 0;
    auto page = co_await stored.read(std::move(query), 1);
    const auto now = stored.runtime().store_time();
    is_behind_ = page.is_full && page.entries.back().due <= now;
    if (is_behind_) expect(now);
    page_bytes_ = size_of(page);
    for (auto& entry : page.entries)
      if (entry.due <= now)
        page_.push_back(std::move(entry));
      else
        expect(entry.due);
  }

 private:
  std::list<storage::entry> page_;  // entries that are due, and have not changed since they were read
  std::uint64_t next_due_ = 0;      // of the entries that are not in `page_`
  std::size_t page_bytes_ = 0;
  bool is_behind_ = false;  // the last page held only some of the entries that were due
};

}  // namespace troupe::virtual_actors
