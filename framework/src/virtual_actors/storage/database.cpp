#include "virtual_actors/storage/database.hpp"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include <signal.h>

#include "os/fork_detector.hpp"
#include "os/thread.hpp"

namespace troupe::storage {

namespace {

constexpr std::size_t max_batch_rows = 1024;
constexpr std::size_t max_batch_bytes = 16u << 20;
// While a large batch is committing, a small batch of saves waits at most this long for more saves to join
// it.
constexpr auto max_batching_delay = std::chrono::milliseconds(1);

/// A queue of pending loads or saves.
template <class Request, class Response>
using request_queue = std::deque<std::pair<Request, callback<Response>>>;

const row& row_of(const row& query) { return query; }
const row& row_of(const row_update& update) { return update.new_row; }

/// A batch of loads or saves for the database. It takes requests from the front of a queue until it reaches a
/// size limit, or until the next request is for a row that is already in the batch.
template <class Request, class Response>
class batch {
 public:
  explicit batch(std::deque<std::pair<Request, callback<Response>>>& queue) {
    std::set<std::pair<std::string, std::string>> keys;
    std::size_t bytes = 0;
    for (; !queue.empty() && rows_.size() < max_batch_rows && bytes < max_batch_bytes; queue.pop_front()) {
      auto& [request, on_done] = queue.front();
      const auto& next_row = row_of(request);
      if (!keys.emplace(next_row.key, next_row.service).second) break;
      bytes += next_row.bytes.size();
      rows_.push_back(std::move(request));
      callbacks_.push_back(std::move(on_done));
    }
  }

  std::span<const Request> rows() const { return rows_; }
  void complete(result<std::vector<Response>> responses) const {
    for (std::size_t i = 0; i < callbacks_.size(); ++i)
      callbacks_[i](responses ? result<Response>(std::move((*responses)[i]))
                              : result<Response>(responses.error()));
  }

 private:
  std::vector<Request> rows_;
  std::vector<callback<Response>> callbacks_;
};

class batching_store final : public store {
 public:
  /// Connections with an even index are used for saves, and the others for loads and scans.
  explicit batching_store(std::vector<std::unique_ptr<database>> connections)
      : connections_(std::move(connections)) {}

  /// Starts a thread for each connection. Fails with `resource_exhausted` if that is not possible.
  result<void> start() {
    // Block all signals in the new threads. The store may be opened before the program sets up its signal
    // handling, and its threads must not receive signals that are meant for another thread.
    sigset_t all_signals, previous_mask;
    sigfillset(&all_signals);
    pthread_sigmask(SIG_SETMASK, &all_signals, &previous_mask);
    result<void> started;
    try {
      for (std::size_t i = 0; i < connections_.size(); ++i)
        threads_.push_back(os::start_thread(
            "storage thread", [this, &connection = *connections_[i], is_writer = i % 2 == 0] {
              while (is_writer ? write_batch(connection) : read_batch(connection)) continue;
            }));
    } catch (const os::thread_error& failure) {
      started = error{code::resource_exhausted, failure.what()};
    }
    pthread_sigmask(SIG_SETMASK, &previous_mask, nullptr);
    return started;
  }

  /// Completes all pending requests before it returns.
  ~batching_store() override {
    {
      const std::lock_guard lock(mutex_);
      is_stopping_ = true;
    }
    read_wakeup_.notify_all();
    write_wakeup_.notify_all();
    for (auto& thread : threads_) thread.join();
  }

  void load(row query, callback<row> on_done) override {
    enqueue(loads_, {std::move(query), std::move(on_done)}, read_wakeup_);
  }
  void save(row_update update, callback<save_result> on_done) override {
    std::unique_lock lock(mutex_);
    saves_.emplace_back(std::move(update), std::move(on_done));
    if (saves_.size() > 1 && !has_enough_to_commit()) return;
    lock.unlock();
    write_wakeup_.notify_one();
  }
  void scan(scan_range range, callback<std::vector<row>> on_done) override {
    enqueue(scans_, {std::move(range), std::move(on_done)}, read_wakeup_);
  }

 private:
  template <class Queue>
  void enqueue(Queue& queue, typename Queue::value_type request, std::condition_variable& wakeup) {
    {
      const std::lock_guard lock(mutex_);
      queue.push_back(std::move(request));
    }
    wakeup.notify_one();
  }

  /// Returns true if enough saves are queued to start another commit: at least half as many as are being
  /// committed now. Without this threshold, one connection would commit single rows while another commits all
  /// the rest.
  bool has_enough_to_commit() const { return 2 * saves_.size() >= rows_in_flight_; }

  // `write_batch` and `read_batch` each wait for one batch of requests and execute it. They return false once
  // the store is stopping and their queues are empty.

  bool write_batch(database& connection) {
    std::unique_lock lock(mutex_);
    write_wakeup_.wait(lock, [this] { return is_stopping_ || !saves_.empty(); });
    write_wakeup_.wait_for(lock, max_batching_delay,
                           [this] { return is_stopping_ || has_enough_to_commit(); });
    if (saves_.empty()) return !is_stopping_;
    const batch requests(saves_);
    rows_in_flight_ += requests.rows().size();
    lock.unlock();
    requests.complete(connection.save(requests.rows()));
    lock.lock();
    rows_in_flight_ -= requests.rows().size();
    return true;
  }

  bool read_batch(database& connection) {
    std::unique_lock lock(mutex_);
    read_wakeup_.wait(lock, [this] { return is_stopping_ || !loads_.empty() || !scans_.empty(); });
    if (loads_.empty() && scans_.empty()) return false;
    const batch requests(loads_);
    const auto scans = std::exchange(scans_, {});
    lock.unlock();
    if (!requests.rows().empty()) requests.complete(connection.load(requests.rows()));
    for (const auto& [range, on_done] : scans) on_done(connection.scan(range));
    return true;
  }

  std::vector<std::unique_ptr<database>> connections_;
  std::vector<std::thread> threads_;
  std::mutex mutex_;  // guards the members below
  std::condition_variable read_wakeup_, write_wakeup_;
  request_queue<row, row> loads_;
  request_queue<row_update, save_result> saves_;
  std::vector<std::pair<scan_range, callback<std::vector<row>>>> scans_;
  std::size_t rows_in_flight_ = 0;
  bool is_stopping_ = false;
};

}  // namespace

result<void> check_schema(std::int64_t version, const std::string& store_name) {
  if (version >= 1 && version <= schema_version) return {};
  return error{code::failed_precondition, store_name + " has schema version " + std::to_string(version) +
                                              ", but this release supports version " +
                                              std::to_string(schema_version) +
                                              "; use the release that created the tables"};
}

result<std::shared_ptr<store>> with_group_commit(
    const std::function<result<std::unique_ptr<database>>()>& connect, unsigned connections) {
  std::vector<std::unique_ptr<database>> databases;
  while (databases.size() < 2 * connections) {
    auto connection = connect();
    if (!connection) return connection.error();
    databases.push_back(std::move(*connection));
  }
  // A forked child must not close the connections, because it shares them with its parent.
  const auto destroy = [owner = os::process_mark()](batching_store* instance) {
    if (owner.is_same_process()) delete instance;
  };
  std::shared_ptr<batching_store> created(new batching_store(std::move(databases)), destroy);
  if (const auto started = created->start(); !started) return started.error();
  return std::shared_ptr<store>(std::move(created));
}

}  // namespace troupe::storage
