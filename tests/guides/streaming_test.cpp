// The code and the claims of framework/docs/guides/streaming.md.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "streaming.troupe.hpp"

namespace guides::streaming {

using namespace std::chrono_literals;
using troupe::testing::simulation;

struct progress {
  std::uint64_t sent = 0;
  bool has_ended = false;
};

class news_service final : public NewsService {
 public:
  explicit news_service(progress* shared) : progress_(shared) {}

  troupe::task<> list(troupe::context&, std::uint64_t count,
                      troupe::sink<Article, std::uint64_t> articles) override {
    const std::shared_ptr<void> exit_guard(nullptr, [this](void*) { progress_->has_ended = true; });
    co_await articles.open(count);  // sends the result `total`
    for (std::uint64_t number = 1; number <= count; ++number) {
      co_await articles.send({.number = number});
      ++progress_->sent;
    }
  }

  troupe::task<std::uint64_t> measure(troupe::context&, troupe::source<std::string> chunks) override {
    std::uint64_t bytes = 0;
    while (const auto chunk = co_await chunks.next()) bytes += chunk->size();
    co_return bytes;
  }

  troupe::task<> echo(troupe::context&, troupe::source<std::string> lines,
                      troupe::sink<std::string> replies) override {
    while (const auto line = co_await lines.next()) co_await replies.send(*line);
  }

  troupe::task<> watch(troupe::context& ctx, std::uint64_t after, troupe::sink<Article> articles) override {
    for (auto number = after + 1;; ++number) {
      co_await articles.send({.number = number});
      co_await ctx.sleep(100ms);
    }
  }

 private:
  progress* progress_;
};

/// Runs `test` in a simulation that has two replicas of the service.
void with_news(const std::function<void(simulation&, troupe::client<News>, progress&)>& test) {
  const auto result = troupe::testing::simulate(1, [&](simulation& sim) {
    auto& shared = sim.make_fixture<progress>();
    test(sim, sim.host<news_service>(2, &shared), shared);
  });
  INFO(result);
  CHECK(result);
}

void kill_replica(simulation& sim, troupe::node_id replica) {
  sim.kill(sim[0].self().node == replica ? 0 : 1);
}

TEST_CASE("streaming: a server stream delivers its results, then its items") {
  with_news([](simulation& sim, const troupe::client<News>& news, progress&) {
    std::vector<std::uint64_t> numbers;
    auto articles = news.list(3).wait();
    const std::uint64_t total = articles.value();
    while (const auto article = articles.next().wait()) numbers.push_back(article->number);
    sim.check(total == 3, "the results arrive");
    sim.check(numbers == std::vector<std::uint64_t>{1, 2, 3}, "all items arrive in order");
  });
}

TEST_CASE("streaming: a client stream ends with a response") {
  with_news([](simulation& sim, const troupe::client<News>& news, progress&) {
    auto upload = news.measure().wait();
    for (const char* chunk : {"first", "second"}) upload.send(chunk).wait();
    const std::uint64_t bytes = upload.finish().wait();
    sim.check(bytes == 11, "the handler reads all chunks");
  });
}

TEST_CASE("streaming: a bidirectional stream can be read after it is half-closed") {
  with_news([](simulation& sim, const troupe::client<News>& news, progress&) {
    std::vector<std::string> replies;
    auto chat = news.echo().wait();
    chat.send("hello").wait();
    chat.close_send();
    while (const auto reply = chat.next().wait()) replies.push_back(*reply);
    sim.check(replies == std::vector<std::string>{"hello"}, "the line comes back");
  });
}

TEST_CASE("streaming: a slow reader suspends the handler, and cancelling ends it") {
  with_news([](simulation& sim, const troupe::client<News>& news, progress& shared) {
    {
      const auto articles = news.list(1'000'000).wait();
      sim.wait(1s);
      const auto sent = shared.sent;
      sim.wait(2s);
      sim.check(sent > 0 && sent == shared.sent && !shared.has_ended, "the handler waits");
    }
    sim.check(sim.eventually([&] { return shared.has_ended; }), "the handler ends");
  });
}

TEST_CASE("streaming: a resumable stream survives its replica and outlives the timeout") {
  with_news([](simulation& sim, const troupe::client<News>& news, progress&) {
    auto articles = news.watch(0).timeout(1s).wait();
    for (std::uint64_t expected = 1; expected <= 30; ++expected) {
      if (expected == 5) kill_replica(sim, articles.replica());
      const auto article = articles.next().wait();
      sim.check(article->number == expected, "no item is lost or duplicated");
    }
  });
}

TEST_CASE("streaming: any other stream fails with its replica") {
  with_news([](simulation& sim, const troupe::client<News>& news, progress&) {
    auto articles = news.list(1'000'000).wait();
    sim.check(articles.next().wait(), "the first item arrives");
    kill_replica(sim, articles.replica());
    auto status = troupe::code::ok;
    try {
      while (articles.next().wait()) continue;
    } catch (const troupe::call_failed& failure) {
      status = failure.error().code;
    }
    sim.check(status == troupe::code::unavailable, "the stream fails with UNAVAILABLE");
  });
}

struct failing_news final : NewsService {
  troupe::task<> watch(troupe::context&, std::uint64_t, troupe::sink<Article> articles) override {
    co_await articles.send({.number = 1});
    throw troupe::application_error(troupe::code::data_loss, "the archive is damaged");
  }
};

TEST_CASE("streaming: a handler's error reaches the reader and is not resumed") {
  troupe::testing::cluster cluster;
  auto articles = cluster.host<failing_news>().watch(0).timeout(10s).wait();
  CHECK(articles.next().wait());
  CHECK_THROWS_AS((void)articles.next().wait(), troupe::call_failed);
}

}  // namespace guides::streaming
