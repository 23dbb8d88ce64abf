// Counts clicks by their unique ids, which reveals any click that was recorded twice.
//
// With a journal, all replicas of a shard append to one file, one line per click. The report then includes
// clicks recorded by replicas that were killed, and detects a click recorded by two different replicas.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

namespace search {

struct click_report {
  std::uint64_t clicks = 0;
  std::uint64_t executed_twice = 0;  // clicks that were recorded more than once
};

class click_ledger {
 public:
  /// `journal` is the path of the journal file, which is created if needed. If it is empty, clicks are kept
  /// only in memory. Throws `std::runtime_error` if the file cannot be opened for writing.
  explicit click_ledger(std::string journal);
  click_ledger(const click_ledger&) = delete;
  click_ledger& operator=(const click_ledger&) = delete;
  ~click_ledger();

  /// Records a click and returns the number of clicks on `path` that this process has recorded. Throws
  /// `std::runtime_error` if the journal cannot be written.
  std::uint32_t record(std::string_view click_id, const std::string& path);
  click_report report() const;

 private:
  std::string journal_;
  int file_ = -1;
  std::unordered_map<std::string, std::uint32_t> clicks_by_path_;
  std::unordered_map<std::string, std::uint32_t> counts_by_id_;  // used only if there is no journal
};

}  // namespace search
