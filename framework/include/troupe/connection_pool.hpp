// A connection pool for blocking client libraries, such as libpq, libcurl and hiredis. Each job borrows a
// connection and runs on one of the node's blocking threads. See framework/docs/guides/databases.md.
//
//   const troupe::connection_pool<postgres> database({.name = "users", .size = 8}, uri);
//   const auto names = co_await database.run(ctx, query, "SELECT name FROM users WHERE id = $1", id);
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <troupe/task.hpp>
#include <troupe/time.hpp>

namespace troupe {

struct connection_pool_options {
  /// Identifies the pool in metrics, spans and errors. Required.
  std::string name;
  /// The maximum number of connections, at least 1. Further jobs wait for a connection.
  std::size_t size = 8;
  /// The time limit of a job that inherits no deadline: in a background task, in an open stream, or inside
  /// `uninterruptible`. Must be positive.
  duration default_timeout = std::chrono::seconds(30);
};

/// A class whose constructor opens a connection or throws, and whose destructor closes it. Its functions may
/// block.
template <class Connection>
concept poolable_connection = requires(Connection& connection) {
  /// Returns false if the connection is broken. Throws if a transaction is open, which fails the job that
  /// left it open. Called before each reuse and after each job, so it should not wait for the server.
  { connection.is_reusable() } -> std::same_as<bool>;
  /// Makes the running job fail soon. Called from a second thread 100 ms after the handler has stopped
  /// waiting, and every 100 ms until the job ends. It may do nothing, and its exceptions are ignored.
  connection.cancel();
};

/// Returns the time left for the pool job that this thread is running, also in a connection's constructor.
/// It is at least 1 ms, because many libraries treat 0 as no timeout. Throws `std::logic_error` outside a
/// job.
std::chrono::milliseconds remaining_job_time();

namespace detail {

/// A `poolable_connection` with its type erased.
struct any_connection {
  virtual ~any_connection() = default;
  virtual bool is_reusable() = 0;
  virtual void cancel() = 0;
};
using connection_factory = std::function<std::unique_ptr<any_connection>()>;
using connection_work = std::function<void(any_connection&)>;

class connection_pool_state;
std::shared_ptr<connection_pool_state> make_connection_pool(connection_pool_options options,
                                                            connection_factory open);
task<> run_pool_job(std::shared_ptr<connection_pool_state> pool, const context& ctx, connection_work work);

/// True for the standard types that refer to data without owning it.
template <class T>
concept non_owning =
    std::is_pointer_v<T> || std::is_reference_v<std::unwrap_reference_t<T>> || std::ranges::borrowed_range<T>;

/// Copies or moves `value` for use on another thread. C strings and string views become `std::string`.
template <class Value>
auto to_owned(Value&& value) {
  if constexpr (non_owning<std::decay_t<Value>> && std::is_convertible_v<Value, std::string_view>) {
    return std::string(value);
  } else {
    static_assert(!non_owning<std::decay_t<Value>>,
                  "a connection_pool may use an argument after its caller has ended; pass a value or a "
                  "std::shared_ptr instead of a pointer, a view or std::ref");
    return std::forward<Value>(value);
  }
}

}  // namespace detail

/// A bounded pool of connections, which are opened on demand. It is thread-safe and copies share the
/// connections, so all services and virtual actors of a node can use one pool.
///
/// A connection is closed if its job throws or is interrupted, or if `is_reusable` fails. Neither an
/// open transaction nor a late cancellation can therefore reach the next job.
template <poolable_connection Connection>
class connection_pool {
 public:
  /// Keeps copies of `arguments` for the constructor of `Connection`. Throws `std::invalid_argument` if an
  /// option is invalid.
  template <class... Arguments>
  explicit connection_pool(connection_pool_options options, Arguments... arguments)
      : state_(detail::make_connection_pool(std::move(options),
                                            [... owned = detail::to_owned(std::move(arguments))] {
                                              return std::make_unique<adapter>(owned...);
                                            })) {}
  // There are no move operations, so an object that was "moved from" stays valid.
  connection_pool(const connection_pool&) = default;
  connection_pool& operator=(const connection_pool&) = default;

  /// Returns a task that runs `work(connection, arguments...)` at most once, with copies of the arguments,
  /// and yields its result or rethrows its exception. `work` is a function, a member function of `Connection`
  /// or a lambda without captures.
  ///
  /// The task throws `framework_error` with RESOURCE_EXHAUSTED if the request is shed, or with UNAVAILABLE if
  /// the connection cannot be opened. `work` has then not run. It throws DEADLINE_EXCEEDED or
  /// `operation_cancelled` without waiting for `work`, which is interrupted but may still take effect.
  template <class Work, class... Arguments>
  auto run(const context& ctx, Work work, Arguments&&... arguments) const {
    static_assert(!std::is_class_v<Work> || std::is_empty_v<Work>,
                  "a job may outlive its handler, so it must not capture anything; pass values as further "
                  "arguments of run()");
    return run_owned(ctx, work, detail::to_owned(std::forward<Arguments>(arguments))...);
  }

 private:
  struct adapter final : detail::any_connection {
    explicit adapter(const auto&... arguments) : connection(arguments...) {}
    bool is_reusable() override { return connection.is_reusable(); }
    void cancel() override { connection.cancel(); }

    Connection connection;
  };

  template <class Work, class... Arguments>
  auto run_owned(const context& ctx, Work work, Arguments... arguments) const {
    using value_type = std::invoke_result_t<Work&, Connection&, Arguments...>;
    static_assert(
        !detail::non_owning<value_type>,
        "the connection passes to the next job, so return a value instead of a reference, a pointer "
        "or a view");
    auto bound = [work, ... owned = std::move(arguments)](detail::any_connection& borrowed) mutable {
      return std::invoke(work, static_cast<adapter&>(borrowed).connection, std::move(owned)...);
    };
    const auto job = std::make_shared<decltype(bound)>(std::move(bound));  // an argument may be move-only
    if constexpr (std::is_void_v<value_type>) {
      return detail::run_pool_job(state_, ctx, [job](auto& borrowed) { (*job)(borrowed); });
    } else {
      const auto value = std::make_shared<std::optional<std::decay_t<value_type>>>();
      const auto store_value = [job, value](auto& borrowed) { value->emplace((*job)(borrowed)); };
      return yield_after(detail::run_pool_job(state_, ctx, store_value), value);
    }
  }

  template <class Value>
  static task<Value> yield_after(task<> job, std::shared_ptr<std::optional<Value>> value) {
    co_await std::move(job);
    co_return std::move(**value);
  }

  std::shared_ptr<detail::connection_pool_state> state_;
};

}  // namespace troupe
