#include "click_ledger.hpp"

#include <cstring>
#include <fstream>
#include <stdexcept>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

namespace search {

namespace {

click_report make_report(const std::unordered_map<std::string, std::uint32_t>& counts_by_id) {
  click_report report;
  for (const auto& [click_id, count] : counts_by_id) {
    ++report.clicks;
    if (count > 1) ++report.executed_twice;
  }
  return report;
}

}  // namespace

click_ledger::click_ledger(std::string journal) : journal_(std::move(journal)) {
  if (journal_.empty()) return;
  file_ = ::open(journal_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  if (file_ < 0) throw std::runtime_error("cannot open journal " + journal_ + ": " + std::strerror(errno));
}

click_ledger::~click_ledger() {
  if (file_ >= 0) ::close(file_);
}

std::uint32_t click_ledger::record(std::string_view click_id, const std::string& path) {
  if (file_ < 0) {
    ++counts_by_id_[std::string(click_id)];
    return ++clicks_by_path_[path];
  }
  // A single `write` per line keeps lines from different processes from interleaving. It is unbuffered, so
  // the line survives a crash of this process.
  const auto line = std::string(click_id) + "\n";
  if (::write(file_, line.data(), line.size()) != static_cast<ssize_t>(line.size()))
    throw std::runtime_error("cannot write to journal " + journal_ + ": " + std::strerror(errno));
  return ++clicks_by_path_[path];
}

click_report click_ledger::report() const {
  if (file_ < 0) return make_report(counts_by_id_);
  std::unordered_map<std::string, std::uint32_t> counts_by_id;
  std::ifstream lines(journal_);
  for (std::string click_id; std::getline(lines, click_id);) ++counts_by_id[click_id];
  return make_report(counts_by_id);
}

}  // namespace search
