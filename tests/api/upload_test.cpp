// Streams of parameters, through nodes of one process: all of it arrives, in order, as far as the handler
// keeps up, and once.
#include <atomic>
#include <cctype>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "api/duo.hpp"
#include "api/lab.hpp"
#include "store.troupe.hpp"

using namespace troupe;
using lab::eventually;

namespace {

struct store_notes {
  std::atomic<std::uint64_t> read{0};
  std::atomic<int> begun{0};
  std::atomic<int> left_alone{0};  // handlers whose caller had gone
  std::atomic<bool> release{false};
};

class keeper final : public store::StoreService {
 public:
  keeper(std::shared_ptr<store_notes> told, std::string node)
      : notes_(std::move(told)), node_(std::move(node)) {}

  task<> put(context& ctx, PutParams::Reader params, PutResults::Builder results,
             source<capnp::Data> parts) override {
    ++notes_->begun;
    const std::string name(params.getName().cStr());
    results.setName(name);
    results.setFrom(node_);
    if (name == "never") co_return;
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
    try {
      while (const auto part = co_await parts.next()) {
        ++notes_->read;
        ++count;
        bytes += part->size();
        if (name == "first") break;
        if (name == "fail") co_return ctx.fail(code::out_of_range, "no room for it");
        if (name == "throw") throw std::runtime_error("the disk is gone");
        while (name == "hold" && !notes_->release) co_await ctx.sleep(1ms);
      }
    } catch (const application_error& gone) {
      notes_->left_alone += gone.code() == code::cancelled ? 1 : 0;
      throw;
    }
    results.setParts(count);
    results.setBytes(bytes);
  }

  task<> append(context&, AppendParams::Reader, AppendResults::Builder results,
                source<capnp::Data> parts) override {
    ++notes_->begun;
    std::uint64_t bytes = 0;
    while (const auto part = co_await parts.next()) bytes += part->size();
    results.setBytes(bytes);
  }

  task<> add(context&, AddParams::Reader, AddResults::Builder results, source<store::Mark> marks) override {
    while (const auto mark = co_await marks.next()) results.setSum(results.getSum() + mark->getValue());
  }

  task<> talk(context&, TalkParams::Reader params, TalkResults::Builder results, source<capnp::Text> said,
              sink<capnp::Text> heard) override {
    results.setTopic(params.getGreeting());
    while (const auto line = co_await said.next()) {
      std::string loud(line->cStr());
      for (auto& each : loud) each = static_cast<char>(std::toupper(each));
      co_await heard.send(loud.c_str());
    }
  }

 private:
  std::shared_ptr<store_notes> notes_;
  std::string node_;
};

struct store_pair {
  explicit store_pair(const service_config& how = {})
      : server(lab::options_of("server")), caller(lab::options_of("caller", {lab::address_of(server)})) {
    server.host<keeper>(how, told, "server");
    REQUIRE(eventually([this] { return lab::servers_known(caller, "store.Store") == 1; }));
  }
  ~store_pair() { told->release = true; }

  std::shared_ptr<store_notes> told = std::make_shared<store_notes>();
  node server;
  node caller;
  client<store::Store> store = caller.client<store::Store>();
};

/// Requests and streams that the store has.
unsigned busy_with(const node& of) {
  const auto reply = of.client<admin::Admin>().services().to_node(of.self().node).wait();
  REQUIRE(reply);
  for (const auto each : reply->getServices())
    if (each.getName() == "store.Store") return each.getInFlight() + each.getStreams();
  return 1;
}

capnp::Data::Reader bytes_of(const std::vector<kj::byte>& part) { return {part.data(), part.size()}; }

}  // namespace

TEST_CASE("all of an upload arrives, wherever the service runs, and the answer behind it") {
  for (const auto where : {placement::pool, placement::event_loop, placement::thread}) {
    store_pair two({.runs_on = where});
    for (const std::size_t size : {0u, 10u, 5'000u, 300'000u}) {
      const std::vector<kj::byte> part(size, 7);
      auto file = two.store.put("cat.jpg").wait();
      REQUIRE(file);
      for (int i = 0; i < 100; ++i) REQUIRE(file.send(bytes_of(part)).wait());
      const auto kept = file.finish().wait();
      REQUIRE(kept);
      CHECK(kept->getName() == "cat.jpg");
      CHECK(kept->getParts() == 100);
      CHECK(kept->getBytes() == 100 * size);
    }
    CHECK(busy_with(two.server) == 0);
  }
}

TEST_CASE("a node uploads to itself as to others") {
  store_pair two;
  auto file = two.server.client<store::Store>().put("here").wait();
  REQUIRE(file);
  const std::vector<kj::byte> part(50'000, 7);
  for (int i = 0; i < 50; ++i) REQUIRE(file.send(bytes_of(part)).wait());
  const auto kept = file.finish().wait();
  REQUIRE(kept);
  CHECK(kept->getBytes() == 50 * part.size());
}

TEST_CASE("a handler that never looks at its stream answers as any other") {
  store_pair two;
  auto file = two.store.put("never").wait();
  REQUIRE(file);
  CHECK_FALSE(file.send(bytes_of({1, 2, 3})).wait());
  const auto kept = file.finish().wait();
  REQUIRE(kept);
  CHECK(kept->getName() == "never");
}

TEST_CASE("an upload is sent without waiting, too, to its end, its reader's or the writer's own") {
  store_pair two;
  const std::vector<kj::byte> part(10'000, 7);
  for (const std::string name : {"file", "first", "fail", "thrower"}) {
    CAPTURE(name);
    int sent = 0;
    const auto next = [&]() -> std::optional<capnp::Data::Reader> {
      if (name == "thrower" && sent == 50) throw std::runtime_error("the disk is gone");
      if (++sent > 500) return std::nullopt;
      return bytes_of(part);
    };
    std::promise<std::string> told;
    two.store.put(name).then([&](auto file) {
      std::move(file).send_all(next, [&told](const auto& kept) {
        told.set_value(kept ? std::to_string(kept->getParts()) : kept.error().message);
      });
    });
    const auto outcome = told.get_future().get();
    if (name == "file") CHECK(outcome == "500");
    if (name == "first") CHECK(outcome == "1");
    if (name == "fail") CHECK(outcome == "no room for it");
    if (name == "thrower") CHECK(outcome == "the writer threw an exception: the disk is gone");
  }
  CHECK(eventually([&] { return two.told->left_alone == 1; }));
  CHECK(eventually([&] { return busy_with(two.server) == 0; }));
}

TEST_CASE("items that are structs are filled in where they leave, as many as the writer has") {
  store_pair two;
  for (const std::uint32_t last : {0u, 1u, 20'000u}) {
    CAPTURE(last);
    std::uint32_t made = 0;
    std::promise<std::uint64_t> told;
    two.store.add().then([&](auto marks) {
      std::move(marks).send_all(
          [&](store::Mark::Builder mark) {
            if (made == last) return false;
            mark.setValue(++made);
            return true;
          },
          [&told](const auto& sum) { told.set_value(sum ? sum->getSum() : ~0ull); });
    });
    CHECK(told.get_future().get() == std::uint64_t{last} * (last + 1) / 2);
  }
}

TEST_CASE("an answer before the end stops whoever sends") {
  store_pair two;
  const std::vector<kj::byte> part(10'000, 7);
  for (const std::string name : {"first", "fail", "throw"}) {
    auto file = two.store.put(name).wait();
    REQUIRE(file);
    while (file.send(bytes_of(part)).wait()) {
    }
    const auto kept = file.finish().wait();
    if (name == "first") {
      REQUIRE(kept);
      CHECK(kept->getParts() == 1);
    } else {
      REQUIRE_FALSE(kept);
      CHECK(kept.error().code == (name == "fail" ? code::out_of_range : code::internal));
      CHECK(kept.error().target == "store.Store.put");
    }
  }
}

TEST_CASE("a handler that is slow makes its caller wait, and costs nobody else anything") {
  store_pair two;
  const std::vector<kj::byte> part(10'000, 7);
  auto file = two.store.put("hold").wait();
  REQUIRE(file);
  std::atomic<int> sent{0};
  std::thread sender([&] {
    for (int i = 0; i < 200; ++i) sent += file.send(bytes_of(part)).wait() ? 1 : 0;
  });
  REQUIRE(eventually([&] { return two.told->read == 1 && sent >= 26; }));
  auto other = two.store.put("other").wait();
  REQUIRE(other);
  for (int i = 0; i < 200; ++i) REQUIRE(other.send(bytes_of(part)).wait());
  const auto all = other.finish().wait();
  REQUIRE(all);
  CHECK(all->getParts() == 200);
  CHECK(sent < 30);  // 256 KiB, and one beyond
  two.told->release = true;
  sender.join();
  const auto kept = file.finish().wait();
  REQUIRE(kept);
  CHECK(kept->getParts() == 200);
}

TEST_CASE("an upload that is dropped ends its handler") {
  store_pair two;
  {
    auto file = two.store.put("half").wait();
    REQUIRE(file.send(bytes_of({1, 2, 3})).wait());
  }
  CHECK(eventually([&] { return two.told->left_alone == 1; }));
  CHECK(eventually([&] { return busy_with(two.server) == 0; }));
}

TEST_CASE("both ways at once: each side goes on while the other one does") {
  store_pair two;
  auto talk = two.store.talk("weather").wait();
  REQUIRE(talk);
  CHECK(talk->getTopic() == "weather");
  const auto next = [&talk] {
    const auto line = talk.next().wait();
    return line ? std::string(line->cStr()) : "";
  };
  REQUIRE(talk.send("sun").wait());
  CHECK(next() == "SUN");
  REQUIRE(talk.send("rain").wait());
  REQUIRE(talk.send("wind").wait());
  talk.close_send();
  CHECK(next() == "RAIN");
  CHECK(next() == "WIND");
  CHECK(next().empty());
}

TEST_CASE(
    "an upload whose reader is lost is sent anew, as long as all of it is there and the method is safe") {
  const std::vector<kj::byte> part(10'000, 7);
  for (const std::uint64_t parts : {3u, 300u}) {
    store_pair two;
    const auto carry_on = [&](auto file) {
      REQUIRE(file);
      for (std::uint64_t i = 0; i < parts; ++i) REQUIRE(file.send(bytes_of(part)).wait());
      REQUIRE(eventually([&] { return two.told->begun == 1; }));
      lab::cut_links_to(two.server.address());
      (void)file.send(bytes_of(part)).wait();
      return file.finish().wait();
    };
    const auto kept = carry_on(two.store.put("file").wait());
    if (parts == 3) {
      REQUIRE(kept);
      CHECK(kept->getParts() == parts + 1);
      CHECK(two.told->begun == 2);
    } else {
      REQUIRE_FALSE(kept);
      CHECK(kept.error().message.find("is not kept for another replica") != std::string::npos);
    }
    two.told->begun = 0;
    const auto unsafe = carry_on(two.store.append().wait());
    REQUIRE_FALSE(unsafe);
    CHECK(unsafe.error().code == code::unavailable);
    CHECK(two.told->begun == 1);
  }
}
