// Tests `topic<T>` and `subscription<T>` in deterministic simulations.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <troupe/actor_admin.troupe.hpp>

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
    const auto first = alerts.publish(smoke).wait();
    auto live = alerts.subscribe().result().wait();
    sim.wait(1s);
    const auto second = alerts.publish(fire).wait();
    const auto message = live.next().wait().value();
    sim.check(message.value == fire, "a new subscriber gets neither old messages nor the start marker");
    sim.check(message.position == second && live.position() == second, "the position is the publisher's");

    auto history = alerts.subscribe({.from_oldest = true}).result().wait();
    const auto oldest = history.next().wait().value();
    sim.check(oldest.value == smoke && next_value(history) == fire, "from_oldest replays all messages");
    sim.check(message.published - oldest.published >= 1s && message.published - oldest.published < 2s,
              "each message has the time at which it was published");
    auto resumed = alerts.subscribe({.after = first}).result().wait();
    sim.check(next_value(resumed) == fire, "a position selects the next message");
    const auto future = alerts.subscribe({.after = second + troupe::to_micros(1h)}).result().wait();
    sim.check(!future && future.error().code == troupe::code::out_of_range, "a future position is rejected");
  });
}

TEST_CASE("a subscription that has received nothing is continued from the position at which it started") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<std::string> lines(node, "chat");
    const auto start = lines.subscribe().wait().position();
    const auto first = lines.publish("first").wait();
    auto restarted = lines.subscribe({.after = start}).wait();
    sim.check(start != 0 && next_value(restarted) == "first", "a new subscription has a position at once");
    const auto position = lines.subscribe({.after = first}).result().wait().position();
    sim.check(position == first, "the subscription starts with its position");
    sim.check(lines.publish("second").result().wait(), "the message is published");
    auto continued = lines.subscribe({.after = position}).result().wait();
    sim.check(next_value(continued) == "second", "no message is skipped");
  });
}

TEST_CASE("a coroutine awaits the messages of a topic of strings") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<std::string> lines(node, "chat");
    sim.run(1, [&](std::size_t) -> troupe::task<> {
      auto messages = co_await lines.subscribe().result();
      const auto early = co_await troupe::with_timeout(1s, messages.next()).result();
      sim.check(!early && messages.position() != 0, "the start marker gives a position, but no message");
      for (const char* const text : {"hello", ""}) {
        const auto published = co_await lines.publish(text).result();
        const auto message = co_await messages.next();
        sim.check(message && message->value == text && message->position == *published, "the text arrives");
      }
    });
    sim.check(sim.client<troupe::topics::Topic>().publish("chat", "untyped").result().wait(),
              "text needs no type");
  });
}

TEST_CASE("an actor publishes a typed message only if its turn commits") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const auto matches = sim.client<Match>();
    auto scores = troupe::topic<Score>(node, "m").subscribe().result().wait();
    for (const bool is_offside : {false, true, false, false})
      sim.check(!matches.scoreAndPublish("m", is_offside).result().wait() == is_offside,
                "only an offside goal fails");
    for (std::uint64_t goals = 1; goals <= 3; ++goals)
      sim.check(next_value(scores).goals == goals, "each committed score is published once");
  });
}

TEST_CASE("a typed subscription follows its topic to other nodes") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<Score> scores(node, "m");
    auto messages = scores.subscribe().result().wait();
    // Each node is killed once, so the topic's owner is too.
    for (std::size_t victim = 0; victim < 3; ++victim) {
      sim.kill(victim);
      sim.check(scores.publish({.goals = victim}).result().wait(), "the owner accepts a message");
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
    sim.check(troupe::topic<Score>(node, "m").publish({.goals = 1}).result().wait(),
              "the first message sets the type");
    sim.check(is_rejected(troupe::topic<Alert>(node, "m").publish({}).result().wait()),
              "another struct is rejected");
    sim.check(is_rejected(troupe::topic<std::string>(node, "m").publish("1").result().wait()),
              "a string is rejected");
    auto alerts = troupe::topic<Alert>(node, "m").subscribe({.from_oldest = true}).result().wait();
    auto lines = troupe::topic<std::string>(node, "m").subscribe({.from_oldest = true}).result().wait();
    sim.check(is_next_unreadable(alerts, "type id") && is_next_unreadable(lines, "type id"),
              "a subscriber with another type gets an error");
  });
}

TEST_CASE("a malformed message fails one read, and the subscription continues after it") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    const troupe::topic<Alert> alerts(node, "plant-7");
    auto messages = alerts.subscribe().result().wait();
    const auto type_id = capnp::typeId<zero_copy::Alert>();
    const auto junk = sim.client<troupe::topics::Topic>()
                          .publish("plant-7", "", std::string_view("junk"), type_id)
                          .result()
                          .wait();
    sim.check(alerts.publish({.text = "fire"}).result().wait(), "a valid message follows");
    sim.check(is_next_unreadable(messages, "malformed"), "the read fails with DATA_LOSS");
    sim.check(messages.position() == junk.value(), "a new subscription would skip the message too");
    sim.check(next_value(messages).text == "fire", "the next read succeeds");
  });
}

TEST_CASE("a topic rejects a type that its host does not list") {
  simulate_with_node([](simulation&, const troupe::node& node) {
    const troupe::topic<Match::State> unlisted(node, "m");
    CHECK_THROWS_WITH_AS(unlisted.publish({}).wait(), doctest::Contains("host_topics<"), troupe::call_failed);
    CHECK(troupe::topic<Score>(node, "m").publish({}).result().wait());
  });
}

TEST_CASE("the admin service shows typed messages as JSON") {
  simulate_with_node([](simulation& sim, const troupe::node& node) {
    troupe::topic<Alert>(node, "plant-7").publish({.text = "fire", .level = 2}).wait();
    const auto admin = sim.client<troupe::admin::ActorAdmin>();
    const auto page = admin.listItems("troupe.Topic", "plant-7", "messages", capnp::Data::Reader()).wait();
    const auto whole = admin.inspect("troupe.Topic", "plant-7").wait();
    for (const auto json : {page->getItems()[0], whole->getJson()})
      CHECK(doctest::String(json.cStr()) == doctest::Contains(R"("message": {"text":"fire","level":2})"));
  });
}

}  // namespace push
