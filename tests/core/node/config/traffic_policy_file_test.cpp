// Tests the parser and the formatter of traffic policies, and how a node loads replicated revisions.
#include "node/config/traffic_policy_file.hpp"

#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <spdlog/sinks/ostream_sink.h>

#include <troupe/options/node_options.hpp>

#include "node/admin/policy_manager.hpp"
#include "support/contains.hpp"
#include "support/scratch_directory.hpp"

namespace troupe::traffic_policy_file_test {

const std::string header = "[service.\"shop.Cart\"]\n";

policy_table parse_cart(const std::string& settings) {
  const auto tables = parse_traffic_policies(header + settings, "policy.toml");
  REQUIRE_MESSAGE(tables, (tables ? "" : tables.error().message));
  REQUIRE(tables->size() == 1);
  return tables->front();
}

/// Checks that `text` is rejected with a message that names `line` and contains `part`.
void check_rejected(const std::string& text, int line, const std::string& part) {
  CAPTURE(text);
  const auto tables = parse_traffic_policies(text, "policy.toml");
  REQUIRE_FALSE(tables);
  CAPTURE(tables.error().message);
  CHECK(tables.error().code == code::invalid_argument);
  CHECK(tables.error().message.starts_with("policy.toml, line " + std::to_string(line) + ","));
  CHECK(contains(tables.error().message, part));
}

/// Returns `count` lines, which are `prefix`, a number and `suffix`.
std::string numbered_lines(int count, const std::string& prefix, const std::string& suffix) {
  std::string lines;
  for (int i = 0; i < count; ++i) lines += prefix + std::to_string(i) + suffix + "\n";
  return lines;
}

TEST_CASE("a traffic policy with all keys is parsed, and its canonical text parses to the same text") {
  const auto table = parse_cart(R"(# a comment
timeout = "1.2345s"
retry_on = ["UNAVAILABLE", "ABORTED"]
hedge = true
hedge_on_stall = true
max_attempts = 3
policy = "dynamic_score"
weights = { load = 0.5, cost = 2.0 }
metrics.replication_lag = { weight = 1, max = 5 }
metrics.gpu_memory = { weight = 0.5 }
canary = { v2 = 5, "v2.1" = 0.07 }
replicas = { "cart-3" = 0, "cart-4" = 50 }
rate_limit = 1e6
rate_limit_burst = 200
retry_budget_ratio = 0.2
[service."shop.Cart".method.get]
timeout = "0.2s"
hedge = false
retry_on = []
[service."shop.Cart".method.add]
)");
  CHECK(table.text == header + R"(policy = "dynamic_score"
rate_limit = 1000000
rate_limit_burst = 200
retry_budget_ratio = 0.2
weights.cost = 2
weights.load = 0.5
metrics.gpu_memory = { weight = 0.5 }
metrics.replication_lag = { weight = 1, max = 5 }
canary.v2 = 5
canary."v2.1" = 0.07
replicas.cart-3 = 0
replicas.cart-4 = 50
timeout = "1234500us"
max_attempts = 3
hedge = true
hedge_on_stall = true
retry_on = ["ABORTED", "UNAVAILABLE"]
method.get.timeout = "200ms"
method.get.hedge = false
method.get.retry_on = []
)");
  CHECK(table.policy.for_method("get").timeout == duration(200ms));
  CHECK(table.policy.for_method("add").retry_on == rpc::default_retry_codes.with(code::aborted));
  CHECK(table.location_of("method.get.hedge").starts_with("policy.toml, line 19,"));

  const auto reparsed = parse_traffic_policies(format_policy_table("shop.Cart", table.text), "").value();
  CHECK(reparsed.front().text == table.text);
}

TEST_CASE("a traffic policy without settings has an empty text") {
  CHECK(parse_cart("weights = {}").text.empty());
  CHECK(parse_traffic_policies("# nothing", "").value().empty());
  CHECK(parse_service_policy("shop.Cart", "", "", unknown_keys::rejected).value().text.empty());
  CHECK(format_policy_table("shop.Cart", "") == header);
}

TEST_CASE("an invalid setting of a traffic policy is rejected with its line") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"timeout = ", "not valid TOML"},
      {"timout = \"1s\"", "did you mean 'timeout'?"},
      {"method.get.hege = true", "did you mean 'hedge'?"},
      {"method.get.rate_limit = 1", "unknown key 'rate_limit'"},
      {"method = 1", "'method' must be a table"},
      {"policy = \"round_robbin\"", "did you mean 'round_robin'?"},
      {"timeout = \"0s\"", "above 0"},
      {"timeout = \"25h\"", "a duration"},
      {"timeout = 5", "a duration"},
      {"max_attempts = 9", "1 to 8"},
      {"max_attempts = 1.5", "an integer"},
      {"max_attempts = \"3\"", "remove the quotes"},
      {"hedge = 1", "true or false"},
      {"method.get = { hedge = true, hedge_on_stall = false }", "conflicts"},
      {"retry_on = \"ABORTED\"", "a list of status codes"},
      {"retry_on = [\"OK\"]", "'OK' in retry_on is not an error code"},
      {"retry_on = [\"ABORTD\"]", "did you mean 'ABORTED'?"},
      {"retry_budget_ratio = 1.1", "0 to 1"},
      {"rate_limit = inf", "a number"},
      {"rate_limit_burst = 5", "requires rate_limit"},
      {"weights.lod = 1", "did you mean 'load'?"},
      {"weights.load = nan", "a number"},
      {"weights.load = -1", "at least 0"},
      {"weights.load = 14", "below 16"},
      {"metrics.lag = { weight = 14 }", "below 16"},
      {"metrics.lag = 1", "needs a weight"},
      {"metrics.lag = { weight = 1, max = 0 }", "above 0"},
      {"metrics.load = { weight = 1 }", "built-in term"},
      {"canary.v2 = 101", "0 to 100"},
      {"canary.v2 = 0.005", "multiple of 0.01"},
      {"canary.v2.1 = 5", "in quotes"},
      {"canary = { v2 = 60, v3 = 40.01 }", "add up to 100.01"},
      {"canary.\"v 2\" = 5", "invalid version label"},
      {"replicas.cart-1 = 101", "0 to 100"},
      {"replicas.\"a/b\" = 0", "invalid node name"}};
  for (const auto& [setting, part] : cases) check_rejected(header + "\n" + setting + "\n", 3, part);
}

TEST_CASE("a traffic policy is rejected if its table is misplaced or too large") {
  check_rejected("[service.shop.Cart]\ntimeout = \"1s\"", 1, "[service.\"shop.Cart\"]");
  check_rejected("[services.\"shop.Cart\"]", 1, "did you mean 'service'?");
  check_rejected("[service.\"a b\"]", 1, "invalid service name");
  check_rejected("[service.\"troupe.Admin\"]", 1, "cannot have a traffic policy");
  check_rejected(header + numbered_lines(9, "metrics.m", ".weight = 0"), 2, "the limit is 8");
  check_rejected(header + numbered_lines(33, "replicas.n", " = 1"), 2, "the limit is 32");
  check_rejected(header + numbered_lines(1000, "method.m", ".timeout = \"1s\""), 1, "the limit is 16384");
  CHECK_FALSE(parse_service_policy("troupe.Admin", "", "", unknown_keys::rejected));
  CHECK_FALSE(parse_service_policy("shop.Other", header, "", unknown_keys::rejected));

  const scratch_directory directory;
  CHECK_FALSE(read_traffic_policy_file(directory.path().string()));
  CHECK_FALSE(read_traffic_policy_file((directory.path() / "missing.toml").string()));
  CHECK_FALSE(read_traffic_policy_file(directory.write("large.toml", std::string(33 << 20, '#')).string()));
}

TEST_CASE("a policy file can hold the most services") {
  const auto table = parse_cart(numbered_lines(50, "method.m", ".timeout = \"1s\""));
  std::string text;
  for (std::size_t i = 0; i < max_policy_services; ++i)
    text += format_policy_table("s" + std::to_string(i), table.text);
  REQUIRE(text.size() > std::size_t{1} << 20);
  const scratch_directory directory;
  const auto tables = read_traffic_policy_file(directory.write("all.toml", text).string()).value();
  CHECK(tables.size() == max_policy_services);
}

TEST_CASE("deeply nested TOML is rejected, but dots in strings and comments do not count") {
  for (const std::string part : {"a.", "\"=,#\\\"\" . ", "'\\'."}) {
    std::string key;
    for (int i = 0; i < 100'000; ++i) key += part;
    check_rejected(header + key + "a = 1", 2, "more than 16 parts");
    check_rejected("a = '''\n#'''' # '\n[" + key + "a]", 3, "more than 16 parts");
    const scratch_directory directory;
    node_options unused;
    const auto file = read_options_file(directory.write("node.toml", key + "a = 1").string(), unused);
    CHECK(contains(file.error().message, "more than 16 parts"));
  }
  check_rejected("a = " + std::string(17, '['), 1, "more than 16 levels");
  const std::string dots(20, '.');
  CHECK(parse_cart("canary.\"v" + dots + "2\" = 5 # " + dots).policy.shares.canaries.size() == 1);
}

TEST_CASE("a node ignores the unknown keys of a revision, and treats an invalid revision as no policy") {
  std::ostringstream lines;
  spdlog::logger log("test", std::make_shared<spdlog::sinks::ostream_sink_st>(lines));
  traffic_policy_loader loader;
  const policy_revision newer{
      .service = "shop.Cart",
      .version = 4,
      .text = header + "mirror = 1\nweights.heat = 1\nmethod.get = { timeout = \"2s\", jitter = 1 }\n"};
  const policy_revision invalid{.service = "shop.Stock", .version = 2, .text = "["};

  const auto first = loader.update({newer}, log);
  CHECK(first->at("shop.Cart")->version == 4);
  CHECK(first->at("shop.Cart")->for_method("get").timeout == duration(2s));
  CHECK(contains(lines.str(), "the traffic policy of shop.Cart is now version 4"));

  lines.str("");
  const auto second = loader.update({newer, invalid}, log);
  CHECK(*second == *first);  // The unchanged policy is the same object.
  CHECK(contains(lines.str(), "version 2 of the traffic policy of shop.Stock is invalid"));
  CHECK_FALSE(contains(lines.str(), "shop.Cart"));
  CHECK(loader.update({}, log)->empty());
}

}  // namespace troupe::traffic_policy_file_test
