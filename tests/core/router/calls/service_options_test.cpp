// Tests for per-service option overrides: parsing, validation and their effect.
#include "router/calls/service_options.hpp"

#include <string>

#include <doctest/doctest.h>

#include "router/calls/options.hpp"

using namespace troupe;
using namespace troupe::router;

namespace {

std::string error_from_set(std::string_view name, std::string_view value) {
  service_options overrides;
  const auto status = overrides.set(name, value);
  REQUIRE_FALSE(status);
  CHECK(status.error().code == code::invalid_argument);
  return status.error().message;
}

/// Returns a valid value for the option `spec` that differs from its default in `Struct`.
template <class Struct>
std::string other_value(const option& spec) {
  const Struct defaults;
  const double value = std::get<double>(spec.read(&defaults));
  if (spec.kind == option_kind::flag) return value != 0 ? "false" : "true";
  if (spec.kind == option_kind::time) return std::to_string(static_cast<std::int64_t>(value) + 1000) + "ns";
  if (spec.kind == option_kind::integer) return std::to_string(static_cast<std::int64_t>(value) + 1);
  return std::to_string(value * 1.01);
}

}  // namespace

TEST_CASE("every balancing and retry option can be overridden for one service") {
  const auto check = [](const auto& list, auto global_section, auto service_section) {
    for (const auto& spec : list.options) {
      CAPTURE(spec.name);
      service_options overrides;
      using section_type = std::remove_cvref_t<decltype(global_section(std::declval<const options&>()))>;
      const auto value = other_value<section_type>(spec);
      REQUIRE(overrides.set(list.full_name(spec), value));
      options config;
      config.services["shop.Cart"] = overrides;
      REQUIRE(config.validate());
      const auto& defaults = global_section(config);
      section_type expected = defaults;
      REQUIRE(spec.set(&expected, value, spec.name));
      CHECK(spec.read(&expected) != spec.read(&defaults));
      const section_type overridden = service_section(config, "shop.Cart");
      CHECK(spec.read(&overridden) == spec.read(&expected));
      const section_type unaffected = service_section(config, "shop.Other");
      CHECK(spec.read(&unaffected) == spec.read(&defaults));
    }
  };
  const auto balancing = [](const options& config, const char* service) {
    return config.balancing_options_of(service);
  };
  check(
      balancing::balancing_option_list(), [](const options& config) -> auto& { return config.balancing; },
      balancing);
  check(
      balancing::weight_list(), [](const options& config) -> auto& { return config.balancing.weight; },
      [&](const options& config, const char* service) { return balancing(config, service).weight; });
  check(
      balancing::outlier_detection_option_list(),
      [](const options& config) -> auto& { return config.balancing.outlier_detection; },
      [&](const options& config, const char* service) {
        return balancing(config, service).outlier_detection;
      });
  check(
      retry::retry_option_list(), [](const options& config) -> auto& { return config.retry; },
      [](const options& config, const char* service) { return config.retry_options_of(service); });
}

TEST_CASE("a service option with an unknown name or an invalid value is rejected") {
  CHECK(error_from_set("balancing.hash_balance_factor", "1") ==
        "option balancing.hash_balance_factor is '1': it must be above 1");
  CHECK(error_from_set("retry.max-attempts", "9") == "option retry.max_attempts is '9': it must be 1 to 8");
  CHECK(error_from_set("aperture", "many").find("option aperture is 'many': it must be an integer") == 0);
  CHECK(error_from_set("policy", "round_robbin").find("did you mean 'round_robin'?") != std::string::npos);
  CHECK(error_from_set("weights.lod", "1").find("\"lod\" is not a score term. The valid terms are: cost, ") ==
        0);
  CHECK(error_from_set("lod", "1").find("unknown service option 'lod'; expected 'policy', ") == 0);
  CHECK(error_from_set("lod", "1").find("did you mean 'load'?") != std::string::npos);
  CHECK(error_from_set("balancing.slow_start_windov", "1s")
            .find("did you mean 'balancing.slow_start_window'?") != std::string::npos);
  CHECK(error_from_set("max_calls", "5").find("unknown service option") != std::string::npos);
}

TEST_CASE("the error for inconsistent service options names the service") {
  options config;
  REQUIRE(config.services["shop.Cart"].set("cost", "15"));
  const auto status = config.validate();
  REQUIRE_FALSE(status);
  CHECK(status.error().message.starts_with("service shop.Cart: the sum of the balancing.weight options"));
  REQUIRE(config.services["shop.Cart"].set("suspected", "0"));
  REQUIRE(config.services["shop.Cart"].set("slow", "0"));
  CHECK(config.validate());
}

TEST_CASE("service options are parsed from one line") {
  const auto parsed = parse_service_line("shop.Cart:policy=consistent_hash,load=.5");
  REQUIRE(parsed);
  CHECK(parsed->service == "shop.Cart");
  REQUIRE(parsed->settings.size() == 2);
  CHECK(parsed->settings[1].name == "load");
  CHECK(parsed->settings[1].value == ".5");
  CHECK(parse_service_line("a:").value().settings.empty());
  const auto parse_error = [](std::string_view text) { return parse_service_line(text).error().message; };
  CHECK(parse_error("shop.Cart").find("does not have the form SERVICE:KEY=VALUE") != std::string::npos);
  CHECK(parse_error("a:load").find("'load' does not have the form KEY=VALUE") != std::string::npos);
  CHECK(error_from_set("policy", "fast")
            .starts_with("unknown balancing policy \"fast\"; valid policies: dynamic_score"));
  for (const auto* weight : {"", "x", "nan", "1e", "inf"})
    CHECK(error_from_set("load", weight).find(": it must be a number, at least 0") != std::string::npos);
}
