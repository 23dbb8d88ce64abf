// Tests server streaming between nodes in one process: ordering, flow control, termination and resumption.
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/combinators.hpp>
#include <troupe/interceptor.hpp>

#include "core/api/lab.hpp"
#include "feed.troupe.hpp"
#include "node/config/options.hpp"

using namespace troupe;
using lab::eventually;

namespace {

struct feed_state {
  std::atomic<std::uint64_t> sent{0};
  std::atomic<int> cancelled{0};  // handlers whose reader closed the stream
  std::atomic<int> follow_calls{0};
  std::atomic<bool> release{false};
};

feed::Number number_of(std::uint64_t value) { return {.value = value}; }

class feed_service final : public feed::FeedService {
 public:
  feed_service(std::shared_ptr<feed_state> state, client<feed::Feed> feed_client)
      : state_(std::move(state)), feed_client_(std::move(feed_client)) {}

  task<> count(context&, std::uint64_t to, std::uint32_t bytes,
               sink<feed::Number, std::uint64_t> numbers) override {
    try {
      co_await numbers.open(1);
      for (feed::Number number{.value = 1, .bytes = byte_vector(bytes)}; number.value <= to; ++number.value) {
        co_await numbers.send(number);
        ++state_->sent;
      }
    } catch (const operation_cancelled&) {
      ++state_->cancelled;
      throw;
    }
  }

  task<> words(context&, std::string text, sink<std::string> words) override {
    std::string word;
    for (const char character : text) {
      if (character != ' ') {
        word += character;
        continue;
      }
      co_await words.send(word);
      word.clear();
    }
    co_await words.send(word);
  }

  task<> rows(context&, sink<std::vector<std::uint16_t>> rows) override {
    std::vector<std::uint16_t> row(3);
    for (std::uint16_t i = 0; i < 3; ++i) {
      row[i] = i + 7;
      co_await rows.send(row);
    }
  }

  task<> odd(context& ctx, std::string scenario, sink<feed::Number> numbers) override {
    if (scenario == "refuse") co_return ctx.reject(code::unavailable, "not today");
    if (scenario == "nothing") co_return;
    if (scenario == "wait") co_await numbers.open();
    for (std::uint64_t i = 1; i <= 3 && scenario != "wait"; ++i) co_await numbers.send(number_of(i));
    if (scenario == "throw") throw std::runtime_error("out of numbers");
    if (scenario == "fail") co_return ctx.fail(code::data_loss, "a page is missing");
    while (!state_->release) co_await ctx.sleep(1ms);
  }

  task<> follow(context& ctx, std::uint64_t to, std::uint64_t after, sink<feed::Number> numbers) override {
    ++state_->follow_calls;
    for (auto i = after + 1; i <= to; ++i) {
      // The router records the position of a large item in a different way.
      const feed::Number number{.value = i, .bytes = byte_vector(i % 2 * 2000)};
      co_await numbers.send(number);
      co_await ctx.sleep(1ms);
    }
  }

  task<std::uint64_t> sum(context& ctx, std::uint64_t to) override {
    if (to == 0) {
      auto [ten, twenty] = co_await when_all(feed_client_.count(ctx, 10, 0), feed_client_.count(ctx, 20, 0));
      std::uint64_t total = 0;
      while (const auto number = co_await ten.next()) total += number->value;
      while (const auto number = co_await twenty.next()) total += number->value;
      co_return total;
    }
    auto numbers = co_await feed_client_.count(ctx, to, 0).result();
    std::uint64_t sum = 0;
    while (const auto number = co_await numbers.next()) sum += number->value;
    co_return sum;
  }

 private:
  std::shared_ptr<feed_state> state_;
  client<feed::Feed> feed_client_;
};

/// A server that hosts `feed.Feed`, and a node that reads its streams.
struct feed_pair {
  explicit feed_pair(const service_config& config = {},
                     node_options server_options = lab::options_of("server"))
      : server(std::move(server_options)), reader(lab::options_of("reader", {lab::address_of(server)})) {
    server.host<feed_service>(config, state, reader.client<feed::Feed>());
    REQUIRE(eventually([this] { return lab::known_replica_count(reader, "feed.Feed") == 1; }));
  }
  ~feed_pair() { state->release = true; }

  std::shared_ptr<feed_state> state = std::make_shared<feed_state>();
  node server;
  node reader;
  client<feed::Feed> feed = reader.client<feed::Feed>();
};

/// The values read from a stream, and the error if the stream failed.
struct read_result {
  std::vector<std::uint64_t> values;
  std::string error_message;
  code error_code = code::ok;
};
template <class Stream>
read_result read_all(Stream& numbers) {
  read_result received;
  try {
    while (const auto number = numbers.next().wait()) received.values.push_back(number->value);
  } catch (const call_failed& failed) {
    received.error_message = failed.error().message;
    received.error_code = failed.error().code;
  }
  return received;
}

}  // namespace

TEST_CASE("a stream delivers its initial results and then its items in order on every placement") {
  for (const auto runs_on : {placement::event_loop, placement::pool, placement::thread}) {
    CAPTURE(to_string(runs_on));
    feed_pair nodes({.runs_on = runs_on});
    for (const auto* reading_node : {&nodes.reader, &nodes.server}) {
      auto numbers = reading_node->client<feed::Feed>().count(20'000, 10).result().wait();
      REQUIRE(numbers);
      CHECK(*numbers == 1);
      std::uint64_t last = 0;
      while (const auto number = numbers.next().wait()) {
        REQUIRE(number->value == last + 1);
        REQUIRE(number->bytes.size() == 10);
        ++last;
      }
      CHECK(last == 20'000);
    }
  }
}

TEST_CASE("stream items can be structs or strings or lists of any size") {
  feed_pair nodes;
  auto words = nodes.feed.words("as they come").result().wait();
  std::vector<std::string> received;
  while (const auto word = words.next().wait()) received.push_back(*word);
  CHECK(received == std::vector<std::string>{"as", "they", "come"});
  auto rows = nodes.feed.rows().result().wait();
  std::size_t count = 0;
  while (const auto row = rows.next().wait()) {
    CHECK((*row)[0] == 7);
    CHECK(row->size() == 3);
    ++count;
  }
  CHECK(count == 3);
  for (const auto* reading_node : {&nodes.reader, &nodes.server}) {
    auto large = reading_node->client<feed::Feed>().count(20, 3'000'000).result().wait();
    std::uint64_t last = 0;
    while (const auto number = large.next().wait()) {
      REQUIRE(number->value == ++last);
      REQUIRE(number->bytes.size() == 3'000'000);
    }
    CHECK(last == 20);
  }
}

TEST_CASE("many handlers can read streams concurrently") {
  feed_pair nodes;
  std::atomic<int> correct{0};
  std::atomic<int> completed{0};
  for (int i = 0; i < 50; ++i)
    nodes.feed.sum(1000).then([&](auto reply) {
      correct += reply.succeeded() && *reply == 500'500 ? 1 : 0;
      ++completed;
    });
  REQUIRE(eventually([&] { return completed == 50; }));
  CHECK(correct == 50);
}

TEST_CASE("a stalled reader applies backpressure to its own stream only") {
  feed_pair nodes;
  auto numbers = nodes.feed.count(1'000'000, 1000).result().wait();
  REQUIRE(numbers);
  REQUIRE(eventually([&] { return nodes.state->sent > 200; }));
  for (int i = 0; i < 50; ++i) {
    const auto other = nodes.feed.sum(10).result().wait();
    REQUIRE(other);
    CHECK(*other == 55);
  }
  // Flow control stops the unread stream below 300 items. The 50 `sum` calls sent 10 items each.
  CHECK(nodes.state->sent < 300 + 50 * 10);
  for (std::uint64_t i = 1; i <= 5000; ++i) {
    const auto number = numbers.next().wait();
    REQUIRE(number);
    REQUIRE(number->value == i);
  }
}

TEST_CASE("destroying a stream cancels the handler at its next send") {
  feed_pair nodes;
  for (const auto* reading_node : {&nodes.reader, &nodes.server}) {
    const auto before = nodes.state->cancelled.load();
    {
      auto numbers = reading_node->client<feed::Feed>().count(1'000'000'000, 100).result().wait();
      REQUIRE(numbers.next().wait());
    }
    CHECK(eventually([&] { return nodes.state->cancelled == before + 1; }));
  }
}

TEST_CASE("a failed stream delivers the earlier items before its error") {
  feed_pair nodes;
  const std::vector<std::uint64_t> expected_values{1, 2, 3};
  auto failed = nodes.feed.odd("fail").result().wait();
  auto received = read_all(failed);
  CHECK(received.values == expected_values);
  CHECK(received.error_code == code::data_loss);
  CHECK(received.error_message == "a page is missing");
  auto thrown = nodes.feed.odd("throw").result().wait();
  received = read_all(thrown);
  CHECK(received.values == expected_values);
  CHECK(received.error_code == code::internal);
  auto cut = nodes.feed.odd("").result().wait();
  REQUIRE(cut.next().wait());
  lab::cut_connections_to(nodes.server.address());
  received = read_all(cut);
  CHECK(received.error_code == code::unavailable);
  CHECK(received.error_message.starts_with("the connection was lost: "));
}

TEST_CASE("a stream can be empty or rejected or open without any items yet") {
  feed_pair nodes;
  auto empty_stream = nodes.feed.odd("nothing").result().wait();
  REQUIRE(empty_stream);
  CHECK_FALSE(empty_stream.next().wait());
  auto rejected = nodes.feed.odd("refuse").timeout(50ms).result().wait();
  CHECK_FALSE(rejected);
  CHECK(read_all(rejected).error_code == rejected.error().code);
  auto idle_stream = nodes.feed.odd("wait").timeout(1s).result().wait();
  REQUIRE(idle_stream);  // the initial results have arrived
  std::thread([&] {
    std::this_thread::sleep_for(20ms);
    nodes.state->release = true;
  }).join();
  CHECK_FALSE(idle_stream.next().wait());
}

TEST_CASE("a graceful shutdown lets open streams finish") {
  feed_pair nodes;
  auto numbers = nodes.feed.odd("").result().wait();
  REQUIRE(numbers.next().wait());
  std::thread stopping([&] { nodes.server.stop(); });
  REQUIRE(numbers.next().wait());
  nodes.state->release = true;
  CHECK(read_all(numbers).values.size() == 1);
  stopping.join();
}

TEST_CASE("a stream resumes on another replica if its replica stops or its connection is lost") {
  feed_pair nodes;
  const auto add_replica = [&](const char* name) {
    auto replica = std::make_unique<node>(lab::options_of(name, {lab::address_of(nodes.server)}));
    replica->host<feed_service>({}, nodes.state, replica->client<feed::Feed>());
    return replica;
  };
  std::vector<std::unique_ptr<node>> replicas;
  replicas.push_back(add_replica("second"));
  replicas.push_back(add_replica("third"));
  REQUIRE(eventually([&] { return lab::known_replica_count(nodes.reader, "feed.Feed") == 3; }));
  constexpr std::uint64_t last = 600;
  constexpr std::size_t readers = 8;
  std::vector<stream_response<void, feed::Number>> streams;
  for (std::size_t i = 0; i < readers; ++i) streams.push_back(nodes.feed.follow(last, 0).result().wait());
  for (std::uint64_t expected = 1; expected <= last; ++expected) {
    if (expected == 100) replicas[0] = nullptr;  // graceful shutdown
    if (expected == 200) lab::cut_connections_to(nodes.server.address());
    if (expected == 300) lab::cut_connections_to(replicas[1]->address());
    if (expected == 400) replicas[1] = nullptr;
    for (auto& stream : streams) {
      const auto number = stream.next().wait();
      REQUIRE(number);
      REQUIRE(number->value == expected);
    }
  }
  for (auto& stream : streams) CHECK_FALSE(stream.next().wait());
  CHECK(nodes.state->follow_calls > static_cast<int>(readers));
}

TEST_CASE("open streams are rebalanced to a new replica without losing or repeating items") {
  node first(lab::options_of("first"));
  auto reader_options = lab::options_of("reader", {lab::address_of(first)});
  tune(reader_options).routing.stream_rebalance_window = 300ms;
  node reader(std::move(reader_options));
  const auto state = std::make_shared<feed_state>();
  first.host<feed_service>({}, state, reader.client<feed::Feed>());
  REQUIRE(eventually([&] { return lab::known_replica_count(reader, "feed.Feed") == 1; }));
  constexpr std::size_t readers = 24;  // makes it almost certain that a stream moves to the new replica
  std::vector<stream_response<void, feed::Number>> streams;
  for (std::size_t i = 0; i < readers; ++i)
    streams.push_back(reader.client<feed::Feed>().follow(1'000'000, 0).result().wait());
  node second(lab::options_of("second", {lab::address_of(first)}));
  const auto second_state = std::make_shared<feed_state>();
  second.host<feed_service>({}, second_state, reader.client<feed::Feed>());
  for (std::uint64_t expected = 1; expected <= 300 || second_state->follow_calls == 0; ++expected)
    for (auto& stream : streams) {
      const auto number = stream.next().wait();
      REQUIRE(number);
      REQUIRE(number->value == expected);
    }
  CHECK(state->follow_calls == readers);
  const auto reply =
      reader.client<admin::Admin>().calls("feed.Feed", 1).to_node(reader.self().node).result().wait();
  REQUIRE(reply);
  REQUIRE(reply->getCalls().size() == 1);
  const auto last = reply->getCalls()[0];
  CHECK(std::string(last.getRecordReason()) == "resumed stream");
  CHECK_MESSAGE(std::string(last.getResumption()).find("from first, after ") != std::string::npos,
                last.getResumption());
}

TEST_CASE("opening a stream fails at max_streams") {
  auto server_options = lab::options_of("server");
  server_options.server.max_streams = 2;
  feed_pair nodes({}, server_options);
  auto first = nodes.feed.odd("wait").result().wait();
  {
    auto second = nodes.feed.odd("wait").result().wait();
    REQUIRE(first);
    REQUIRE(second);
    const auto third = nodes.feed.odd("wait").result().wait();
    REQUIRE_FALSE(third);
    CHECK(third.error().code == code::resource_exhausted);
    CHECK(third.error().message.find("server.max_streams") != std::string::npos);
  }
  nodes.state->release = true;
  // Unary calls still work.
  CHECK(eventually([&] { return bool(nodes.feed.sum(3).result().wait()); }));
}

TEST_CASE("for_each reads a stream until it ends or fails or the callback throws") {
  feed_pair nodes;
  struct read_progress {
    std::uint64_t sum = 0;
    std::string error_message;
    std::atomic<bool> is_done{false};
  };
  const auto read = [](auto stream, std::uint64_t throws_at) {
    auto progress = std::make_shared<read_progress>();
    REQUIRE(stream);
    std::move(stream).for_each(
        [=](const feed::Number& number) {
          if (number.value == throws_at) throw std::runtime_error("enough");
          progress->sum += number.value;
        },
        [=](const call_error* failure) {
          if (failure != nullptr) progress->error_message = failure->message;
          progress->is_done = true;
        });
    REQUIRE(eventually([&] { return progress->is_done.load(); }));
    return progress;
  };
  const auto complete = read(nodes.feed.count(10'000, 0).result().wait(), 0);
  CHECK(complete->sum == 50'005'000);
  CHECK(complete->error_message.empty());
  CHECK(read(nodes.feed.odd("fail").result().wait(), 0)->error_message == "a page is missing");
  const auto thrown = read(nodes.feed.count(1'000'000'000, 0).result().wait(), 4);
  CHECK(thrown->sum == 6);
  CHECK(thrown->error_message == "the for_each() callback threw an exception: enough");
  CHECK(eventually([&] { return nodes.state->cancelled == 1; }));
}

TEST_CASE("an oversized item fails only its own stream") {
  auto options = lab::options_of("server");
  options.connections.max_message_size = 2u << 20;
  feed_pair nodes({}, options);
  for (const auto* reading_node : {&nodes.reader, &nodes.server}) {
    const auto feed = reading_node->client<feed::Feed>();
    auto other = feed.odd("wait").result().wait();
    auto numbers = feed.count(3, 3u << 20).result().wait();
    const auto received = read_all(numbers);
    CHECK(received.error_code == code::resource_exhausted);
    CHECK(received.error_message.starts_with("the stream item size is 3.0 MiB, over the limit of 2 MiB"));
    nodes.state->release = true;
    CHECK_FALSE(other.next().wait());
    nodes.state->release = false;
  }
}

TEST_CASE("a graceful shutdown waits for streams that cannot move but not for abandoned streams") {
  feed_pair nodes;
  auto numbers = nodes.feed.follow(100, 0).result().wait();
  { const auto dropped = nodes.feed.odd("wait").result().wait(); }
  std::thread stopping([&] { CHECK(nodes.server.stop() == 0); });
  CHECK(read_all(numbers).values.size() == 100);
  stopping.join();
  CHECK_FALSE(nodes.state->release);
}

TEST_CASE("when_all opens several streams concurrently") {
  feed_pair nodes;
  const auto reply = nodes.feed.sum(0).result().wait();
  REQUIRE(reply);
  CHECK(*reply == 55 + 210);
}

namespace {

/// Adds `token` to each outgoing `follow` call, and records the token of each incoming one in `received`.
class token_interceptor final : public client_interceptor, public server_interceptor {
 public:
  static constexpr int revoked = -1, broken = -2;

  task<> intercept(context&, intercepted_call& call) override {
    if (token == revoked) co_return call.fail(code::unauthenticated, "the token was revoked");
    if (token == broken) throw std::runtime_error("no token file");
    resumed += call.resumes_stream() ? 1 : 0;
    call.add_metadata("token", std::to_string(token));
    co_await call.proceed();
  }
  task<> intercept(context& ctx, intercepted_request& request) override {
    if (ctx.metadata("tenant") == "acme") received = std::stoi(std::string(ctx.metadata("token")));
    co_await request.proceed();
  }

  std::atomic<int> token{1}, received{0}, resumed{0};
};

}  // namespace

TEST_CASE("a resumed stream runs the client interceptors again") {
  const auto tokens = std::make_shared<token_interceptor>();
  auto server_options = lab::options_of("server");
  server_options.interceptors.server = {tokens};
  node server(server_options);
  server.host<feed_service>({}, std::make_shared<feed_state>(), server.client<feed::Feed>());
  auto reader_options = lab::options_of("reader", {lab::address_of(server)});
  reader_options.interceptors.client = {tokens};
  const node reader(reader_options);
  REQUIRE(eventually([&] { return lab::known_replica_count(reader, "feed.Feed") == 1; }));
  auto numbers = reader.client<feed::Feed>().follow(1'000'000, 0).metadata("tenant", "acme").result().wait();
  REQUIRE(numbers.next().wait());
  CHECK(tokens->received == 1);
  CHECK(tokens->resumed == 0);
  auto expected = code::unauthenticated;
  SUBCASE("a new token is sent and an interceptor's rejection fails the stream") {
    tokens->token = 2;
    lab::cut_connections_to(server.address());
    REQUIRE(eventually([&] { return tokens->received == 2; }));
    CHECK(tokens->resumed > 0);
    // Let the stream reopen first. An earlier cut would cause a retry, which does not run the interceptors.
    REQUIRE(reader.client<feed::Feed>().count(1, 0).result().wait());
    tokens->token = token_interceptor::revoked;
  }
  SUBCASE("an interceptor's exception fails the stream") {
    tokens->token = token_interceptor::broken;
    expected = code::internal;
  }
  lab::cut_connections_to(server.address());
  CHECK(read_all(numbers).error_code == expected);
  try {
    (void)numbers.next().wait();
    FAIL("the stream ended normally after it had failed");
  } catch (const call_failed& failed) {
    CHECK(failed.error().may_have_executed);
  }
}
