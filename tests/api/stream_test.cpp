// Streams of results, through nodes of one process: in order, as far as the reader keeps up, to an end that
// both sides hear of.
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/when_all.hpp>

#include "api/lab.hpp"
#include "feed.troupe.hpp"

using namespace troupe;
using lab::eventually;

namespace {

struct feed_notes {
  std::atomic<std::uint64_t> sent{0};
  std::atomic<int> left_alone{0};  // handlers whose reader had gone
  std::atomic<int> followed{0};
  std::atomic<bool> release{false};
};

class feeder final : public feed::FeedService {
 public:
  feeder(std::shared_ptr<feed_notes> told, client<feed::Feed> others)
      : notes_(std::move(told)), others_(std::move(others)) {}

  task<> count(context&, CountParams::Reader params, CountResults::Builder results,
               sink<feed::Number> numbers) override {
    results.setFrom(1);
    try {
      for (std::uint64_t i = 1; i <= params.getTo(); ++i) {
        co_await numbers.send([&](feed::Number::Builder number) {
          number.setValue(i);
          number.initBytes(params.getBytes());
        });
        ++notes_->sent;
      }
    } catch (const application_error& gone) {
      notes_->left_alone += gone.code() == code::cancelled ? 1 : 0;
      throw;
    }
  }

  task<> words(context&, WordsParams::Reader params, WordsResults::Builder,
               sink<capnp::Text> words) override {
    std::string word;
    for (const char each : params.getText()) {
      if (each != ' ') {
        word += each;
        continue;
      }
      co_await words.send(word.c_str());
      word.clear();
    }
    co_await words.send(word.c_str());
  }

  task<> rows(context&, RowsParams::Reader, RowsResults::Builder,
              sink<capnp::List<std::uint16_t>> rows) override {
    capnp::MallocMessageBuilder made;
    auto row = made.initRoot<capnp::AnyPointer>().initAs<capnp::List<std::uint16_t>>(3);
    for (capnp::uint i = 0; i < 3; ++i) {
      row.set(i, static_cast<std::uint16_t>(i + 7));
      co_await rows.send(row.asReader());
    }
  }

  task<> odd(context& ctx, OddParams::Reader params, OddResults::Builder,
             sink<feed::Number> numbers) override {
    const std::string how(params.getHow().cStr());
    if (how == "refuse") co_return ctx.reject(code::unavailable, "not today");
    if (how == "nothing") co_return;
    if (how == "wait") co_await numbers.open();
    for (std::uint64_t i = 1; i <= 3 && how != "wait"; ++i)
      co_await numbers.send([i](auto number) { number.setValue(i); });
    if (how == "throw") throw std::runtime_error("out of numbers");
    if (how == "fail") co_return ctx.fail(code::data_loss, "a page is missing");
    while (!notes_->release) co_await ctx.sleep(1ms);
  }

  task<> follow(context& ctx, FollowParams::Reader params, FollowResults::Builder,
                sink<feed::Number> numbers) override {
    ++notes_->followed;
    for (auto i = params.getAfter() + 1; i <= params.getTo(); ++i) {
      co_await numbers.send([i](auto number) { number.setValue(i); });
      co_await ctx.sleep(1ms);
    }
  }

  task<> sum(context& ctx, SumParams::Reader params, SumResults::Builder results) override {
    if (params.getTo() == 0) {
      auto [ten, twenty] = co_await when_all(others_.count(ctx, 10, 0), others_.count(ctx, 20, 0));
      std::uint64_t both = 0;
      while (const auto number = co_await ten.next()) both += number->getValue();
      while (const auto number = co_await twenty.next()) both += number->getValue();
      co_return results.setSum(both);
    }
    auto numbers = co_await others_.count(ctx, params.getTo(), 0);
    std::uint64_t sum = 0;
    while (const auto number = co_await numbers.next()) sum += number->getValue();
    results.setSum(sum);
  }

 private:
  std::shared_ptr<feed_notes> notes_;
  client<feed::Feed> others_;
};

/// One that serves, and one that reads.
struct pair {
  explicit pair(const service_config& how = {}, node_options serving = lab::options_of("server"))
      : server(std::move(serving)), reader(lab::options_of("reader", {lab::address_of(server)})) {
    server.host<feeder>(how, told, reader.client<feed::Feed>());
    REQUIRE(eventually([this] { return lab::servers_known(reader, "feed.Feed") == 1; }));
  }
  ~pair() { told->release = true; }

  std::shared_ptr<feed_notes> told = std::make_shared<feed_notes>();
  node server;
  node reader;
  client<feed::Feed> feed = reader.client<feed::Feed>();
};

/// What is read until its end, or until it breaks with that.
struct outcome {
  std::vector<std::uint64_t> values;
  std::string broke;
  code why = code::ok;
};
template <class Stream>
outcome read_all(Stream& numbers) {
  outcome seen;
  try {
    while (const auto number = numbers.next().wait()) seen.values.push_back(number->getValue());
  } catch (const call_failed& failed) {
    seen.broke = failed.error().message;
    seen.why = failed.error().code;
  }
  return seen;
}

}  // namespace

TEST_CASE("a stream's items arrive in their order, behind its head, wherever its service runs") {
  for (const auto where : {placement::event_loop, placement::pool, placement::thread}) {
    CAPTURE(to_string(where));
    pair both({.runs_on = where});
    for (const auto* from : {&both.reader, &both.server}) {
      auto numbers = from->client<feed::Feed>().count(20'000, 10).wait();
      REQUIRE(numbers);
      CHECK(numbers->getFrom() == 1);
      std::uint64_t last = 0;
      while (const auto number = numbers.next().wait()) {
        REQUIRE(number->getValue() == last + 1);
        REQUIRE(number->getBytes().size() == 10);
        ++last;
      }
      CHECK(last == 20'000);
    }
  }
}

TEST_CASE("items are structs, texts or lists, and of any length") {
  pair both;
  auto words = both.feed.words("as they come").wait();
  std::vector<std::string> read;
  while (const auto word = words.next().wait()) read.emplace_back(word->cStr());
  CHECK(read == std::vector<std::string>{"as", "they", "come"});
  auto rows = both.feed.rows().wait();
  std::size_t count = 0;
  while (const auto row = rows.next().wait()) {
    CHECK((*row)[0] == 7);
    CHECK((*row).size() == 3);
    ++count;
  }
  CHECK(count == 3);
  for (const auto* from : {&both.reader, &both.server}) {
    auto large = from->client<feed::Feed>().count(20, 3'000'000).wait();
    std::uint64_t last = 0;
    while (const auto number = large.next().wait()) {
      REQUIRE(number->getValue() == ++last);
      REQUIRE(number->getBytes().size() == 3'000'000);
    }
    CHECK(last == 20);
  }
}

TEST_CASE("a stream may be read in a handler, and by many at once") {
  pair both;
  std::atomic<int> right{0};
  std::atomic<int> back{0};
  for (int i = 0; i < 50; ++i)
    both.feed.sum(1000).then([&](auto reply) {
      right += reply && reply->getSum() == 500'500 ? 1 : 0;
      ++back;
    });
  REQUIRE(eventually([&] { return back == 50; }));
  CHECK(right == 50);
}

TEST_CASE("a reader that stops stops its writer, and nobody else") {
  pair both;
  auto numbers = both.feed.count(1'000'000, 1000).wait();
  REQUIRE(numbers);
  REQUIRE(eventually([&] { return both.told->sent > 200; }));
  for (int i = 0; i < 50; ++i) {
    const auto other = both.feed.sum(10).wait();
    REQUIRE(other);
    CHECK(other->getSum() == 55);
  }
  // Its window, and the item that passes it.
  CHECK(both.told->sent < 300 + 50 * 10);
  for (std::uint64_t i = 1; i <= 5000; ++i) {
    const auto number = numbers.next().wait();
    REQUIRE(number);
    REQUIRE(number->getValue() == i);
  }
}

TEST_CASE("a reader that goes ends the handler at its next item") {
  pair both;
  for (const auto* from : {&both.reader, &both.server}) {
    const auto before = both.told->left_alone.load();
    {
      auto numbers = from->client<feed::Feed>().count(1'000'000'000, 100).wait();
      REQUIRE(numbers.next().wait());
    }
    CHECK(eventually([&] { return both.told->left_alone == before + 1; }));
  }
}

TEST_CASE("a stream that breaks gives what came before, and then says why") {
  pair both;
  const std::vector<std::uint64_t> three{1, 2, 3};
  auto failed = both.feed.odd("fail").wait();
  auto seen = read_all(failed);
  CHECK(seen.values == three);
  CHECK(seen.why == code::data_loss);
  CHECK(seen.broke == "a page is missing (after 3 items)");
  auto thrown = both.feed.odd("throw").wait();
  seen = read_all(thrown);
  CHECK(seen.values == three);
  CHECK(seen.why == code::internal);
  auto cut = both.feed.odd("").wait();
  REQUIRE(cut.next().wait());
  lab::cut_links_to(both.server.address());
  seen = read_all(cut);
  CHECK(seen.why == code::unavailable);
  CHECK(seen.broke.starts_with("its link was lost: "));
}

TEST_CASE("a stream may be empty, refused, or long in coming") {
  pair both;
  auto nothing = both.feed.odd("nothing").wait();
  REQUIRE(nothing);
  CHECK_FALSE(nothing.next().wait());
  auto refused = both.feed.odd("refuse").timeout(50ms).wait();
  CHECK_FALSE(refused);
  CHECK(read_all(refused).why == refused.error().code);
  auto waits = both.feed.odd("wait").timeout(1s).wait();
  REQUIRE(waits);  // its head is there
  std::thread([&] {
    std::this_thread::sleep_for(20ms);
    both.told->release = true;
  }).join();
  CHECK_FALSE(waits.next().wait());
}

TEST_CASE("a node that is told to stop finishes its streams") {
  pair both;
  auto numbers = both.feed.odd("").wait();
  REQUIRE(numbers.next().wait());
  std::thread stopping([&] { both.server.stop(); });
  REQUIRE(numbers.next().wait());
  both.told->release = true;
  CHECK(read_all(numbers).values.size() == 1);
  stopping.join();
}

TEST_CASE("a stream goes on from another replica where its own is lost, or stops") {
  pair both;
  const auto join = [&](const char* name) {
    auto other = std::make_unique<node>(lab::options_of(name, {lab::address_of(both.server)}));
    other->host<feeder>({}, both.told, other->client<feed::Feed>());
    return other;
  };
  std::vector<std::unique_ptr<node>> others;
  others.push_back(join("second"));
  others.push_back(join("third"));
  REQUIRE(eventually([&] { return lab::servers_known(both.reader, "feed.Feed") == 3; }));
  constexpr std::uint64_t last = 600;
  constexpr std::size_t readers = 8;
  std::vector<stream_response<feed::Feed::FollowResults, feed::Number>> streams;
  for (std::size_t i = 0; i < readers; ++i) streams.push_back(both.feed.follow(last, 0).wait());
  for (std::uint64_t expected = 1; expected <= last; ++expected) {
    if (expected == 100) others[0] = nullptr;  // stops, and drains
    if (expected == 200) lab::cut_links_to(both.server.address());
    if (expected == 300) lab::cut_links_to(others[1]->address());
    if (expected == 400) others[1] = nullptr;
    for (auto& stream : streams) {
      const auto number = stream.next().wait();
      REQUIRE(number);
      REQUIRE(number->getValue() == expected);
    }
  }
  for (auto& stream : streams) CHECK_FALSE(stream.next().wait());
  CHECK(both.told->followed > static_cast<int>(readers));
}

TEST_CASE("a replica that is added gets some of the open streams, and no reader notices") {
  node first(lab::options_of("first"));
  auto reading = lab::options_of("reader", {lab::address_of(first)});
  reading.routing.stream_rebalance_window = 300ms;
  node reader(std::move(reading));
  const auto told = std::make_shared<feed_notes>();
  first.host<feeder>({}, told, reader.client<feed::Feed>());
  REQUIRE(eventually([&] { return lab::servers_known(reader, "feed.Feed") == 1; }));
  constexpr std::size_t readers = 24;  // none of them goes once in 17 million times
  std::vector<stream_response<feed::Feed::FollowResults, feed::Number>> streams;
  for (std::size_t i = 0; i < readers; ++i)
    streams.push_back(reader.client<feed::Feed>().follow(1'000'000, 0).wait());
  node second(lab::options_of("second", {lab::address_of(first)}));
  const auto told_second = std::make_shared<feed_notes>();
  second.host<feeder>({}, told_second, reader.client<feed::Feed>());
  for (std::uint64_t expected = 1; expected <= 300 || told_second->followed == 0; ++expected)
    for (auto& stream : streams) {
      const auto number = stream.next().wait();
      REQUIRE(number);
      REQUIRE(number->getValue() == expected);
    }
  CHECK(told->followed == readers);
  const auto asked = reader.client<admin::Admin>().calls("feed.Feed", 1).to_node(reader.self().node).wait();
  REQUIRE(asked);
  REQUIRE(asked->getCalls().size() == 1);
  const auto last = asked->getCalls()[0];
  CHECK(std::string(last.getRecordReason()) == "resumed stream");
  CHECK_MESSAGE(std::string(last.getResumption()).find("from first, behind ") != std::string::npos,
                last.getResumption());
}

TEST_CASE("whoever cannot have a stream is told why") {
  auto few = lab::options_of("server");
  few.server.max_streams = 2;
  pair both({}, few);
  auto one = both.feed.odd("wait").wait();
  {
    auto two = both.feed.odd("wait").wait();
    REQUIRE(one);
    REQUIRE(two);
    const auto three = both.feed.odd("wait").wait();
    REQUIRE_FALSE(three);
    CHECK(three.error().code == code::resource_exhausted);
    CHECK(three.error().message.find("server.max_streams") != std::string::npos);
  }
  auto old = lab::options_of("old", {lab::address_of(both.server)});
  old.features = wire::feature_set::all().without(wire::feature::streams);
  const node older(old);
  REQUIRE(eventually([&] { return lab::servers_known(older, "feed.Feed") == 1; }));
  const auto refused = older.client<feed::Feed>().odd("wait").wait();
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == code::unimplemented);
  both.told->release = true;
  CHECK(eventually([&] { return bool(older.client<feed::Feed>().sum(3).wait()); }));  // calls are as before
}

TEST_CASE("a stream is read without waiting, too, to its end, its break or the reader's own") {
  pair both;
  struct seen {
    std::uint64_t sum = 0;
    std::string why;
    std::atomic<bool> over{false};
  };
  const auto read = [](auto stream, std::uint64_t throws_at) {
    auto told = std::make_shared<seen>();
    REQUIRE(stream);
    std::move(stream).for_each(
        [=](feed::Number::Reader number) {
          if (number.getValue() == throws_at) throw std::runtime_error("enough");
          told->sum += number.getValue();
        },
        [=](const call_error* why) {
          if (why != nullptr) told->why = why->message;
          told->over = true;
        });
    REQUIRE(eventually([&] { return told->over.load(); }));
    return told;
  };
  const auto whole = read(both.feed.count(10'000, 0).wait(), 0);
  CHECK(whole->sum == 50'005'000);
  CHECK(whole->why.empty());
  CHECK(read(both.feed.odd("fail").wait(), 0)->why == "a page is missing (after 3 items)");
  const auto thrown = read(both.feed.count(1'000'000'000, 0).wait(), 4);
  CHECK(thrown->sum == 6);
  CHECK(thrown->why == "the reader threw an exception: enough");
  CHECK(eventually([&] { return both.told->left_alone == 1; }));
}

TEST_CASE("an item over the limit ends its stream, and nobody else's") {
  pair both;
  for (const auto* from : {&both.reader, &both.server}) {
    const auto feed = from->client<feed::Feed>();
    auto other = feed.odd("wait").wait();
    auto numbers = feed.count(3, 70u << 20).wait();
    const auto seen = read_all(numbers);
    CHECK(seen.why == code::resource_exhausted);
    CHECK(seen.broke.starts_with("an item takes 70.0 MiB, over the limit of 64 MiB"));
    both.told->release = true;
    CHECK_FALSE(other.next().wait());
    both.told->release = false;
  }
}

TEST_CASE(
    "a node that stops waits for readers that have nowhere to go, and not for handlers that nobody reads") {
  pair both;
  auto numbers = both.feed.follow(100, 0).wait();
  { const auto dropped = both.feed.odd("wait").wait(); }
  std::thread stopping([&] { CHECK(both.server.stop() == 0); });
  CHECK(read_all(numbers).values.size() == 100);
  stopping.join();
  CHECK_FALSE(both.told->release);
}

TEST_CASE("several streams begin at once") {
  pair both;
  const auto reply = both.feed.sum(0).wait();
  REQUIRE(reply);
  CHECK(reply->getSum() == 55 + 210);
}

namespace {

/// Sends the current token with each call, and records the tokens that arrive.
class token_interceptor final : public interceptor {
 public:
  static constexpr int revoked = -1, broken = -2;

  result<void> before_call(intercepted_call& call) override {
    if (call.method() != "follow") return {};
    if (token == revoked) return error{code::unauthenticated, "the token was revoked"};
    if (token == broken) throw std::runtime_error("no token file");
    resumed += call.resumes_stream() ? 1 : 0;
    call.add_metadata("token", std::to_string(token));
    return {};
  }
  void before_request(context& ctx, std::string_view method) override {
    if (method == "follow" && ctx.metadata("tenant") == "acme")
      received = std::stoi(std::string(ctx.metadata("token")));
  }

  std::atomic<int> token{1}, received{0}, resumed{0};
};

}  // namespace

TEST_CASE("a resumed stream runs the before_call interceptors again") {
  const auto tokens = std::make_shared<token_interceptor>();
  auto server_options = lab::options_of("server");
  server_options.interceptors = {tokens};
  node server(server_options);
  server.host<feeder>({}, std::make_shared<feed_notes>(), server.client<feed::Feed>());
  auto reader_options = lab::options_of("reader", {lab::address_of(server)});
  reader_options.interceptors = {tokens};
  const node reader(reader_options);
  REQUIRE(eventually([&] { return lab::servers_known(reader, "feed.Feed") == 1; }));
  auto numbers = reader.client<feed::Feed>().follow(1'000'000, 0).metadata("tenant", "acme").wait();
  REQUIRE(numbers.next().wait());
  CHECK(tokens->received == 1);
  CHECK(tokens->resumed == 0);
  auto expected = code::unauthenticated;
  SUBCASE("a new token is sent, and a refusal ends the stream") {
    tokens->token = 2;
    lab::cut_links_to(server.address());
    REQUIRE(eventually([&] { return tokens->received == 2; }));
    CHECK(tokens->resumed > 0);
    tokens->token = token_interceptor::revoked;
  }
  SUBCASE("an exception ends the stream") {
    tokens->token = token_interceptor::broken;
    expected = code::internal;
  }
  lab::cut_links_to(server.address());
  CHECK(read_all(numbers).why == expected);
  try {
    (void)numbers.next().wait();
    FAIL("a broken stream ended normally");
  } catch (const call_failed& failed) {
    CHECK(failed.error().may_have_executed);
  }
}
