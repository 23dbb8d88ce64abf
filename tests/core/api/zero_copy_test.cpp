// Tests the stubs, handlers and streams that use Readers and Builders, with each other and with their
// counterparts that use values.
#include <cstdint>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include "core/api/booking.hpp"
#include "core/api/node_pair.hpp"
#include "feed.troupe.hpp"
#include "store.troupe.hpp"

using namespace troupe;

namespace {

class zero_copy_bench final : public lab::BenchService {
  task<> echo(context&, EchoParams::Reader params, EchoResults::Builder results) override {
    results.setText(params.getText());
    co_return;
  }

  task<> put(context&, PutParams::Reader params, PutResults::Builder results) override {
    results.setPieces(params.getItem().getPieces());
    co_return;
  }

  task<> fail(context& ctx, FailParams::Reader params, FailResults::Builder results) override {
    results.setText("never to be seen");
    if (params.getHow() == "results") results.initText((1u << 29) + 8);
    co_return ctx.fail(code::out_of_range, "beyond the shelf");
  }

  /// Reads its parameters after a nested call.
  task<> relay(context& ctx, RelayParams::Reader params, RelayResults::Builder results) override {
    const auto bench = ctx.client<lab::zero_copy::Bench>();
    const auto reply =
        co_await bench.echo(ctx, [&](auto nested) { nested.setText(params.getHow()); }).result();
    results.setText(kj::str(params.getHow(), " ", reply.value().getText()));
  }

  task<> walk(context&, WalkParams::Reader params, WalkResults::Builder results) override {
    for (auto tree = params.getTree(); tree.hasChild(); tree = tree.getChild())
      results.setDepth(results.getDepth() + 1);
    co_return;
  }
};

class zero_copy_feed final : public feed::FeedService {
  task<> count(context&, CountParams::Reader params, CountResults::Builder results,
               sink<feed::zero_copy::Number> numbers) override {
    results.setFrom(1);
    for (std::uint64_t value = 1; value <= params.getTo(); ++value)
      co_await numbers.send([&](feed::Number::Builder number) {
        number.setValue(value);
        number.initBytes(params.getBytes());
      });
  }

  task<> words(context&, WordsParams::Reader params, WordsResults::Builder,
               sink<capnp::Text> words) override {
    co_await words.send("first");
    co_await words.send(params.getText());
  }

  task<> rows(context&, RowsParams::Reader, RowsResults::Builder,
              sink<capnp::List<std::uint16_t>> rows) override {
    capnp::MallocMessageBuilder message;
    auto row = message.initRoot<capnp::AnyPointer>().initAs<capnp::List<std::uint16_t>>(3);
    row.set(0, 7);
    co_await rows.send(row.asReader());
  }

  task<> sum(context& ctx, SumParams::Reader params, SumResults::Builder results) override {
    const auto feeds = ctx.client<feed::zero_copy::Feed>();
    auto numbers = co_await feeds.count(ctx, params.getTo(), 0).result();
    while (const auto number = co_await numbers.next()) results.setSum(results.getSum() + number->getValue());
  }
};

class zero_copy_store final : public store::StoreService {
  task<> append(context&, AppendParams::Reader, AppendResults::Builder results,
                source<capnp::Data> parts) override {
    while (const auto part = co_await parts.next()) results.setBytes(results.getBytes() + part->size());
  }

  task<> add(context&, AddParams::Reader, AddResults::Builder results,
             source<store::zero_copy::Mark> marks) override {
    while (const auto mark = co_await marks.next()) results.setSum(results.getSum() + mark->getValue());
  }

  task<> talk(context&, TalkParams::Reader params, TalkResults::Builder results, source<capnp::Text> input,
              sink<capnp::Text> output) override {
    results.setTopic(params.getGreeting());
    while (const auto line = co_await input.next()) co_await output.send(*line);
  }
};

class zero_copy_desk final : public booking::DeskService {
  task<> book(context& ctx, BookParams::Reader, BookResults::Builder) override {
    const auto details = error_details::make<booking::zero_copy::Error>([](auto error) {
      error.setWaitSeconds(30);
      error.setReason("rush hour");
    });
    co_return ctx.fail(code::not_found, "no driver", details);
  }
};

/// A server whose handlers all use Readers and Builders, and a node that calls them.
struct zero_copy_pair {
  zero_copy_pair() {
    server.host<zero_copy_bench>();
    server.host<zero_copy_feed>();
    server.host<zero_copy_store>();
    server.host<zero_copy_desk>();
    for (const auto* service : {"lab.Bench", "feed.Feed", "store.Store", "booking.Desk"})
      REQUIRE(lab::eventually([&] { return lab::known_replica_count(caller, service) == 1; }));
  }

  node server{lab::options_of("server")};
  node caller{lab::options_of("caller", {lab::address_of(server)})};
  client<lab::zero_copy::Bench> bench = caller.client<lab::zero_copy::Bench>();
  client<feed::zero_copy::Feed> feeds = caller.client<feed::zero_copy::Feed>();
  client<store::zero_copy::Store> files = caller.client<store::zero_copy::Store>();
};

}  // namespace

TEST_CASE("a zero-copy stub calls a handler with values, with plain arguments or a builder") {
  const lab::node_pair nodes;
  for (const auto* calling_node : {&nodes.caller, &nodes.server}) {
    const auto bench = calling_node->client<lab::zero_copy::Bench>();
    const auto reply = bench.echo("hello").result().wait();
    REQUIRE(reply);
    CHECK(reply->getText() == "hello");
    CHECK(reply->getNode() == "server");
    const auto build_params = [&](auto params) {
      auto item = params.initItem();
      item.setName(calling_node->name());
      item.setPieces(3);
    };
    const auto put = bench.put(build_params).result().wait();
    CHECK(put.value().getPieces() == 3);
  }
}

TEST_CASE("a Data parameter of a zero-copy stub accepts both a byte vector and a Data reader") {
  const lab::node_pair nodes;
  const auto bench = nodes.caller.client<lab::zero_copy::Bench>();
  const byte_vector bytes = {std::byte{0}, std::byte{255}, std::byte{7}};
  const auto first_reply = bench.mirror(bytes).result().wait();
  const auto mirrored = first_reply.value().getData();
  REQUIRE(mirrored.size() == 3);
  CHECK(mirrored[1] == 255);
  const auto second_reply = bench.mirror(mirrored).result().wait();
  CHECK(second_reply.value().getData() == mirrored);
}

TEST_CASE("a zero-copy response can be read repeatedly without reaching the traversal limit") {
  const lab::node_pair nodes;
  const auto reply = nodes.caller.client<lab::zero_copy::Bench>().bulk(1u << 20, {}).result().wait();
  REQUIRE(reply);
  std::size_t bytes_read = 0;
  for (int i = 0; i < 1000; ++i) bytes_read += reply->getData().size();
  CHECK(bytes_read == 1000u << 20);
}

TEST_CASE_FIXTURE(zero_copy_pair, "a stub with values calls a zero-copy handler") {
  const auto value_bench = caller.client<lab::Bench>();
  CHECK(value_bench.put({.name = "apple", .pieces = 3}).wait() == 3);
  CHECK(value_bench.relay("again").wait().text == "again again");
}

TEST_CASE_FIXTURE(zero_copy_pair, "a zero-copy handler can fail after it has written results") {
  CHECK(bench.fail("").result().wait().error().describe() == "OUT_OF_RANGE: beyond the shelf");
  CHECK(bench.fail("results").result().wait().error().code ==
        code::internal);  // they exceed the maximum size
  CHECK(bench.echo("still there").result().wait());
}

TEST_CASE_FIXTURE(zero_copy_pair, "a zero-copy handler builds a typed error in place") {
  const auto failure = caller.client<booking::Desk>().book("").result().wait().error();
  CHECK(failure.details.as<booking::Error>() == booking::rush_hour());
}

TEST_CASE_FIXTURE(zero_copy_pair,
                  "a zero-copy handler fails if it reads parameters that are nested too deeply") {
  const auto call_with_depth = [&](int depth) {
    const auto build_params = [depth](auto params) {
      auto tree = params.initTree();
      for (int i = 0; i < depth; ++i) tree = tree.initChild();
    };
    return bench.walk(build_params).result().wait();
  };
  const auto shallow = call_with_depth(20);
  CHECK(shallow.value().getDepth() == 20);
  const auto failure = call_with_depth(2000).error();
  CHECK(failure.code == code::internal);
  CHECK(failure.message.find("nested") != std::string::npos);
  CHECK(call_with_depth(3));
}

TEST_CASE_FIXTURE(zero_copy_pair, "a zero-copy stream delivers its results and items that stay valid") {
  for (const auto* reading_node : {&caller, &server}) {
    auto numbers = reading_node->client<feed::zero_copy::Feed>().count(1000, 500).result().wait();
    CHECK(numbers.value().getFrom() == 1);
    std::vector<stream_item<feed::zero_copy::Number>> items;
    while (auto number = numbers.next().wait()) items.push_back(std::move(number));
    REQUIRE(items.size() == 1000);
    for (std::size_t i = 0; i < items.size(); ++i) {
      REQUIRE(items[i]->getValue() == i + 1);
      REQUIRE(items[i]->getBytes().size() == 500);
    }
  }
}

TEST_CASE_FIXTURE(zero_copy_pair, "the items of a zero-copy stream can be strings or lists") {
  auto words = feeds.words("second").result().wait();
  std::vector<std::string> received;
  while (const auto word = words.next().wait()) received.emplace_back(word->cStr());
  CHECK(received == std::vector<std::string>{"first", "second"});
  auto rows = feeds.rows().result().wait();
  const auto row = rows.next().wait();
  REQUIRE(row->size() == 3);
  CHECK((*row)[0] == 7);
  CHECK_FALSE(rows.next().wait());
}

TEST_CASE_FIXTURE(zero_copy_pair, "a handler or for_each reads a zero-copy stream") {
  const auto reply = feeds.sum(100).result().wait();
  CHECK(reply.value().getSum() == 5050);
  std::uint64_t sum = 0;
  std::promise<bool> succeeded;
  feeds.count(100, 0).result().wait().for_each(
      [&](feed::Number::Reader number) { sum += number.getValue(); },
      [&](const call_error* failure) { succeeded.set_value(!failure); });
  CHECK(succeeded.get_future().get());
  CHECK(sum == 5050);
}

TEST_CASE_FIXTURE(zero_copy_pair, "a zero-copy upload copies Readers or builds its items in place") {
  const std::vector<kj::byte> part(50'000);
  auto file = files.append().result().wait();
  for (int i = 0; i < 20; ++i) REQUIRE(file.send(capnp::Data::Reader(part.data(), part.size())).wait());
  const auto stored = file.finish().result().wait();
  CHECK(stored.value().getBytes() == 20 * part.size());

  auto marks = files.add().result().wait();
  for (std::uint32_t value = 1; value <= 100; ++value)
    REQUIRE(marks.send([value](auto mark) { mark.setValue(value); }).wait());
  const auto total = marks.finish().result().wait();
  CHECK(total.value().getSum() == 5050);
}

TEST_CASE_FIXTURE(zero_copy_pair, "a zero-copy bidirectional stream sends and receives") {
  auto talk = files.talk("weather").result().wait();
  CHECK(talk.value().getTopic() == "weather");
  REQUIRE(talk.send("sun").wait());
  talk.close_send();
  const auto line = talk.next().wait();
  CHECK(*line == "sun");
  CHECK_FALSE(talk.next().wait());
}

TEST_CASE_FIXTURE(zero_copy_pair, "a stub with values exchanges streams with a zero-copy handler") {
  auto numbers = caller.client<feed::Feed>().count(1, 2).result().wait();
  CHECK(numbers.value() == 1);
  CHECK(numbers.next().wait() == feed::Number{.value = 1, .bytes = byte_vector(2)});
  CHECK_FALSE(numbers.next().wait());

  auto marks = caller.client<store::Store>().add().result().wait();
  REQUIRE(marks.send({.value = 7}).wait());
  CHECK(marks.finish().wait() == 7);
}
