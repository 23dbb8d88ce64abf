// Collects entries into an `entry_page`, so that all backends end a page at the same entry.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include <troupe/store.hpp>

namespace troupe::storage {

class page_builder {
 public:
  /// `limit` is the maximum number of entries.
  explicit page_builder(std::uint32_t limit) : limit_(limit) {}

  /// Appends an entry. Returns false if the page is now full.
  bool add(entry next) {
    bytes_ += next.bytes.size();
    page_.entries.push_back(std::move(next));
    page_.is_full = page_.entries.size() >= limit_ || bytes_ >= entry_page::max_bytes;
    return !page_.is_full;
  }

  /// Makes this the page of a query with `entry_order::count_by_name`.
  void set_count(std::uint64_t count, std::string last_name) {
    if (count > 0) page_ = {{{.name = std::move(last_name)}}, count >= limit_, 0, count};
  }

  /// Returns the total size of the entries' `bytes`.
  std::size_t bytes() const { return bytes_; }

  entry_page take(std::uint64_t row_version = 0) {
    page_.version = row_version;
    return std::move(page_);
  }

 private:
  std::uint32_t limit_;
  std::size_t bytes_ = 0;
  entry_page page_;
};

}  // namespace troupe::storage
