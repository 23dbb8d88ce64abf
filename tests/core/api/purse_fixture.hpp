// A service in a simulation whose handlers wait as a test tells them, and that notices if one stops halfway.
#pragma once

#include <functional>
#include <map>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "coins.troupe.hpp"

namespace coins {

using namespace troupe;
using testing::simulation;

struct books;
using wait_function = std::function<task<>(context&, books&, const std::string& key)>;

/// What a test shares with its service.
struct books {
  wait_function wait;
  int taken = 0, returned = 0, running = 0;
  std::map<std::string, async_mutex> locks;
  async_semaphore permits{2};

  /// Returns the number of handlers that have ended without returning their coin.
  int lost() const { return taken - returned - running; }
};

class purse final : public PurseService {
 public:
  explicit purse(books* shared) : books_(*shared) {}

  task<> move(context& ctx, std::string key, std::uint64_t) override {
    return move_coin(ctx, std::move(key));
  }
  task<> moveInStream(context& ctx, std::string key, sink<std::string> items) override {
    co_await items.open();
    co_await move_coin(ctx, key);
  }
  task<> look(context& ctx, std::string key) override { return move_coin(ctx, std::move(key)); }
  task<> poll(context& ctx, std::string key) override { return move_coin(ctx, std::move(key)); }

 private:
  task<> move_coin(context& ctx, std::string key) {
    ++books_.taken;
    ++books_.running;
    KJ_DEFER(--books_.running);
    co_await books_.wait(ctx, books_, key);
    ++books_.returned;
  }

  books& books_;
};

inline task<> hold_lock(books& shared, std::string key, duration time) {
  const auto guard = co_await shared.locks[key].lock();
  co_await sleep(time);
}

/// Runs `test` with one `purse`, which is node 0.
inline void with_purse(const wait_function& wait,
                       const std::function<void(simulation&, books&, const client<Purse>&)>& test) {
  const auto outcome = testing::simulate(1, [&](simulation& sim) {
    auto& shared = sim.make_fixture<books>();
    shared.wait = wait;
    sim.options.server.max_blocking_threads = 2;
    test(sim, shared, sim.host<purse>(1, &shared));
  });
  CHECK_MESSAGE(outcome, outcome);
}

inline bool has_logged(const simulation& sim, const std::string& text) {
  return sim.log().find(text) != std::string::npos;
}

}  // namespace coins
