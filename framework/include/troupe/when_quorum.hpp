// As many answers of several calls as are needed: two of three replicas, the first of five.
//
//   for (auto& answer : co_await when_quorum(2, std::move(asked)))      // in the order of `asked`
//     if (answer && *answer) ...
//
// The handler goes on once so many calls have succeeded, or so many have failed that the others are too few.
// Those others are withdrawn then: nothing is there in their place.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/client.hpp>
#include <troupe/detail/api/await_state.hpp>

namespace troupe {

namespace internal {

template <class Response>
struct quorum {
  std::size_t missing;  // answers, until there are enough
  std::size_t spare;    // calls that may fail
  bool is_decided;
  std::vector<std::optional<Response>> answers;
  std::vector<pending_call> made;

  void take(std::size_t which, Response answer) {
    if (!answer && spare == 0)
      is_decided = true;
    else
      --(answer ? missing : spare);
    answers[which].emplace(std::move(answer));
    is_decided = is_decided || missing == 0;
  }
};

}  // namespace internal

/// Only in a handler. More than there are calls means all of them.
template <class Results, class Response>
auto when_quorum(std::size_t enough, std::vector<call<Results, Response>> calls) {
  using quorum = internal::quorum<Response>;
  class awaiter : public internal::resumable<quorum> {
   public:
    awaiter(std::size_t enough, std::vector<call<Results, Response>> calls)
        : internal::resumable<quorum>(
              {enough, calls.size() - enough, enough == 0, decltype(quorum::answers)(calls.size()), {}}),
          calls_(std::move(calls)) {}

    bool await_ready() const noexcept { return this->cell_->value.is_decided; }
    bool await_suspend(std::coroutine_handle<> handler) {
      const auto cell = this->cell_;
      auto& all = cell->value;
      all.made.reserve(calls_.size());
      for (std::size_t i = 0; i < calls_.size() && !all.is_decided; ++i) {
        all.made.push_back(std::move(calls_[i]).start([cell, i](Response answer) {
          if (!cell->is_awaited() || cell->value.is_decided) return;
          cell->value.take(i, std::move(answer));
          if (i < cell->value.made.size()) cell->value.made[i].detach();
          if (cell->value.is_decided) cell->resume();
        }));
        // It may have been answered while it was made.
        if (all.answers[i]) all.made[i].detach();
      }
      if (!all.is_decided) cell->suspend(handler);
      return !all.is_decided;
    }
    std::vector<std::optional<Response>> await_resume() {
      this->cell_->value.made.clear();
      return std::move(this->cell_->value.answers);
    }

   private:
    std::vector<call<Results, Response>> calls_;
  };
  enough = std::min(enough, calls.size());
  return awaiter(enough, std::move(calls));
}

}  // namespace troupe
