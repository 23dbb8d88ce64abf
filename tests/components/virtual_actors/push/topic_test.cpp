// Tests topics in deterministic simulations. To try more random seeds, set TROUPE_SEEDS.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/actor_admin.troupe.hpp>

#include "match.hpp"

namespace push {

namespace {

using troupe::topics::Topic;
using topic_client = troupe::client<Topic>;

void simulate_topics(std::uint64_t seeds, const simulation::test& test) {
  const auto outcome = troupe::testing::simulate(seeds, test);
  CHECK_MESSAGE(outcome, outcome);
}

topic_client add_topic_hosts(simulation& sim, const troupe::topic_options& options, std::size_t nodes = 1) {
  troupe::service_config config;
  if (nodes == 1) config.actors.lease = 1min;  // makes long waits cheaper to simulate
  if (nodes > 1) config.instances = 3;
  sim.add("host", nodes, [store = store_of(sim), options, config](troupe::node& node) {
    troupe::host_topics(node, store, options, config);
  });
  return sim.client<Topic>();
}

std::uint64_t publish(const topic_client& topics, const std::string& text) {
  return topics.publish("news", text).wait();
}

std::string next_text(auto& messages) {
  const auto message = messages.next().wait().value();
  return message.is_start ? "(start)" : message.text;
}

/// Returns the position of a new subscription's start marker.
std::uint64_t start_position(const topic_client& topics) {
  auto messages = topics.subscribe("news").wait();
  return messages.next().wait().value().position;
}

bool is_out_of_range(const topic_client& topics, std::uint64_t position) {
  const auto messages = topics.subscribe("news", position).result().wait();
  return !messages && messages.error().code == troupe::code::out_of_range;
}

/// Streams the topic that belongs to the calling user.
class inbox final : public InboxService {
 public:
  troupe::task<> watch(troupe::context& ctx, std::uint64_t after,
                       troupe::sink<troupe::topics::Message> messages) override {
    const auto topic = "inbox/" + ctx.user()->subject();
    auto source = co_await ctx.client<troupe::topics::Topic>().subscribe(ctx, topic, after);
    co_await messages.open();
    while (const auto message = co_await source.next()) co_await messages.send(*message);
  }
};

/// Reads the messages "1" to `count` after `position`. It subscribes again whenever an
/// outage outlasts the router's own attempts to resume the stream.
troupe::task<> read_numbers(simulation& sim, topic_client topics, std::uint64_t position, int count) {
  for (int expected = 1; expected <= count;) {
    try {
      auto messages = co_await topics.subscribe("news", position).result();
      while (expected <= count) {
        const auto message = (co_await messages.next()).value();
        sim.check(message.text == std::to_string(expected++), "each message arrives once and in order");
        position = message.position;
      }
    } catch (const troupe::call_failed& failure) {
      sim.check(failure.error().code != troupe::code::out_of_range, failure.what());
    }
    co_await troupe::sleep(500ms);
  }
}

troupe::task<> publish_numbers(topic_client topics, int count) {
  for (int number = 1; number <= count;) {
    const auto text = std::to_string(number);
    const auto reply = co_await topics.publish("news", text).metadata("idempotency-key", text).result();
    if (reply) ++number;
    co_await troupe::sleep(1s);
  }
}

troupe::task<> score_goals(troupe::client<Match> matches, int count) {
  for (int goal = 1; goal <= count;) {
    const auto key = std::to_string(goal);
    const auto reply = co_await matches.score("m").metadata("idempotency-key", key).result();
    if (reply) ++goal;
    co_await troupe::sleep(1s);
  }
}

troupe::task<> watch_goals(simulation& sim, troupe::client<Match> matches, std::uint64_t count) {
  for (std::uint64_t goals = 0; goals < count;) {
    try {
      auto scores = co_await matches.watch("m", goals).result();
      while (goals < count) {
        const auto score = (co_await scores.next()).value();
        sim.check(score.goals > goals && score.goals <= count, "the score only rises");
        goals = score.goals;
      }
    } catch (const troupe::call_failed&) {  // an outage has outlasted the router's attempts
    }
    co_await troupe::sleep(500ms);
  }
}

}  // namespace

TEST_CASE("a subscriber starts from now, from the oldest message or after a position") {
  simulate_topics(1, [](simulation& sim) {
    sim.add("host", 1, [store = store_of(sim)](troupe::node& node) {
      troupe::host_topics(node, store, {.max_messages = 100, .max_age = 10min});
    });
    const auto topics = sim.client<troupe::topics::Topic>();
    const auto first = topics.publish("news", "hello").wait();
    auto messages = topics.subscribe("news").wait();
    const auto start = messages.next().wait();  // the subscription is in effect from here on
    publish(topics, "world");
    sim.check(start.value().is_start && next_text(messages) == "world",
              "a new subscriber skips old messages");
    auto history = topics.subscribe("news", 0, true).wait();
    for (const auto* text : {"(start)", "hello", "world"})
      sim.check(next_text(history) == text, "fromOldest replays the retained messages");
    auto resumed = topics.subscribe("news", first).wait();
    sim.check(next_text(resumed) == "world", "a position selects the next message");
    sim.check(is_out_of_range(topics, first + troupe::to_micros(1h)), "a future position is rejected");
  });
}

TEST_CASE("retention is limited by count, size and age") {
  simulate_topics(1, [](simulation& sim) {
    const auto topics = add_topic_hosts(sim, {.max_messages = 3, .max_bytes = 1000, .max_age = 10s});
    const auto empty = start_position(topics);
    const auto first = publish(topics, "a");
    for (const auto* text : {"b", "c"}) publish(topics, text);
    sim.check(!is_out_of_range(topics, empty), "three messages are retained");
    const auto fourth = publish(topics, "d");
    sim.check(is_out_of_range(topics, empty) && !is_out_of_range(topics, first),
              "the fourth drops the first");
    const auto last = publish(topics, std::string(1000, 'x'));
    sim.check(is_out_of_range(topics, first), "a large message drops all others");
    const auto oversized = topics.publish("news", std::string(1001, 'x')).result().wait();
    sim.check(!oversized && oversized.error().code == troupe::code::invalid_argument, "its size is limited");
    sim.wait(9s);
    sim.check(!is_out_of_range(topics, fourth), "a message is retained until max_age");
    sim.wait(3s);
    sim.check(is_out_of_range(topics, fourth), "an old message is dropped without another publish");
    sim.check(!is_out_of_range(topics, last), "a subscriber that has missed nothing can still resume");
  });
}

TEST_CASE("an idle topic is deleted, and its positions are neither accepted nor repeated" *
          doctest::test_suite("slow")) {
  simulate_topics(1, [](simulation& sim) {
    const auto topics = add_topic_hosts(sim, {.idle_expiry = 1h});
    const auto empty = start_position(topics);
    const auto old_position = publish(topics, "old");
    auto messages = topics.subscribe("news", old_position).wait();
    sim.wait(59min);
    sim.check(final_code(messages) == troupe::code::out_of_range, "the deletion ends the subscription");
    sim.check(publish(topics, "new") > old_position + 1, "the new topic has higher positions");
    sim.check(is_out_of_range(topics, old_position) && is_out_of_range(topics, empty),
              "positions from before the deletion are rejected");
  });
}

TEST_CASE("a subscriber that has received no message notices that an operator has deleted its topic") {
  simulate_topics(1, [](simulation& sim) {
    const auto topics = add_topic_hosts(sim, {});
    const auto empty = start_position(topics);
    publish(topics, "missed");
    (void)sim.client<troupe::admin::ActorAdmin>().deleteActor("troupe.Topic", "news").wait();
    sim.check(is_out_of_range(topics, empty), "the position is rejected");
    const auto saved =
        sim.client<troupe::admin::ActorAdmin>().inspect("troupe.Topic", "news").result().wait();
    sim.check(!saved && saved.error().code == troupe::code::not_found, "the topic stays deleted");
    publish(topics, "new");
    sim.check(is_out_of_range(topics, empty), "the new topic rejects it too");
  });
}

TEST_CASE("a subscriber whose last message was lost by the store gets an error instead of a gap") {
  simulate_topics(1, [](simulation& sim) {
    const auto topics = add_topic_hosts(sim, {});
    const auto kept = publish(topics, "kept");
    troupe::storage::row backup, current;
    store_of(sim)->load({"troupe.Topic", "news"}, [&](const auto& loaded) { backup = loaded.value(); });
    const auto lost = publish(topics, "lost");
    sim.drain(0);
    store_of(sim)->load({"troupe.Topic", "news"}, [&](const auto& loaded) { current = loaded.value(); });
    backup.version = current.version + 1;
    store_of(sim)->save({backup, current.version},
                        [](const auto&) {});  // the next message replaces the lost entry
    sim.restart(0);
    for (const auto* text : {"a", "b"}) publish(topics, text);
    sim.check(is_out_of_range(topics, lost) && !is_out_of_range(topics, kept),
              "only the lost position fails");
  });
}

TEST_CASE("a slow subscriber delays no other, and fails once it is behind the retention") {
  simulate_topics(1, [](simulation& sim) {
    const auto topics = add_topic_hosts(sim, {.max_messages = 2});
    const auto start = publish(topics, "first");
    auto slow = topics.subscribe("news", start).wait();
    auto fast = topics.subscribe("news", start).wait();
    const std::string text(100'000, 'x');
    for (int i = 0; i < 20; ++i) {
      publish(topics, text);
      sim.check(next_text(fast) == text, "the fast subscriber gets every message");
    }
    sim.check(final_code(slow) == troupe::code::out_of_range, "the slow subscriber gets an error");
  });
}

TEST_CASE("a subscriber that fails over before its first message misses nothing") {
  simulate_topics(1, [](simulation& sim) {
    const auto topics = add_topic_hosts(sim, {}, 3);
    auto messages = topics.subscribe("news").wait();
    sim.wait(1s);
    for (std::size_t i = 0; i < 3; ++i) sim.kill(i);
    for (std::size_t i = 0; i < 3; ++i) sim.restart(i);
    sim.check(sim.eventually([&] { return topics.publish("news", "hello").result().wait(); }, 60s),
              "a publish succeeds");
    for (const auto* text : {"(start)", "hello"}) sim.check(next_text(messages) == text, "nothing is missed");
  });
}

TEST_CASE("an actor publishes a durable message, and a service authorizes each topic") {
  simulate_topics(1, [](simulation& sim) {
    host_matches(sim);
    auto messages = sim.host<inbox>().watch(0).as_user(troupe::end_user("ann")).result().wait();
    sim.check(next_text(messages) == "(start)", "the service forwards the start marker");
    for (const auto* topic : {"inbox/bob", "inbox/ann"})
      sim.check(sim.client<Match>().announce(topic).result().wait(), "the actor sends its message");
    sim.check(next_text(messages) == "full time", "the user gets the message");
  });
}

TEST_CASE("host_topics rejects an option that is out of range") {
  simulate_topics(1, [](simulation& sim) {
    CHECK_THROWS_WITH_AS(add_topic_hosts(sim, {.max_messages = 0}), doctest::Contains("max_messages"),
                         troupe::start_error);
  });
}

TEST_CASE("200 subscribers see every message once and in order while owners are killed and drained" *
          doctest::test_suite("slow")) {
  simulate_topics(1, [](simulation& sim) {
    constexpr std::size_t subscribers = 200;
    constexpr int rounds = 6, messages_per_round = 3;
    const auto topics = add_topic_hosts(sim, {}, 3);
    std::vector<decltype(topics.subscribe("news").result().wait())> streams;
    for (std::size_t i = 0; i < subscribers; ++i) streams.push_back(topics.subscribe("news").result().wait());
    int acknowledged = 0;
    // Each node is killed once and drained once, so the topic's owner is too.
    for (int round = 0; round < rounds; ++round) {
      const auto victim = static_cast<std::size_t>(round % 3);
      const auto text = [&](int i) { return std::to_string(round * messages_per_round + i); };
      publish(topics, text(0));
      topics.publish("news", text(1)).then([&](auto reply) { acknowledged += static_cast<bool>(reply); });
      round < 3 ? sim.kill(victim) : sim.drain(victim);
      sim.check(sim.eventually([&] { return acknowledged > round; }, 20s), "the publish in flight succeeds");
      publish(topics, text(2));
      sim.restart(victim);
      sim.wait(8s);  // the node takes its shards back
    }
    publish(topics, "end");
    for (auto& messages : streams) {
      sim.check(next_text(messages) == "(start)", "the stream has one start marker");
      for (int i = 0; i < rounds * messages_per_round; ++i)
        sim.check(next_text(messages) == std::to_string(i), "each message arrives once and in order");
      sim.check(next_text(messages) == "end", "no message follows twice");
    }
  });
}

TEST_CASE("the admin service lists the subscribers of a topic with their lag, until they leave") {
  simulate_topics(1, [](simulation& sim) {
    const auto topics = add_topic_hosts(sim, {.max_bytes = 4u << 20});
    const auto list_topics = [&] { return sim.client<troupe::admin::ActorAdmin>().topics().result().wait(); };
    {
      const auto stalled = topics.subscribe("news").result().wait();
      (void)topics.publish("weather", "rain").result().wait();
      for (int i = 0; i < 10; ++i) publish(topics, std::string(100'000, 'x'));
      const auto current = topics.subscribe("news").result().wait();
      sim.wait(3s);
      const auto listed = list_topics();
      REQUIRE(listed->getTotal() == 2);
      const auto news = listed->getTopics()[0];
      CHECK(news.getMessages() == 10);
      REQUIRE(news.getSubscriberCount() == 2);
      CHECK(news.getSubscribers()[0].getLagMessages() == 7);  // the initial flow-control window holds three
      CHECK(news.getSubscribers()[0].getLagMicros() >= 3'000'000);
      CHECK(news.getSubscribers()[1].getLagMessages() == 0);
    }
    sim.wait(1s);
    const auto listed = list_topics();
    CHECK(listed->getTopics()[0].getSubscriberCount() == 0);
  });
}

TEST_CASE("streams and topics lose and repeat nothing under random faults" * doctest::test_suite("slow")) {
  simulate_topics(6, [](simulation& sim) {
    constexpr int count = 25;
    host_matches(sim);
    const auto topics = sim.client<Topic>();
    const auto start = start_position(topics);
    sim.start_faults();
    sim.run(7, [&](std::size_t user) {
      if (user == 0) return publish_numbers(topics, count);
      if (user == 1) return score_goals(sim.client<Match>(), count);
      if (user <= 3) return watch_goals(sim, sim.client<Match>(), count);
      return read_numbers(sim, topics, start, count);
    });
    sim.stop_faults();
  });
}

}  // namespace push
