// Tests client streaming and bidirectional streaming between nodes in one process: ordering, flow control,
// early responses and replay after a lost connection.
#include <atomic>
#include <cctype>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "core/api/lab.hpp"
#include "core/api/node_pair.hpp"
#include "store.troupe.hpp"

using namespace troupe;
using lab::eventually;

namespace {

struct store_state {
  std::atomic<std::uint64_t> parts_read{0};
  std::atomic<int> started{0};
  std::atomic<int> cancelled{0};  // handlers whose caller abandoned the upload
  std::atomic<bool> release{false};
};

class store_service final : public store::StoreService {
 public:
  store_service(std::shared_ptr<store_state> state, std::string node)
      : state_(std::move(state)), node_(std::move(node)) {}

  task<PutResults> put(context& ctx, std::string name, source<byte_vector> parts) override {
    ++state_->started;
    PutResults results{.name = name, .from = node_};
    if (name == "never") co_return results;
    try {
      while (const auto part = co_await parts.next()) {
        ++state_->parts_read;
        ++results.parts;
        results.bytes += part->size();
        if (name == "first") break;
        if (name == "fail") throw application_error(code::out_of_range, "no room for it");
        if (name == "throw") throw std::runtime_error("the disk is gone");
        while (name == "hold" && !state_->release) co_await ctx.sleep(1ms);
      }
    } catch (const operation_cancelled&) {
      ++state_->cancelled;
      throw;
    }
    co_return results;
  }

  task<std::uint64_t> append(context&, source<byte_vector> parts) override {
    ++state_->started;
    std::uint64_t bytes = 0;
    while (const auto part = co_await parts.next()) bytes += part->size();
    co_return bytes;
  }

  task<std::uint64_t> add(context&, source<store::Mark> marks) override {
    std::uint64_t sum = 0;
    while (const auto mark = co_await marks.next()) sum += mark->value;
    co_return sum;
  }

  task<> talk(context&, std::string greeting, source<std::string> input,
              sink<std::string, std::string> output) override {
    co_await output.open(greeting);
    while (auto line = co_await input.next()) {
      for (auto& character : *line) character = static_cast<char>(std::toupper(character));
      co_await output.send(std::move(*line));
    }
  }

 private:
  std::shared_ptr<store_state> state_;
  std::string node_;
};

struct store_pair {
  explicit store_pair(const service_config& config = {})
      : server(lab::options_of("server")), caller(lab::options_of("caller", {lab::address_of(server)})) {
    server.host<store_service>(config, state, "server");
    REQUIRE(eventually([this] { return lab::known_replica_count(caller, "store.Store") == 1; }));
  }
  ~store_pair() { state->release = true; }

  std::shared_ptr<store_state> state = std::make_shared<store_state>();
  node server;
  node caller;
  client<store::Store> store = caller.client<store::Store>();
};

/// Returns the number of in-flight requests and open streams of `store.Store` on `server`.
std::uint64_t active_count(const node& server) {
  const auto hosted = troupe::test::service_metrics_of(server, "store.Store");
  return hosted.count("server_requests_in_flight") + hosted.count("server_streams");
}

}  // namespace

TEST_CASE("an upload arrives completely before the response on every placement") {
  for (const auto runs_on : {placement::pool, placement::event_loop, placement::thread}) {
    store_pair nodes({.runs_on = runs_on});
    for (const std::size_t size : {0u, 10u, 5'000u, 300'000u}) {
      const byte_vector part(size, std::byte{7});
      auto file = nodes.store.put("cat.jpg").result().wait();
      REQUIRE(file);
      for (int i = 0; i < 100; ++i) REQUIRE(file.send(part).wait());
      const auto reply = file.finish().result().wait();
      REQUIRE(reply);
      CHECK(reply->name == "cat.jpg");
      CHECK(reply->parts == 100);
      CHECK(reply->bytes == 100 * size);
    }
    CHECK(active_count(nodes.server) == 0);
  }
}

TEST_CASE("a node can upload to its own service") {
  store_pair nodes;
  auto file = nodes.server.client<store::Store>().put("here").result().wait();
  REQUIRE(file);
  const byte_vector part(50'000, std::byte{7});
  for (int i = 0; i < 50; ++i) REQUIRE(file.send(part).wait());
  const auto reply = file.finish().result().wait();
  REQUIRE(reply);
  CHECK(reply->bytes == 50 * part.size());
}

TEST_CASE("a handler can respond without reading its upload") {
  store_pair nodes;
  auto file = nodes.store.put("never").result().wait();
  REQUIRE(file);
  CHECK_FALSE(file.send(to_bytes("abc")).wait());
  const auto reply = file.finish().result().wait();
  REQUIRE(reply);
  CHECK(reply->name == "never");
}

TEST_CASE("an upload of any number of structs delivers its response to a callback") {
  store_pair nodes;
  for (const std::uint32_t last : {0u, 1u, 20'000u}) {
    CAPTURE(last);
    auto marks = nodes.store.add().result().wait();
    for (std::uint32_t value = 1; value <= last; ++value) REQUIRE(marks.send({.value = value}).wait());
    std::promise<std::uint64_t> sum_promise;
    marks.finish().result().then(
        [&sum_promise](const auto& sum) { sum_promise.set_value(sum ? *sum : ~0ull); });
    CHECK(sum_promise.get_future().get() == std::uint64_t{last} * (last + 1) / 2);
  }
}

TEST_CASE("a response before the end of an upload stops the sender") {
  store_pair nodes;
  const byte_vector part(10'000, std::byte{7});
  for (const std::string name : {"first", "fail", "throw"}) {
    auto file = nodes.store.put(name).result().wait();
    REQUIRE(file);
    while (file.send(part).result().wait()) {
    }
    if (name == "first")
      CHECK_FALSE(file.send(part).wait());
    else
      CHECK_THROWS_AS(file.send(part).wait(), call_failed);
    const auto reply = file.finish().result().wait();
    if (name == "first") {
      REQUIRE(reply);
      CHECK(reply->parts == 1);
    } else {
      REQUIRE_FALSE(reply);
      CHECK(reply.error().code == (name == "fail" ? code::out_of_range : code::internal));
      CHECK(reply.error().target == "store.Store.put");
    }
  }
}

TEST_CASE("a slow handler applies backpressure to its own upload only") {
  store_pair nodes;
  const byte_vector part(10'000, std::byte{7});
  auto file = nodes.store.put("hold").result().wait();
  REQUIRE(file);
  std::atomic<int> sent{0};
  std::thread sender([&] {
    for (int i = 0; i < 200; ++i) sent += file.send(part).wait() ? 1 : 0;
  });
  REQUIRE(eventually([&] { return nodes.state->parts_read == 1 && sent >= 26; }));
  auto other = nodes.store.put("other").result().wait();
  REQUIRE(other);
  for (int i = 0; i < 200; ++i) REQUIRE(other.send(part).wait());
  const auto other_reply = other.finish().result().wait();
  REQUIRE(other_reply);
  CHECK(other_reply->parts == 200);
  CHECK(sent < 30);  // the 256 KiB flow-control window holds about 26 items of 10 kB
  nodes.state->release = true;
  sender.join();
  const auto reply = file.finish().result().wait();
  REQUIRE(reply);
  CHECK(reply->parts == 200);
}

TEST_CASE("destroying an unfinished upload cancels its handler") {
  store_pair nodes;
  {
    auto file = nodes.store.put("half").result().wait();
    REQUIRE(file.send(to_bytes("abc")).wait());
  }
  CHECK(eventually([&] { return nodes.state->cancelled == 1; }));
  CHECK(eventually([&] { return active_count(nodes.server) == 0; }));
}

TEST_CASE("a bidirectional stream can send and receive in any order") {
  store_pair nodes;
  auto talk = nodes.store.talk("weather").result().wait();
  REQUIRE(talk);
  CHECK(*talk == "weather");
  const auto next = [&talk] { return talk.next().wait(); };
  REQUIRE(talk.send("sun").wait());
  CHECK(next() == "SUN");
  REQUIRE(talk.send("rain").wait());
  REQUIRE(talk.send("wind").wait());
  talk.close_send();
  CHECK(next() == "RAIN");
  CHECK(next() == "WIND");
  CHECK_FALSE(next());
}

TEST_CASE("an upload is replayed after a lost connection only if it is buffered and idempotent") {
  const byte_vector part(10'000, std::byte{7});
  for (const std::uint64_t parts : {3u, 300u}) {
    store_pair nodes;
    const auto upload_and_disconnect = [&](auto file) {
      REQUIRE(file);
      for (std::uint64_t i = 0; i < parts; ++i) REQUIRE(file.send(part).wait());
      REQUIRE(eventually([&] { return nodes.state->started == 1; }));
      lab::cut_connections_to(nodes.server.address());
      (void)file.send(part).result().wait();
      return file.finish().result().wait();
    };
    const auto reply = upload_and_disconnect(nodes.store.put("file").result().wait());
    if (parts == 3) {
      REQUIRE(reply);
      CHECK(reply->parts == parts + 1);
      CHECK(nodes.state->started == 2);
    } else {
      REQUIRE_FALSE(reply);
      CHECK(reply.error().message.find("cannot be replayed to another replica") != std::string::npos);
    }
    nodes.state->started = 0;
    const auto non_idempotent_reply = upload_and_disconnect(nodes.store.append().result().wait());
    REQUIRE_FALSE(non_idempotent_reply);
    CHECK(non_idempotent_reply.error().code == code::unavailable);
    CHECK(nodes.state->started == 1);
  }
}
