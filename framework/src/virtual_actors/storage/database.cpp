#include "virtual_actors/storage/database.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include <signal.h>

#include "os/fork_detector.hpp"
#include "os/thread.hpp"
#include "virtual_actors/storage/batch_queue.hpp"

namespace troupe::storage {

namespace {

// While a large batch is committing, a small batch of saves waits at most this long for more saves to join
// it.
constexpr auto max_batching_delay = std::chrono::milliseconds(1);
constexpr duration lock_retry_interval = 20ms;

/// Fails each of `waiters`. Whatever the cause, the `store` interface reports `unavailable`.
template <class Waiters>
void fail_all(const Waiters& waiters, const std::string& message) {
  for (const auto& waiter : waiters) waiter.on_done(error{code::unavailable, message});
}

class batching_store final : public store {
 public:
  /// Connections with an even index are used for saves, and the others for loads and scans.
  batching_store(std::vector<std::unique_ptr<database>> connections, duration timeout)
      : connections_(std::move(connections)), timeout_(timeout) {}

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
    enqueue_read(loads_, std::move(query), std::move(on_done));
  }
  void save(row_update update, callback<save_result> on_done) override {
    std::unique_lock lock(mutex_);
    if (saves_.is_full() || locked_saves_.is_full()) {
      lock.unlock();
      return on_done(queue_full());
    }
    saves_.push(std::move(update), {std::move(on_done), current_time() + timeout_});
    if (saves_.size() > 1 && !has_enough_to_commit()) return;
    lock.unlock();
    write_wakeup_.notify_one();
  }
  void scan(scan_range range, callback<std::vector<row>> on_done) override {
    enqueue_read(scans_, std::move(range), std::move(on_done));
  }

 private:
  using save_queue = batch_queue<row_update, save_result>;

  static error queue_full() {
    return {code::unavailable, "too many requests are waiting for the store; check the database's load"};
  }

  template <class Request, class Response>
  void enqueue_read(batch_queue<Request, Response>& queue, Request request, callback<Response> on_done) {
    std::unique_lock lock(mutex_);
    if (queue.is_full()) {
      lock.unlock();
      return on_done(queue_full());
    }
    queue.push(std::move(request), {std::move(on_done), current_time() + timeout_});
    lock.unlock();
    read_wakeup_.notify_one();
  }

  /// Returns true if enough saves are queued to start another commit: at least half as many as are being
  /// committed now. Without this threshold, one connection would commit single rows while another commits all
  /// the rest.
  bool has_enough_to_commit() const { return 2 * saves_.size() >= rows_in_flight_; }

  bool has_retry() const { return !locked_saves_.empty() && !is_retrying_; }
  bool is_retry_due() const { return has_retry() && current_time() >= next_retry_; }

  // `write_batch` and `read_batch` each wait for one batch of requests and execute it. They return false once
  // the store is stopping and their queues are empty.

  bool write_batch(database& connection) {
    std::unique_lock lock(mutex_);
    while (saves_.empty() && !is_retry_due()) {
      if (has_retry())
        write_wakeup_.wait_for(lock, next_retry_ - current_time());
      else if (is_stopping_)
        return false;
      else
        write_wakeup_.wait(lock);
    }
    const bool is_retry = is_retry_due();
    if (is_retry)
      is_retrying_ = true;
    else
      write_wakeup_.wait_for(lock, max_batching_delay,
                             [this] { return is_stopping_ || has_enough_to_commit(); });
    auto batch = (is_retry ? locked_saves_ : saves_).pop_batch(current_time());
    rows_in_flight_ += batch.requests.size();
    if (!saves_.empty()) write_wakeup_.notify_one();
    lock.unlock();
    fail_all(std::exchange(batch.expired, {}), is_retry ? lock_timeout_message_ : queue_timeout_message_);
    const auto locked = commit(connection, batch);
    lock.lock();
    rows_in_flight_ -= batch.requests.size();
    if (is_retry) is_retrying_ = false;
    if (is_retry || locked_saves_.empty()) next_retry_ = current_time() + lock_retry_interval;
    for (const auto i : locked) locked_saves_.push(std::move(batch.requests[i]), std::move(batch.waiters[i]));
    return true;
  }

  /// Saves a batch and completes its requests, except those whose rows are locked. Returns their indexes.
  static std::vector<std::size_t> commit(database& connection, save_queue::batch& batch) {
    std::vector<std::size_t> locked;
    if (batch.requests.empty()) return locked;
    const auto outcomes = connection.save(batch.requests);
    if (!outcomes) {
      fail_all(std::exchange(batch.waiters, {}), outcomes.error().message);
      return locked;
    }
    for (std::size_t i = 0; i < outcomes->size(); ++i) {
      const auto outcome = (*outcomes)[i];
      if (outcome == write_outcome::locked)
        locked.push_back(i);
      else  // The callback is destroyed here, because its captures must not be released under the mutex.
        std::exchange(batch.waiters[i].on_done,
                      nullptr)(outcome == write_outcome::ok ? save_result::ok : save_result::conflict);
    }
    return locked;
  }

  bool read_batch(database& connection) {
    std::unique_lock lock(mutex_);
    read_wakeup_.wait(lock, [this] { return is_stopping_ || !loads_.empty() || !scans_.empty(); });
    if (loads_.empty() && scans_.empty()) return false;
    const auto loads = loads_.pop_batch(current_time());
    const auto scans = scans_.pop_batch(current_time(), 1);
    lock.unlock();
    fail_all(loads.expired, queue_timeout_message_);
    fail_all(scans.expired, queue_timeout_message_);
    if (!loads.requests.empty()) {
      auto rows = connection.load(loads.requests);
      if (!rows) fail_all(loads.waiters, rows.error().message);
      for (std::size_t i = 0; rows && i < rows->size(); ++i) loads.waiters[i].on_done(std::move((*rows)[i]));
    }
    if (!scans.requests.empty()) {
      auto page = connection.scan(scans.requests.front());
      if (page)
        scans.waiters.front().on_done(std::move(page));
      else
        fail_all(scans.waiters, page.error().message);
    }
    return true;
  }

  std::vector<std::unique_ptr<database>> connections_;
  const duration timeout_;
  const std::string queue_timeout_message_ = "a request waited more than " + format_duration(timeout_) +
                                             " for a connection to the store; check the database's load";
  const std::string lock_timeout_message_ = "another transaction has locked the row or its table for " +
                                            format_duration(timeout_) + "; find and end that transaction";
  std::vector<std::thread> threads_;
  std::mutex mutex_;  // guards the members below
  std::condition_variable read_wakeup_, write_wakeup_;
  batch_queue<row, row> loads_;
  batch_queue<scan_range, std::vector<row>> scans_;
  save_queue saves_, locked_saves_;
  time_point next_retry_;  // of `locked_saves_`
  bool is_retrying_ = false;
  std::size_t rows_in_flight_ = 0;
  bool is_stopping_ = false;
};

}  // namespace

time_point current_time() { return time_point(std::chrono::steady_clock::now().time_since_epoch()); }

result<void> check_schema(std::int64_t version, const std::string& store_name) {
  if (version == schema_version) return {};
  return error{code::failed_precondition, store_name + " has schema version " + std::to_string(version) +
                                              ", but this release supports version " +
                                              std::to_string(schema_version) +
                                              "; use the release that created the tables"};
}

result<std::shared_ptr<store>> with_group_commit(
    const std::function<result<std::unique_ptr<database>>()>& connect, unsigned connections,
    duration timeout) {
  std::vector<std::unique_ptr<database>> databases;
  while (databases.size() < connections) {
    auto connection = connect();
    if (!connection) return connection.error();
    databases.push_back(std::move(*connection));
  }
  // A forked child must not close the connections, because it shares them with its parent.
  const auto destroy = [owner = os::process_mark()](batching_store* instance) {
    if (owner.is_same_process()) delete instance;
  };
  std::shared_ptr<batching_store> created(new batching_store(std::move(databases), timeout), destroy);
  if (const auto started = created->start(); !started) return started.error();
  return std::shared_ptr<store>(std::move(created));
}

}  // namespace troupe::storage
