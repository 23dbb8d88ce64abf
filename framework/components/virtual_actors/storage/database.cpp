#include "virtual_actors/storage/database.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <limits>
#include <mutex>
#include <utility>

#include <signal.h>

#include "base/os/fork_detector.hpp"
#include "base/os/thread.hpp"
#include "virtual_actors/storage/batch_queue.hpp"

namespace troupe::storage {

namespace {

// While a large batch is committing, a small batch of saves waits at most this long for more saves to join
// it.
constexpr duration max_batching_delay = 1ms;
constexpr duration lock_retry_interval = 20ms;
// A connection uses the store only within this time after it has read the schema version.
constexpr duration version_check_interval = 1s;
// A save that costs more, or a load or read that returns more, goes to a lane for large requests.
constexpr std::uint32_t max_small_bytes = 64 << 10;

/// Fails each of `waiters`. Whatever the cause, the `store` interface reports `unavailable`.
void fail_all(const auto& waiters, const error& failure) {
  for (const auto& waiter : waiters) waiter.on_done(as_store_error(failure));
}

/// Converts the response of an operation that has no batch version.
template <class Response>
batch_result<Response> batch_of_one(result<Response> response) {
  if (!response) return response.error();
  std::vector<std::optional<Response>> responses;
  responses.emplace_back(std::move(*response));
  return responses;
}

batch_result<save_result> execute(database& connection, std::span<const row_update> updates, std::uint32_t) {
  return connection.save(updates);
}
batch_result<row> execute(database& connection, std::span<const row> queries, std::uint32_t max_bytes) {
  return connection.load(queries, max_bytes);
}
batch_result<entry_page> execute(database& connection, std::span<const entry_query> queries,
                                 std::uint32_t max_bytes) {
  return connection.read(queries, max_bytes);
}
auto execute(database& connection, std::span<const scan_range> ranges, std::uint32_t) {
  return batch_of_one(connection.scan(ranges.front()));
}
auto execute(database& connection, std::span<const due_query> queries, std::uint32_t) {
  return batch_of_one(connection.scan_due(queries.front()));
}

class lane;

/// A connection and the state of its thread.
struct worker {
  std::unique_ptr<database> connection;  // null after a failure during shutdown
  std::vector<lane*> lanes;              // the lane that it served least recently comes first
  std::condition_variable wakeup;
  bool is_idle = false;
  bool has_failed = false;  // whether its last batch failed
  time_point version_checked_at = current_time();

  /// Fails if the connection is gone, or if another release has taken the store over.
  result<void> check_usable() {
    if (!connection) return error{code::unavailable, "the store is closed"};
    const auto now = current_time();
    if (now - version_checked_at < version_check_interval) return {};
    auto status = connection->check_version();
    if (status) version_checked_at = now;
    return status;
  }
};

/// A queue of requests of one kind, and the workers that serve it. The store's mutex guards all lanes and
/// workers.
class lane {
 public:
  virtual ~lane() = default;

  /// Returns the time from which a batch may start, or `never` if the queue is empty.
  virtual time_point ready_at() const = 0;
  /// Executes one batch, and releases `lock` meanwhile.
  virtual void run_batch(worker& runner, std::unique_lock<std::mutex>& lock) = 0;

  /// Workers that are added earlier are woken first.
  void add_worker(worker& added) {
    workers_.push_back(&added);
    added.lanes.push_back(this);
  }
  /// Returns a worker that the caller must wake, or null if all are busy.
  worker* claim_idle_worker() {
    for (auto* const candidate : workers_)
      if (std::exchange(candidate->is_idle, false)) return candidate;
    return nullptr;
  }

 private:
  std::vector<worker*> workers_;
};

void wake(worker* sleeper) {
  if (sleeper != nullptr) sleeper->wakeup.notify_one();
}

struct lane_options {
  std::size_t max_requests = batch_queue<row, row>::max_batch_requests;  // in one batch
  std::uint32_t max_response_bytes = std::numeric_limits<std::uint32_t>::max();
  duration batching_delay{};
  bool is_for_retries = false;  // if true, every batch waits for `batching_delay`
};

template <class Request, class Response>
class request_lane final : public lane {
 public:
  using queue = batch_queue<Request, Response>;

  /// Requests that the database puts off move to `fallback`, or stay in this lane if that is null.
  request_lane(duration timeout, lane_options options, request_lane* fallback = nullptr)
      : timeout_(timeout), options_(options), fallback_(fallback != nullptr ? *fallback : *this) {}

  void submit(std::mutex& mutex, Request request, callback<Response> on_done) {
    std::unique_lock lock(mutex);
    if (queue_.is_full() || fallback_.queue_.is_full()) {
      lock.unlock();
      return on_done(
          error{code::unavailable, "too many requests are waiting for the store; check the database's load"});
    }
    const auto now = current_time();
    auto* const sleeper = push(std::move(request), {std::move(on_done), now + timeout_}, now);
    lock.unlock();
    wake(sleeper);
  }

  time_point ready_at() const override {
    if (queue_.empty()) return never;
    // Start at once if at least half as many requests are queued as are running. Without this threshold, one
    // connection would commit single rows while another commits all the rest.
    return !options_.is_for_retries && 2 * queue_.size() >= in_flight_ ? time_point() : delayed_until_;
  }

  void run_batch(worker& runner, std::unique_lock<std::mutex>& lock) override {
    auto batch = queue_.pop_batch(current_time(), options_.max_requests);
    in_flight_ += batch.requests.size();
    for (auto* const other : runner.lanes)
      if (other->ready_at() != never) wake(other->claim_idle_worker());
    lock.unlock();
    if (!batch.expired.empty())
      fail_all(std::exchange(batch.expired, {}), {code::unavailable, timeout_message()});
    const auto put_off = complete(runner, batch);
    lock.lock();
    const auto now = current_time();
    in_flight_ -= batch.requests.size();
    delayed_until_ = now + options_.batching_delay;
    for (const auto i : put_off)
      wake(fallback_.push(std::move(batch.requests[i]), std::move(batch.waiters[i]), now));
  }

 private:
  /// Returns the worker to wake, if any.
  worker* push(Request request, typename queue::waiter caller, time_point now) {
    if (queue_.empty()) delayed_until_ = now + options_.batching_delay;
    queue_.push(std::move(request), std::move(caller));
    return queue_.size() == 1 || ready_at() <= now ? claim_idle_worker() : nullptr;
  }

  /// Executes a batch and completes its requests, except those that are put off. Returns their indexes.
  std::vector<std::size_t> complete(worker& runner, typename queue::batch& batch) const {
    std::vector<std::size_t> put_off;
    if (batch.requests.empty()) return put_off;
    const auto usable = runner.check_usable();
    auto responses = usable ? execute(*runner.connection, batch.requests, options_.max_response_bytes)
                            : batch_result<Response>(usable.error());
    runner.has_failed = !responses;
    if (!responses) fail_all(std::exchange(batch.waiters, {}), responses.error());
    for (std::size_t i = 0; responses && i < responses->size(); ++i) {
      // The callback is destroyed here, because its captures must not be released under the mutex.
      if (auto& response = (*responses)[i])
        std::exchange(batch.waiters[i].on_done, nullptr)(std::move(*response));
      else
        put_off.push_back(i);
    }
    return put_off;
  }

  std::string timeout_message() const {
    if (options_.is_for_retries)
      return "another transaction has locked the row or its table for " + format_duration(timeout_) +
             "; find and end that transaction";
    return "a request waited more than " + format_duration(timeout_) +
           " for a connection to the store; check the database's load";
  }

  const duration timeout_;
  const lane_options options_;
  request_lane& fallback_;
  queue queue_;
  time_point delayed_until_;
  std::size_t in_flight_ = 0;
};

bool is_internal(const std::string& service) { return service.find('/') != std::string::npos; }

class batching_store final : public store {
 public:
  /// REQUIRES: `connections` has `pool.size` + 2 elements.
  batching_store(std::vector<std::unique_ptr<database>> connections, const pool_options& pool)
      : timeout_(pool.timeout) {
    for (auto& connection : connections) workers_.emplace_back().connection = std::move(connection);
    const auto serve = [](worker& server, auto&... lanes) { (lanes.add_worker(server), ...); };
    auto &first_writer = workers_.front(), &internal = workers_[pool.size];
    serve(pool.has_single_writer ? first_writer : internal, internal_saves_, internal_retries_);
    serve(internal, internal_loads_, internal_scans_);
    serve(workers_[pool.size + 1], scans_, due_scans_);
    for (unsigned i = 0; i < pool.size; ++i) {
      const bool is_writer = i % 2 == 0;
      // The first writer and the first reader are reserved for small requests, unless they are the only ones.
      const bool takes_large = i >= 2 || i + 2 >= pool.size;
      // Readers also load Troupe's own rows, so that leases are renewed while a heartbeat's commit is slow.
      is_writer ? serve(workers_[i], saves_) : serve(workers_[i], internal_loads_, loads_, reads_);
      if (takes_large)
        is_writer ? serve(workers_[i], large_saves_) : serve(workers_[i], large_loads_, large_reads_);
    }
    serve(workers_[(pool.size - 1) / 2 * 2], retries_);  // the last writer
  }

  /// Starts a thread for each connection. Fails with `resource_exhausted` if that is not possible.
  result<void> start() {
    for (auto& runner : workers_) {
      auto thread = start_storage_thread([this, &runner] { work(runner); });
      if (!thread) return thread.error();
      threads_.push_back(std::move(*thread));
    }
    return {};
  }

  /// Completes all pending requests before it returns. A connection that fails meanwhile is not used again,
  /// so an unreachable database costs only one timeout.
  ~batching_store() override {
    {
      const std::lock_guard lock(mutex_);
      is_stopping_ = true;
    }
    wake_all();
    for (auto& thread : threads_) thread.join();
  }

  void load(row query, callback<row> on_done) override {
    auto& target = is_internal(query.service) ? internal_loads_ : loads_;
    target.submit(mutex_, std::move(query), std::move(on_done));
  }
  void save(row_update update, callback<save_result> on_done) override {
    auto& actor_lane = estimate_cost(update) > max_small_bytes ? large_saves_ : saves_;
    auto& target = is_internal(update.new_row.service) ? internal_saves_ : actor_lane;
    target.submit(mutex_, std::move(update), std::move(on_done));
  }
  void read(entry_query query, callback<entry_page> on_done) override {
    reads_.submit(mutex_, std::move(query), std::move(on_done));
  }
  void scan(scan_range range, callback<std::vector<row>> on_done) override {
    auto& target = is_internal(range.service) ? internal_scans_ : scans_;
    target.submit(mutex_, std::move(range), std::move(on_done));
  }
  void scan_due(due_query query, callback<entry_page> on_done) override {
    due_scans_.submit(mutex_, std::move(query), std::move(on_done));
  }

 private:
  static constexpr lane_options one_at_a_time{.max_requests = 1};
  static constexpr lane_options small_responses{.max_response_bytes = max_small_bytes};
  static constexpr lane_options retry_options{.batching_delay = lock_retry_interval, .is_for_retries = true};

  /// Runs batches until the store is stopping and no request is left.
  void work(worker& runner) {
    auto& lanes = runner.lanes;
    for (std::unique_lock lock(mutex_);;) {
      const auto now = current_time();
      const auto start_time = [now](const lane* candidate) { return std::max(candidate->ready_at(), now); };
      const auto next = std::ranges::min_element(lanes, {}, start_time);
      const auto start = start_time(*next);
      if (start == now) {
        std::rotate(next, next + 1, lanes.end());
        ++running_batches_;
        lanes.back()->run_batch(runner, lock);
        --running_batches_;
        if (is_stopping_ && runner.has_failed) runner.connection.reset();
        continue;
      }
      if (is_stopping_ && is_drained()) return wake_all();
      runner.is_idle = true;
      start == never ? runner.wakeup.wait(lock) : void(runner.wakeup.wait_for(lock, start - now));
      runner.is_idle = false;
    }
  }

  /// Checks all lanes, because a request can move to the lane of another worker.
  bool is_drained() const {
    for (const auto& runner : workers_)
      for (const auto* const served : runner.lanes)
        if (served->ready_at() != never) return false;
    return running_batches_ == 0;
  }

  void wake_all() {
    for (auto& runner : workers_) wake(&runner);
  }

  const duration timeout_;
  std::vector<std::thread> threads_;
  std::mutex mutex_;  // guards the members below
  std::deque<worker> workers_;
  request_lane<row_update, save_result> retries_{timeout_, retry_options},
      saves_{timeout_, {.batching_delay = max_batching_delay}, &retries_},
      large_saves_{timeout_, {}, &retries_}, internal_retries_{timeout_, retry_options},
      internal_saves_{timeout_, {}, &internal_retries_};
  request_lane<row, row> large_loads_{timeout_, one_at_a_time},
      loads_{timeout_, small_responses, &large_loads_}, internal_loads_{timeout_, {}};
  request_lane<entry_query, entry_page> large_reads_{timeout_, one_at_a_time},
      reads_{timeout_, small_responses, &large_reads_};
  request_lane<scan_range, std::vector<row>> scans_{timeout_, one_at_a_time},
      internal_scans_{timeout_, one_at_a_time};
  request_lane<due_query, entry_page> due_scans_{timeout_, one_at_a_time};
  unsigned running_batches_ = 0;
  bool is_stopping_ = false;
};

}  // namespace

time_point current_time() { return time_point(std::chrono::steady_clock::now().time_since_epoch()); }

result<std::thread> start_storage_thread(std::function<void()> body) {
  sigset_t all_signals, previous_mask;
  sigfillset(&all_signals);
  pthread_sigmask(SIG_SETMASK, &all_signals, &previous_mask);
  result<std::thread> started = std::thread();
  try {
    started = os::start_thread("storage thread", std::move(body));
  } catch (const os::thread_error& failure) {
    started = error{code::resource_exhausted, failure.what()};
  }
  pthread_sigmask(SIG_SETMASK, &previous_mask, nullptr);
  return started;
}

error as_store_error(const error& failure) {
  return {failure.code == code::permission_denied ? failure.code : code::unavailable, failure.message};
}

result<void> check_schema(std::int64_t version, const std::string& store_name) {
  if (version == schema_version) return {};
  return error{code::failed_precondition, store_name + " has schema version " + std::to_string(version) +
                                              ", but this release supports version " +
                                              std::to_string(schema_version) +
                                              "; use a release that supports it"};
}

result<std::shared_ptr<store>> with_group_commit(
    const std::function<result<std::unique_ptr<database>>()>& connect, const pool_options& pool) {
  std::vector<std::unique_ptr<database>> databases;
  while (databases.size() < pool.size + 2) {
    auto connection = connect();
    if (!connection) return connection.error();
    databases.push_back(std::move(*connection));
  }
  // A forked child must not close the connections, because it shares them with its parent.
  const auto destroy = [owner = os::process_mark()](batching_store* instance) {
    if (owner.is_same_process()) delete instance;
  };
  std::shared_ptr<batching_store> created(new batching_store(std::move(databases), pool), destroy);
  if (const auto started = created->start(); !started) return started.error();
  return std::shared_ptr<store>(std::move(created));
}

}  // namespace troupe::storage
