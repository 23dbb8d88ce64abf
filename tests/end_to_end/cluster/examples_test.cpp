// Starts the examples from their own cluster files, calls them, and kills some of their replicas.
#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <unistd.h>

#include <troupe/node.hpp>

#include "end_to_end/cluster/running_example.hpp"
#include "feed.troupe.hpp"
#include "hello.troupe.hpp"
#include "search.troupe.hpp"
#include "shop.troupe.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::test::example;
namespace fs = std::filesystem;

/// Returns `response`, or aborts the test if it is an error.
template <class Response>
Response require_ok(Response response) {
  if (!response) FAIL(response.error().explain());
  return response;
}

/// Runs `command`, checks that it exits with 0, and returns its stdout.
std::string output_of(const std::string& command) {
  std::string text;
  std::FILE* const pipe = ::popen(command.c_str(), "r");
  REQUIRE(pipe != nullptr);
  std::array<char, 256> buffer{};
  while (std::fgets(buffer.data(), static_cast<int>(buffer.size()), pipe) != nullptr) text += buffer.data();
  CHECK(::pclose(pipe) == 0);
  return text;
}

std::vector<std::string> paths_of(const std::vector<search::Hit>& hits) {
  std::vector<std::string> paths;
  for (const auto& hit : hits) paths.emplace_back(hit.path);
  return paths;
}

/// Checks that `expected` orders were charged, each exactly once across all payment replicas.
void check_charges(example& shop, std::size_t expected) {
  std::set<std::string> orders;
  std::size_t charges = 0;
  const auto payment = shop.node().client<shop::Payment>();
  for (const auto replica : shop.members("payment")) {
    const auto report = require_ok(payment.report().to_node(replica).result().wait());
    CHECK(report->executed_twice == 0);
    for (const auto& charge : report->charges) {
      ++charges;
      orders.insert(charge.order_id);
    }
  }
  CHECK(charges == expected);
  CHECK(orders.size() == charges);
}

}  // namespace

TEST_CASE("the hello example responds after one of its two replicas is killed") {
  example hello("hello");
  const auto greeter = hello.node().client<hello::Greeter>();
  const auto reply = require_ok(greeter.greet("ann").result().wait());
  CHECK(reply->greeting == "Hello, ann!");
  hello.kill(reply->from);
  const auto second_reply = require_ok(greeter.greet("bob").result().wait());
  CHECK(second_reply->greeting == "Hello, bob!");
  CHECK(second_reply->from != reply->from);
}

TEST_CASE("a custom policy prefers its own rack and fails over when that rack is down") {
  example racks("policy");
  const auto* bin_directory = std::getenv("TROUPE_BIN_DIR");
  REQUIRE_MESSAGE(bin_directory != nullptr, "run this test with ctest, or set TROUPE_BIN_DIR");
  const auto call_from_rack = [&](const std::string& rack) {
    const auto command = "TROUPE_KEYRING=" + racks.cluster().keyring() + " timeout 20 " +
                         std::string(bin_directory) + "/policy_ask " + racks.cluster().addresses().front() +
                         " " + rack;
    return output_of(command);
  };
  CHECK(call_from_rack("a") == "rack a handled 100 calls\n");
  CHECK(call_from_rack("b") == "rack b handled 100 calls\n");
  racks.kill("b-1");
  racks.kill("b-2");
  CHECK(call_from_rack("b") == "rack a handled 100 calls\n");
}

TEST_CASE("the shop example loses a cart with its replica but never charges an order twice") {
  example shop("shop");
  const auto cart = shop.node().client<shop::Cart>();
  const auto add = [&](const std::string& user, const char* item, std::uint32_t count) {
    return *require_ok(cart.add(user, {.name = item, .count = count}).result().wait());
  };
  // The router only picks replicas that it is connected to, so connect to all of them first.
  for (const auto replica : shop.members("cart"))
    (void)require_ok(cart.get("nobody").to_node(replica).result().wait());

  CHECK(add("ann", "tea", 3) == 3);
  CHECK(add("ann", "cup", 1) == 4);
  CHECK(add("ann", "tea", 2) == 3);
  const auto contents = require_ok(cart.get("ann").result().wait());
  REQUIRE(contents->items.size() == 2);
  CHECK(contents->items[0].name == "cup");
  const auto paid = require_ok(cart.checkout("ann").result().wait());
  CHECK(paid->total_cents == 1200 + 2 * 450);
  const auto item_count = [&](const char* user) {
    const auto current = require_ok(cart.get(user).result().wait());
    return current->items.size();
  };
  CHECK(item_count("ann") == 0);

  SUBCASE("a failed checkout reports the reason and leaves the cart unchanged") {
    const auto empty = cart.checkout("zoe").result().wait();
    REQUIRE_FALSE(empty);
    CHECK(empty.error().code == troupe::code::failed_precondition);
    (void)add("zoe", "yacht", 1);
    const auto unknown_item = cart.checkout("zoe").result().wait();
    REQUIRE_FALSE(unknown_item);
    CHECK(unknown_item.error().code == troupe::code::not_found);
    CHECK(item_count("zoe") == 1);
    (void)add("max", "kettle", 100);
    const auto risky = cart.checkout("max").result().wait();
    REQUIRE_FALSE(risky);
    CHECK(risky.error().message == "payment failed: the amount exceeds the limit for one order");
    CHECK(item_count("max") == 1);
  }

  (void)add("bob", "kettle", 1);
  const auto before = require_ok(cart.get("bob").result().wait());
  const std::string victim = before->served_by;
  shop.kill(victim);
  const auto after = require_ok(cart.get("bob").result().wait());
  CHECK(after->served_by != victim);
  CHECK(after->items.size() == 0);  // The cart was only in the killed replica's memory.
  (void)add("bob", "kettle", 1);
  const auto kettle = require_ok(cart.checkout("bob").result().wait());
  CHECK(kettle->total_cents == 5900);

  check_charges(shop, 2);
}

TEST_CASE(
    "the search example tolerates one lost replica per shard and flags results as partial if a shard is "
    "lost") {
  const auto journal = fs::temp_directory_path() / ("troupe-test-journal-" + std::to_string(::getpid()));
  fs::create_directory(journal);
  {
    example search("search", {"--corpus", "/usr/share/common-licenses", "--journal", journal.string()});
    const auto front = search.node().client<search::Front>();
    const auto before = require_ok(front.query("warranty liability", 10).result().wait());
    REQUIRE(before->hits.size() > 3);
    CHECK(before->answered == 3);
    CHECK_FALSE(before->partial);
    for (const auto& path : paths_of(before->hits)) CHECK(path.starts_with("/usr/share/common-licenses/"));
    for (const auto& hit : before->hits) CHECK(hit.snippet.size() > 0);
    for (std::size_t i = 1; i < before->hits.size(); ++i)
      CHECK(before->hits[i - 1].score >= before->hits[i].score);
    const auto empty_query = front.query("?!", 10).result().wait();
    REQUIRE_FALSE(empty_query);
    CHECK(empty_query.error().code == troupe::code::invalid_argument);

    const auto best = paths_of(before->hits).front();
    const auto recorded = require_ok(front.recordClick(best).result().wait());
    CHECK(*recorded == 1);
    for (const auto* victim : {"shard0-1", "shard1-2", "shard2-1"}) search.kill(victim);
    for (int i = 0; i < 10; ++i) {
      const auto after = require_ok(front.query("warranty liability", 10).result().wait());
      CHECK(paths_of(after->hits) == paths_of(before->hits));
      CHECK_FALSE(after->partial);
    }
    (void)require_ok(front.recordClick(best).result().wait());
    const auto report = require_ok(front.clickReport().result().wait());
    CHECK(report->clicks == 2);
    CHECK(report->executed_twice == 0);

    search.kill("shard1-1");
    const auto partial = require_ok(front.query("warranty liability", 10).result().wait());
    CHECK(partial->partial);
    CHECK(partial->answered == 2);
    CHECK(partial->hits.size() > 0);
  }
  fs::remove_all(journal);
}

TEST_CASE("the feed example resumes a stream on another replica when its replica is killed") {
  example feed_example("feed");
  auto ticks = feed_example.node().client<feed::Ticker>().watch("ACME", 0).result().wait();
  REQUIRE(ticks);
  std::uint64_t last_number = 0;
  std::set<std::string> sources;
  for (int i = 0; i < 30; ++i) {
    const auto tick = ticks.next().wait();
    REQUIRE(tick);
    if (last_number > 0) REQUIRE(tick->number == last_number + 1);
    last_number = tick->number;
    const auto& source = tick->from;
    if (sources.insert(source).second && sources.size() < 3) feed_example.kill(source);
  }
  CHECK(sources.size() == 3);
}
