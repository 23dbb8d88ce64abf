#include "virtual_actors/storage/database.hpp"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include <signal.h>

#include "os/process_mark.hpp"
#include "os/thread.hpp"

namespace troupe::storage {

namespace {

constexpr std::size_t batch_rows_max = 1024;
constexpr std::size_t batch_bytes_max = 16u << 20;
constexpr auto gathers_for = std::chrono::milliseconds(1);  // at most, beside a large batch

/// Loads, or saves, that wait.
template <class Answer>
using line = std::deque<std::pair<row, callback<Answer>>>;

/// The first of a line, up to a key that comes again.
template <class Answer>
class batch {
 public:
  explicit batch(line<Answer>& from) {
    std::set<std::pair<std::string, std::string>> keys;
    std::size_t bytes = 0;
    for (; !from.empty() && rows_.size() < batch_rows_max && bytes < batch_bytes_max; from.pop_front()) {
      auto& [next, done] = from.front();
      if (!keys.emplace(next.key, next.service).second) break;
      bytes += next.bytes.size();
      rows_.push_back(std::move(next));
      waiting_.push_back(std::move(done));
    }
  }

  std::span<const row> rows() const { return rows_; }
  void answer(result<std::vector<Answer>> all) const {
    for (std::size_t i = 0; i < waiting_.size(); ++i)
      waiting_[i](all ? result<Answer>(std::move((*all)[i])) : result<Answer>(all.error()));
  }

 private:
  std::vector<row> rows_;
  std::vector<callback<Answer>> waiting_;
};

class batching_store final : public store {
 public:
  /// Every other one is for saves.
  explicit batching_store(std::vector<std::unique_ptr<database>> connections)
      : connections_(std::move(connections)) {}

  /// Starts a thread for each connection. Errors: resource_exhausted.
  result<void> start() {
    // A store may be older than whatever waits for the process's signals, and must not get them instead.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    result<void> started;
    try {
      for (std::size_t i = 0; i < connections_.size(); ++i)
        threads_.push_back(
            os::start_thread("storage thread", [this, &own = *connections_[i], writes = i % 2 == 0] {
              while (writes ? write(own) : read(own)) continue;
            }));
    } catch (const os::thread_error& failure) {
      started = error{code::resource_exhausted, failure.what()};
    }
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return started;
  }

  /// What waits is done first.
  ~batching_store() override {
    {
      const std::lock_guard lock(mutex_);
      is_ending_ = true;
    }
    to_read_.notify_all();
    to_write_.notify_all();
    for (auto& each : threads_) each.join();
  }

  void load(row known, callback<row> done) override {
    add(loads_, {std::move(known), std::move(done)}, to_read_);
  }
  void save(row next, callback<save_result> done) override {
    std::unique_lock lock(mutex_);
    saves_.emplace_back(std::move(next), std::move(done));
    if (saves_.size() > 1 && !is_worth_a_commit()) return;
    lock.unlock();
    to_write_.notify_one();
  }
  void scan(scan_range which, callback<std::vector<row>> done) override {
    add(scans_, {std::move(which), std::move(done)}, to_read_);
  }

 private:
  template <class Line>
  void add(Line& to, typename Line::value_type what, std::condition_variable& bell) {
    {
      const std::lock_guard lock(mutex_);
      to.push_back(std::move(what));
    }
    bell.notify_one();
  }

  /// Else one connection commits single rows, and another all the rest.
  bool is_worth_a_commit() const { return 2 * saves_.size() >= being_saved_; }

  // Each waits for something to do, and does it. False: nothing comes any more.

  bool write(database& to) {
    std::unique_lock lock(mutex_);
    to_write_.wait(lock, [this] { return is_ending_ || !saves_.empty(); });
    to_write_.wait_for(lock, gathers_for, [this] { return is_ending_ || is_worth_a_commit(); });
    if (saves_.empty()) return !is_ending_;
    const batch together(saves_);
    being_saved_ += together.rows().size();
    lock.unlock();
    together.answer(to.save(together.rows()));
    lock.lock();
    being_saved_ -= together.rows().size();
    return true;
  }

  bool read(database& from) {
    std::unique_lock lock(mutex_);
    to_read_.wait(lock, [this] { return is_ending_ || !loads_.empty() || !scans_.empty(); });
    if (loads_.empty() && scans_.empty()) return false;
    const batch together(loads_);
    const auto scans = std::exchange(scans_, {});
    lock.unlock();
    if (!together.rows().empty()) together.answer(from.load(together.rows()));
    for (const auto& [which, done] : scans) done(from.scan(which));
    return true;
  }

  std::vector<std::unique_ptr<database>> connections_;
  std::vector<std::thread> threads_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable to_read_, to_write_;
  line<row> loads_;
  line<save_result> saves_;
  std::vector<std::pair<scan_range, callback<std::vector<row>>>> scans_;
  std::size_t being_saved_ = 0;  // rows
  bool is_ending_ = false;
};

}  // namespace

result<void> check_schema(std::int64_t version, const std::string& where) {
  if (version == schema_version) return {};
  return error{code::failed_precondition, where + " has tables of version " + std::to_string(version) +
                                              ", and this release knows " + std::to_string(schema_version) +
                                              ": use the release that has made them"};
}

result<std::shared_ptr<store>> with_group_commit(
    const std::function<result<std::unique_ptr<database>>()>& connect, unsigned connections) {
  std::vector<std::unique_ptr<database>> all;
  while (all.size() < 2 * connections) {
    auto another = connect();
    if (!another) return another.error();
    all.push_back(std::move(*another));
  }
  // A forked child must not close the connections: they are its parent's.
  const auto destroy = [owner = os::process_mark()](batching_store* unused) {
    if (owner.is_here()) delete unused;
  };
  std::shared_ptr<batching_store> created(new batching_store(std::move(all)), destroy);
  if (const auto started = created->start(); !started) return started.error();
  return std::shared_ptr<store>(std::move(created));
}

}  // namespace troupe::storage
