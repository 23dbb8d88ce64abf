// The services and helpers that the interceptor tests share.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/interceptor.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "kiosk.troupe.hpp"

namespace kiosk {

using namespace troupe;
using testing::simulation;
/// What the interceptors and handlers of a test did, in order.
using journal = std::vector<std::string>;

class kiosk_service final : public KioskService {
 public:
  explicit kiosk_service(journal* events) : events_(*events) {}

  task<std::string> ask(context& ctx, std::string text) override {
    events_.push_back(text);
    if (text == "fail") {
      ctx.fail(code::not_found, "no such form");
      co_return {};
    }
    if (text == "throw") throw std::runtime_error("out of ink");
    if (text == "restart") throw restart_service("out of order");
    if (text == "slow") co_await troupe::sleep(1s);
    if (text == "event") {
      async_event event;
      ctx.after(1s, [event](context&) mutable -> task<> { co_return event.set(); });
      co_await event.wait();
    }
    co_return std::string(text == "token" ? ctx.metadata("token") : text);
  }
  task<> ticks(context& ctx, std::uint64_t to, std::uint64_t after, sink<Tick> output) override {
    for (Tick tick{.value = after + 1}; tick.value <= to; ++tick.value) {
      if (tick.value == 13) co_return ctx.fail(code::out_of_range, "unlucky");
      co_await output.send(tick);
      co_await troupe::sleep(1s);
    }
  }
  task<std::uint32_t> count(context&, source<std::string> words) override {
    std::uint32_t word_count = 0;
    while (const auto word = co_await words.next()) ++word_count;
    co_return word_count;
  }

 private:
  journal& events_;
};

/// An interceptor that calls a function, which may be a coroutine lambda with captures.
template <class Base, class View>
class function_interceptor final : public Base {
 public:
  explicit function_interceptor(std::function<task<>(context&, View&)> body) : body_(std::move(body)) {}
  task<> intercept(context& ctx, View& view) override { return body_(ctx, view); }

 private:
  std::function<task<>(context&, View&)> body_;
};

inline std::shared_ptr<server_interceptor> on_request(
    std::function<task<>(context&, intercepted_request&)> body) {
  return std::make_shared<function_interceptor<server_interceptor, intercepted_request>>(std::move(body));
}

inline std::shared_ptr<client_interceptor> on_call(std::function<task<>(context&, intercepted_call&)> body) {
  return std::make_shared<function_interceptor<client_interceptor, intercepted_call>>(std::move(body));
}

/// Records "NAME>" before `proceed`, and "NAME<STATUS" after it.
inline auto recorder(journal& events, std::string name) {
  return [&events, name = std::move(name)](context&, intercepted_rpc& rpc) -> task<> {
    events.push_back(name + ">");
    const auto status = co_await rpc.proceed();
    events.push_back(name + "<" + to_string(status));
  };
}

/// Never finishes and ignores cancellation. Records "destroyed" when its coroutine is destroyed.
inline task<> hang(journal& events) {
  KJ_DEFER(events.push_back("destroyed"));
  co_await std::suspend_always();
}

/// Runs `test` in a simulation, with a journal that outlives the nodes.
inline void simulate_with_journal(const std::function<void(simulation&, journal&)>& test) {
  const auto outcome = testing::simulate(1, [&](simulation& sim) { test(sim, sim.make_fixture<journal>()); });
  CHECK_MESSAGE(static_cast<bool>(outcome), outcome);
}

template <class Response>
code status_of(const Response& reply) {
  return reply ? code::ok : reply.error().code;
}

/// Returns the text of a response to `ask`, or its error.
inline std::string text_of(const response<std::string>& reply) {
  return reply ? *reply : reply.error().describe();
}

/// Reads a stream to its end, and returns the number of items and the final status.
template <class Stream>
std::pair<int, code> read_to_end(Stream stream) {
  int items = 0;
  try {
    while (stream.next().wait()) ++items;
  } catch (const call_failed& failed) {
    return {items, failed.error().code};
  }
  return {items, code::ok};
}

inline std::size_t count_in_log(const simulation& sim, const std::string& text) {
  const auto log = sim.log();
  std::size_t count = 0;
  for (auto at = log.find(text); at != std::string::npos; at = log.find(text, at + 1)) ++count;
  return count;
}

}  // namespace kiosk
