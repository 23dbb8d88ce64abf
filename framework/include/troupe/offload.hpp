// What would hold an actor up runs elsewhere, and the handler goes on with its result in a turn of its own.
//
//   const auto rows = co_await troupe::on_thread([](auto& db, int id) { return db->select(id); }, db_, 7);
//   const auto digest = co_await troupe::on_pool(sha256, bytes);
//
//   troupe::oneshot<int> done;  // for a library that calls back
//   fetch(url, [done](int status) { done.set(status); });
//   const int status = co_await done;
//
// Other turns go on meanwhile. The service may end meanwhile, too: so what runs elsewhere owns what it uses,
// or shares it, and touches nothing of the service's.
#pragma once

#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <type_traits>
#include <utility>
#include <variant>

#include <troupe/application_error.hpp>
#include <troupe/base/result.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/runtime/blocking.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe {

/// A value that somebody else brings, from any thread. Made in a turn of the actor that awaits it, once;
/// whoever brings the value has a copy. Any other use throws std::logic_error.
template <class Value>
class oneshot {
 public:
  /// `abandoned` is told, in a turn, where this ends without having given the value: to cancel what would
  /// bring it. What it throws is in the log.
  explicit oneshot(std::function<void()> abandoned = {})
      : home_(runtime::run_queue::require_current("a oneshot")),
        cell_(std::make_shared<internal::await_state<std::optional<Value>>>(std::nullopt)) {
    if (abandoned) farewell_ = std::make_unique<farewell>(std::move(abandoned), home_);
  }
  /// Without `abandoned`, which may hold who has the copy.
  oneshot(const oneshot& other) : home_(other.home_), cell_(other.cell_) {}
  oneshot(oneshot&&) noexcept = default;
  oneshot& operator=(const oneshot&) = delete;
  oneshot& operator=(oneshot&&) noexcept = default;
  ~oneshot() = default;

  /// The first one counts. Nothing happens where nobody waits any more.
  void set(Value value) const {
    require_valid();
    home_->post([cell = cell_, carried = std::make_shared<Value>(std::move(value))] {
      if (!cell->is_awaited() || cell->value) return;
      cell->value.emplace(std::move(*carried));
      cell->resume();
    });
  }

  auto operator co_await() const {
    struct awaiter {
      awaiter(const oneshot& of) : cell(of.cell_), unsaid(of.farewell_.get()) {}
      awaiter(awaiter&&) = delete;
      ~awaiter() { cell->abandon(); }
      bool await_ready() const noexcept { return cell->value.has_value(); }
      void await_suspend(std::coroutine_handle<> handler) { cell->suspend(handler); }
      Value await_resume() {
        if (unsaid != nullptr) unsaid->abandoned = nullptr;
        return std::move(*cell->value);
      }

      std::shared_ptr<internal::await_state<std::optional<Value>>> cell;
      farewell* unsaid;
    };
    require_valid();
    if (home_ != runtime::run_queue::current())
      throw std::logic_error("a oneshot was awaited by another service than the one that created it");
    if (!cell_->is_awaited() || cell_->is_suspended())
      throw std::logic_error("a oneshot was awaited twice; await it once");
    return awaiter(*this);
  }

 private:
  void require_valid() const {
    if (!cell_) throw std::logic_error("a oneshot was used after it was moved from; pass a copy instead");
  }

  /// Told at its end, unless that was taken away before.
  struct farewell {
    farewell(std::function<void()> what, std::shared_ptr<runtime::run_queue> where)
        : abandoned(std::move(what)), home(std::move(where)) {}
    farewell(farewell&&) = delete;
    ~farewell() {
      try {
        if (abandoned) abandoned();
      } catch (...) {
        home->post([thrown = std::current_exception()] { std::rethrow_exception(thrown); });
      }
    }
    std::function<void()> abandoned;
    std::shared_ptr<runtime::run_queue> home;
  };

  std::shared_ptr<runtime::run_queue> home_;
  std::shared_ptr<internal::await_state<std::optional<Value>>> cell_;
  std::unique_ptr<farewell> farewell_;
};

namespace internal {

/// What `work` gives, or what it throws, as `oneshot` can carry it.
template <class Work>
struct outcome_of {
  using value = std::invoke_result_t<Work&>;
  using kept = std::conditional_t<std::is_void_v<value>, std::monostate, value>;
  using carried = std::variant<std::exception_ptr, kept>;

  static carried run(Work& work) {
    try {
      if constexpr (std::is_void_v<value>)
        return work(), carried(std::in_place_index<1>);
      else
        return carried(std::in_place_index<1>, work());
    } catch (...) {
      return carried(std::in_place_index<0>, std::current_exception());
    }
  }
  static value take(carried what) {
    if (what.index() == 0) std::rethrow_exception(std::get<0>(what));
    if constexpr (!std::is_void_v<value>) return std::move(std::get<1>(what));
  }
};

/// g++ before 13 destroys twice what a lambda has captured that is written within the expression of a
/// co_await.
template <class Work>
inline constexpr bool survives_await =
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
    std::is_lvalue_reference_v<Work> || std::is_trivially_destructible_v<Work>;
#else
    true;
#endif
#define TROUPE_CAPTURES_AS_ARGUMENTS                                                             \
  "this g++ would destroy the lambda's captures twice: give them as arguments, on_thread(work, " \
  "arguments...)"

template <class Work, class... Arguments>
auto bound(Work&& work, Arguments&&... arguments) {
  return
      [work = std::decay_t<Work>(std::forward<Work>(work)),
       ... held = std::decay_t<Arguments>(std::forward<Arguments>(arguments))]() mutable -> decltype(auto) {
        return std::invoke(work, held...);
      };
}

/// `start` brings about that it runs, on some other thread.
template <class Work, class Start>
task<std::invoke_result_t<Work&>> elsewhere(Work work, Start start) {
  using outcome = outcome_of<Work>;
  const oneshot<typename outcome::carried> done;
  const auto shared = std::make_shared<Work>(std::move(work));
  start([done, shared] { done.set(outcome::run(*shared)); });
  co_return outcome::take(co_await done);
}

inline void start_blocking(std::function<void()> job) {
  if (const auto queued = runtime::run_queue::current()->run_blocking(std::move(job)); !queued)
    throw application_error(queued.error().code,
                            "on_thread cannot take more work (server.max_blocking_threads, "
                            "server.max_blocking_queue_size): " +
                                queued.error().message);
}

}  // namespace internal

/// Runs `work(arguments...)`, with copies of the arguments, on the node's pool for blocking work, and
/// rethrows its exceptions here. If all `server.max_blocking_threads` threads are busy, the job waits in a
/// queue of `server.max_blocking_queue_size` jobs. If that is full, awaiting throws application_error with
/// RESOURCE_EXHAUSTED. A stopping node waits for running jobs and discards queued ones. Only in a handler.
template <class Work, class... Arguments>
auto on_thread(Work&& work, Arguments&&... arguments) {
  static_assert(internal::survives_await<Work>, TROUPE_CAPTURES_AS_ARGUMENTS);
  return internal::elsewhere(internal::bound(std::forward<Work>(work), std::forward<Arguments>(arguments)...),
                             internal::start_blocking);
}

/// The same on the node's pool, whose threads are few (the option pool_threads): it must not block. The node
/// waits for it before it ends. Only in a handler.
template <class Work, class... Arguments>
auto on_pool(Work&& work, Arguments&&... arguments) {
  static_assert(internal::survives_await<Work>, TROUPE_CAPTURES_AS_ARGUMENTS);
  return internal::elsewhere(internal::bound(std::forward<Work>(work), std::forward<Arguments>(arguments)...),
                             [](auto run) { runtime::run_queue::current()->run_on_pool(std::move(run)); });
}

}  // namespace troupe
