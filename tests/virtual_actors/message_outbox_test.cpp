// Tests the order, the retries and the limits of durable messages.
#include "virtual_actors/message_outbox.hpp"

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::virtual_actors;

struct outbox_fixture {
  result<void> send(std::uint64_t receiver, const char* method, duration delay = 0s) {
    capnp::MallocMessageBuilder builder;
    auto root = builder.initRoot<stored::MessageCall>();
    root.setAffinity(receiver);
    root.setMethod(method);
    return outbox.add(flat_struct(root.asReader()), delay > 0s ? now + to_micros(delay) : 0, now);
  }
  /// Ends all attempts in flight with `status`, waits for `delay`, and returns the methods that then start.
  std::string advance(code status = code::ok, duration delay = 0s) {
    std::vector<delivery_outcome> outcomes;
    for (const auto& message : outbox.messages)
      if (message.is_in_flight)
        outcomes.push_back(
            {message.id, status != code::ok ? std::optional(error{status, "no"}) : std::nullopt});
    std::string started;
    for (const auto wait : {duration::zero(), delay}) {
      const auto effects = outbox.advance(std::exchange(outcomes, {}), now += to_micros(wait), settings);
      for (const auto& message : effects.started) started += message.target().getMethod().cStr();
      dead_letters += effects.dead.size();
    }
    return started;
  }

  message_outbox outbox;
  sharding::options settings;
  std::uint64_t now = 1;
  std::size_t dead_letters = 0;
};

}  // namespace

TEST_CASE_FIXTURE(outbox_fixture,
                  "messages to one receiver go one at a time, and a delayed one blocks none") {
  REQUIRE((send(1, "z", 1h) && send(1, "a") && send(1, "b") && send(2, "c")));
  CHECK(advance() == "ac");
  CHECK(!outbox.next_due(message_outbox::attempts_in_flight::ignore));
  CHECK(outbox.next_due(message_outbox::attempts_in_flight::assume_lost) == now + to_micros(1s));
  CHECK(advance() == "b");
  CHECK(advance(code::ok, 59min) == "");
  CHECK(advance(code::ok, 1min) == "z");
  CHECK(advance() == "");
  CHECK(outbox.messages.empty());
}

TEST_CASE_FIXTURE(outbox_fixture, "a failing message holds back the next one until it is a dead letter") {
  settings.max_attempts = 3;
  REQUIRE((send(1, "a") && send(1, "b")));
  CHECK(advance() == "a");
  SUBCASE("the attempts run out") {
    CHECK(advance(code::unavailable, 1s) == "a");
    CHECK(advance(code::unavailable, 3s) == "");
    CHECK(advance(code::unavailable, 1s) == "a");
    CHECK(advance(code::unavailable) == "b");
  }
  SUBCASE("the receiver rejects it") { CHECK(advance(code::invalid_argument) == "b"); }
  SUBCASE("it times out") { CHECK(advance(code::unavailable, settings.message_timeout) == "b"); }
  CHECK(advance(code::ok, 24h) == "");
  CHECK(dead_letters == 1);
  CHECK(outbox.messages.size() == 1);
}

TEST_CASE_FIXTURE(outbox_fixture, "a full outbox rejects further messages") {
  for (std::size_t i = 0; i < message_outbox::max_messages; ++i) REQUIRE(send(i, "a"));
  CHECK(send(1, "a").error().code == code::resource_exhausted);
}
