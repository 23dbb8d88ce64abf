// Tests `topic<T>` and `subscription<T>` in deterministic simulations.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include "match.hpp"

namespace push {

namespace {

/// Runs `test` with three nodes that host matches and topics, and passes it a fourth node.
void simulate_with_node(void (*test)(simulation&, const troupe::node&)) {
  const auto outcome = troupe::testing::simulate(1, [test](simulation& sim) {
    host_matches(sim);
    const auto callers = sim.add("caller", 1, [](troupe::node&) {});
    test(sim, sim[callers.front()]);
  });
  CHECK_MESSAGE(outcome, outcome);
}

template <class T>
T next_value(troupe::subscription<T>& messages) {
  return messages.next().wait().value().value;
}

/// Returns true if reading the next message fails with DATA_LOSS, and the error contains `text`.
bool is_next_unreadable(auto& messages, const std::string& text) {
  try {
    (void)messages.next().wait();
  } catch (const troupe::call_failed& failure) {
    return failure.error().code == troupe::code::data_loss &&
           failure.error().message.find(text) != std::string::npos;
  }
  return false;
}

}  // namespace

TEST_CASE("a typed subscriber starts from now, from the oldest message or after a position") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<Alert> alerts(node, "plant-7");
    const Alert smoke{.text = "smoke", .level = 1}, fire{.text = "fire", .level = 2};
    const auto first = alerts.publish(smoke).wait().value();
    auto live = alerts.subscribe().wait();
    sim.wait(1s);
    const auto second = alerts.publish(fire).wait().value();
    const auto message = live.next().wait().value();
    sim.check(message.value == fire, "a new subscriber gets neither old messages nor the start marker");
    sim.check(message.position == second && live.position() == second, "the position is the publisher's");

    auto history = alerts.subscribe({.from_oldest = true}).wait();
    const auto oldest = history.next().wait().value();
    sim.check(oldest.value == smoke && next_value(history) == fire, "from_oldest replays all messages");
    sim.check(message.published - oldest.published >= 1s && message.published - oldest.published < 2s,
              "each message has the time at which it was published");
    auto resumed = alerts.subscribe({.after = first}).wait();
    sim.check(next_value(resumed) == fire, "a position selects the next message");
    const auto future = alerts.subscribe({.after = second + troupe::to_micros(1h)}).wait();
    sim.check(!future && future.error().code == troupe::code::out_of_range, "a future position is rejected");
  });
}

TEST_CASE("a subscription that has received nothing is continued from the position at which it started") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<std::string> lines(node, "chat");
    const auto first = lines.publish("first").wait().value();
    const auto position = lines.subscribe({.after = first}).wait().position();
    sim.check(position == first, "the subscription starts with its position");
    sim.check(lines.publish("second").wait(), "the message is published");
    auto continued = lines.subscribe({.after = position}).wait();
    sim.check(next_value(continued) == "second", "no message is skipped");
  });
}

TEST_CASE("a coroutine awaits the messages of a topic of strings") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<std::string> lines(node, "chat");
    sim.run(1, [&](std::size_t) -> troupe::task<> {
      auto messages = co_await lines.subscribe();
      const auto early = co_await troupe::with_timeout(1s, messages.next());
      sim.check(!early && messages.position() != 0, "the start marker gives a position, but no message");
      for (const char* const text : {"hello", ""}) {
        const auto published = co_await lines.publish(text);
        const auto message = co_await messages.next();
        sim.check(message && message->value == text && message->position == *published, "the text arrives");
      }
    });
    sim.check(sim.client<troupe::topics::Topic>().publish("chat", "untyped").wait(), "text needs no type");
  });
}

TEST_CASE("an actor publishes a typed message only if its turn commits") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const auto matches = sim.client<Match>();
    auto scores = troupe::topic<Score>(node, "m").subscribe().wait();
    for (const bool is_offside : {false, true, false, false})
      sim.check(!matches.scoreAndPublish("m", is_offside).wait() == is_offside, "only an offside goal fails");
    for (std::uint64_t goals = 1; goals <= 3; ++goals)
      sim.check(next_value(scores).goals == goals, "each committed score is published once");
  });
}

TEST_CASE("a typed subscription follows its topic to other nodes") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<Score> scores(node, "m");
    auto messages = scores.subscribe().wait();
    // Each node is killed once, so the topic's owner is too.
    for (std::size_t victim = 0; victim < 3; ++victim) {
      sim.kill(victim);
      sim.check(scores.publish({.goals = victim}).wait(), "the owner accepts a message");
      sim.check(next_value(messages).goals == victim, "each message arrives once and in order");
      sim.restart(victim);
      sim.wait(8s);  // the node takes its shards back
    }
  });
}

TEST_CASE("a topic keeps the type of its first message") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const auto is_rejected = [](const auto& reply) {
      return !reply && reply.error().code == troupe::code::failed_precondition;
    };
    sim.check(troupe::topic<Score>(node, "m").publish({.goals = 1}).wait(),
              "the first message sets the type");
    sim.check(is_rejected(troupe::topic<Alert>(node, "m").publish({}).wait()), "another struct is rejected");
    sim.check(is_rejected(troupe::topic<std::string>(node, "m").publish("1").wait()), "a string is rejected");
    auto alerts = troupe::topic<Alert>(node, "m").subscribe({.from_oldest = true}).wait();
    auto lines = troupe::topic<std::string>(node, "m").subscribe({.from_oldest = true}).wait();
    sim.check(is_next_unreadable(alerts, "type id") && is_next_unreadable(lines, "type id"),
              "a subscriber with another type gets an error");
  });
}

TEST_CASE("a malformed message fails one read, and the subscription continues after it") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<Alert> alerts(node, "plant-7");
    auto messages = alerts.subscribe().wait();
    const auto type_id = capnp::typeId<zero_copy::Alert>();
    const auto junk =
        sim.client<troupe::topics::Topic>().publish("plant-7", "", std::string_view("junk"), type_id).wait();
    sim.check(alerts.publish({.text = "fire"}).wait(), "a valid message follows");
    sim.check(is_next_unreadable(messages, "malformed"), "the read fails with DATA_LOSS");
    sim.check(messages.position() == junk.value(), "a new subscription would skip the message too");
    sim.check(next_value(messages).text == "fire", "the next read succeeds");
  });
}

}  // namespace push
