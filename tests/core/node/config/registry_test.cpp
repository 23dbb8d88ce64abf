// Tests that every option can be set from a file and from the command line, for the whole node or for one
// service. The tests iterate over the option registry, so they cover new options automatically.
#include "node/config/registry.hpp"

#include <cstdio>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <unistd.h>

#include <troupe/options/node_options.hpp>

using namespace troupe;

namespace {

std::string write_temp_file(const std::string& text) {
  std::string name = "/tmp/troupe-option-book-XXXXXX";
  const int fd = ::mkstemp(name.data());
  REQUIRE(fd >= 0);
  ::close(fd);
  std::ofstream(name) << text;
  return name;
}

result<command_line> read_arguments(const std::vector<std::string>& arguments) {
  std::vector<const char*> argv = {"program"};
  for (const auto& argument : arguments) argv.push_back(argument.c_str());
  return read_command_line(static_cast<int>(argv.size()), argv.data(), {});
}

result<command_line> read_file(const std::string& text) {
  const auto path = write_temp_file(text);
  auto parsed = read_arguments({"--config", path});
  std::remove(path.c_str());
  return parsed;
}

node_options require_options(const result<command_line>& parsed) {
  if (!parsed) FAIL(parsed.error().message);
  return parsed->options;
}

/// Returns a valid value for `spec` that differs from its value in `object`.
std::string different_value(const option& spec, const void* object) {
  for (const auto& choice : spec.bounds.choices)
    if (choice.name != spec.format_value(object)) return std::string(choice.name);
  const auto current = spec.read(object);
  const auto* number = std::get_if<double>(&current);
  if (number == nullptr) {
    const bool is_address =
        spec.name == "listen" || spec.name == "advertise" || spec.name == "metrics_listen";
    if (spec.kind == option_kind::number || spec.kind == option_kind::integer)
      return "1";                                       // an optional number that is not set
    if (spec.kind == option_kind::flag) return "true";  // an optional flag that is not set
    if (spec.name == "otlp_endpoint") return "http://127.0.0.1:4318";
    if (spec.name == "otlp_headers" || spec.name == "resource_attributes") return "key=value";
    if (spec.name == "expose") return "shop.Cart.*";
    if (spec.name == "trusted_proxies") return "10.0.0.0/8";
    if (spec.name == "cors_origins") return "https://shop.example";
    if (spec.name == "path_prefix") return "/rpc";
    if (spec.name == "algorithms") return "RS256";
    if (spec.name == "other_issuers") return "staff: issuer=sso jwks=https://sso.example/keys audiences=shop";
    if (spec.name == "metadata") return "tenant=org";
    if (spec.name == "allow") return "others # this comment prevents the file location from being appended";
    return spec.kind == option_kind::string_list ? "other:1" : is_address ? "127.0.0.1:7001" : "another-1";
  }
  const bool is_near_max = *number * 1.01 > spec.bounds.high;
  const auto step = [&](double delta) { return is_near_max ? *number - delta : *number + delta; };
  switch (spec.kind) {
    case option_kind::flag:
      return *number == 0 ? "true" : "false";
    case option_kind::time:
      return std::to_string(static_cast<std::int64_t>(step(1e6))) + "ns";
    case option_kind::integer:
      return std::to_string(static_cast<std::int64_t>(step(1)));
    default:
      return std::to_string(*number == 0 ? .01 : *number * (is_near_max ? .99 : 1.01));
  }
}

std::string different_value(const registered_option& registered) {
  node_options defaults;
  return different_value(*registered.spec, registered.owner_in(defaults));
}

/// Formats `value` as TOML: strings are quoted and lists are bracketed.
std::string toml_literal(const option& spec, const std::string& value) {
  if (spec.kind == option_kind::string_list) return "[\"" + value + "\"]";
  const bool quoted = spec.kind == option_kind::string || spec.kind == option_kind::time ||
                      (spec.kind == option_kind::choice && value != "true" && value != "false");
  return quoted ? "\"" + value + "\"" : value;
}

option_value current_value(const registered_option& registered, node_options options) {
  return registered.spec->read(registered.owner_in(options));
}

/// Returns the value that the option should have after being set to `text`.
option_value parsed_value(const registered_option& registered, const std::string& text) {
  node_options scratch;
  const auto status = registered.spec->set(registered.owner_in(scratch), text, registered.name);
  REQUIRE_MESSAGE(status, (status ? "" : status.error().message));
  return registered.spec->read(registered.owner_in(scratch));
}

std::string with_dashes(std::string name) {
  for (auto& character : name)
    if (character == '_') character = '-';
  return name;
}

}  // namespace

TEST_CASE("every option can be set from a file and from the command line in both spellings" *
          doctest::test_suite("slow")) {
  REQUIRE(option_registry().size() > 80);
  for (const auto& registered : option_registry()) {
    CAPTURE(registered.name);
    const auto default_value = current_value(registered, {});
    const auto value = different_value(registered);
    const auto expected = parsed_value(registered, value);
    CHECK(expected != default_value);
    const auto toml = "[" + std::string(registered.section()) + "]\n" + std::string(registered.spec->name) +
                      " = " + toml_literal(*registered.spec, value) + "\n";
    CAPTURE(toml);
    CHECK(current_value(registered, require_options(read_file(toml))) == expected);
    CHECK(current_value(registered, require_options(read_arguments({"--" + registered.name, value}))) ==
          expected);
    CHECK(current_value(registered, require_options(read_arguments(
                                        {"--" + with_dashes(registered.name) + "=" + value}))) == expected);
  }
}

TEST_CASE("all options can be set together from one file") {
  std::map<std::string, std::string> tables;
  for (const auto& registered : option_registry())
    tables[std::string(registered.section())] += std::string(registered.spec->name) + " = " +
                                                 toml_literal(*registered.spec, different_value(registered)) +
                                                 "\n";
  std::string text;
  for (const auto& [table, keys] : tables) text += "[" + table + "]\n" + keys;
  const auto options = require_options(read_file(text));
  for (const auto& registered : option_registry()) {
    CAPTURE(registered.name);
    // The file also sets the option `profile`, which changes the defaults of the membership options. The
    // values in the file must override those defaults.
    CHECK(current_value(registered, options) == parsed_value(registered, different_value(registered)));
  }
}

TEST_CASE("an out-of-range option is reported with its location in the file") {
  for (const auto& registered : option_registry()) {
    if (registered.spec->bounds.high == std::numeric_limits<double>::infinity() ||
        registered.spec->kind == option_kind::string)
      continue;
    CAPTURE(registered.name);
    if (!registered.spec->bounds.choices.empty()) continue;
    const auto too_large = registered.spec->kind == option_kind::time
                               ? std::string("25h")
                               : std::to_string(registered.spec->bounds.high * 2 + 1);
    const auto parsed =
        read_file("[" + std::string(registered.section()) + "]\n" + std::string(registered.spec->name) +
                  " = " + toml_literal(*registered.spec, too_large) + "\n");
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().message.find(", line 2, column ") != std::string::npos);
    CHECK(parsed.error().message.find("option " + registered.name + " is '") != std::string::npos);
    CHECK(parsed.error().message.find(": it must be ") != std::string::npos);
  }
}

TEST_CASE("every balancing and retry option can be set for one service without affecting others") {
  int checked = 0;
  for (const auto& registered : option_registry()) {
    if (!registered.section().starts_with("balancing") && registered.section() != "retry") continue;
    CAPTURE(registered.name);
    const auto value = different_value(registered);
    const auto default_value = current_value(registered, {});
    for (const auto& options :
         {require_options(read_file("[service.\"a.B\"]\n" + registered.name + " = " +
                                    toml_literal(*registered.spec, value) + "\n")),
          require_options(read_arguments({"--service", "a.B:" + registered.name + "=" + value}))}) {
      auto service_view = options;
      service_view.routing.balancing = router::options{options.routing}.balancing_options_of("a.B");
      service_view.routing.retry = router::options{options.routing}.retry_options_of("a.B");
      CHECK(current_value(registered, service_view) == parsed_value(registered, value));
      CHECK(current_value(registered, options) == default_value);
      ++checked;
    }
  }
  CHECK(checked > 20);
}

TEST_CASE("internal fields cannot be set from a file or the command line or with --service") {
  CHECK_FALSE(read_file("[membership]\nnacks = false\n"));
  CHECK_FALSE(read_file("[service.\"a.B\"]\nretry.min_initial_backoff = \"1ms\"\n"));
  CHECK(find_option("balancing.score_tolerance") == nullptr);
  CHECK_FALSE(read_arguments({"--service", "a.B:balancing.score_tolerance=0.1"}));
}

TEST_CASE("the policy and aperture of a service can be set from a file or the command line") {
  for (const auto& options :
       {require_options(read_file("[service.\"a.B\"]\npolicy = \"round_robin\"\naperture = 64\n")),
        require_options(read_arguments({"--service", "a.B:policy=round_robin,aperture=64"}))}) {
    const router::options routing{options.routing};
    CHECK(routing.policy_of("a.B") == balancing::policy_kind::round_robin);
    CHECK(routing.aperture_of("a.B") == 64);
    CHECK(routing.aperture_of("a.C") == router::options{}.aperture);
  }
}

TEST_CASE("every hosting option can be set for one service and overrides the program's value") {
  const service_config program_config{
      .runs_on = placement::event_loop, .max_in_flight = 10, .weight = 3, .name = "a.B"};
  for (const auto& spec : server::hosting_option_list().options) {
    const auto name = server::hosting_option_list().full_name(spec);
    CAPTURE(name);
    const auto value = different_value(spec, &program_config);
    service_config expected = program_config;
    REQUIRE(spec.set(&expected, value, name));
    for (const auto& options :
         {require_options(read_file("[service.\"a.B\"]\n" + name + " = " + toml_literal(spec, value) + "\n")),
          require_options(read_arguments({"--service", "a.B:" + name + "=" + value}))}) {
      const auto effective = effective_service_config(options, "a.B", program_config);
      for (const auto& other_spec : server::hosting_option_list().options)
        CHECK(other_spec.read(&effective) == other_spec.read(&expected));
      CHECK(effective.name == "a.B");
      CHECK(effective_service_config(options, "a.C", program_config).max_in_flight == 10);
    }
  }
}

TEST_CASE("explicit membership options override the profile and the command line overrides the file") {
  const auto path = write_temp_file(
      "[node]\nprofile = \"lan\"\n[membership]\nprobe_interval = \"600ms\"\nmax_members = 5\n");
  const auto options =
      require_options(read_arguments({"--config", path, "--membership.probe-interval", "800ms"}));
  const auto local = require_options(read_arguments({"--config", path, "--profile", "local"}));
  std::remove(path.c_str());
  auto expected = membership::options{};
  expected.probe_interval = 800ms;
  expected.max_probe_timeout = 400ms;
  expected.max_members = 5;
  CHECK(effective_membership_options(options) == expected);
  // Options that are not set explicitly come from the profile.
  expected = membership::options::local();
  expected.probe_interval = 600ms;
  expected.max_probe_timeout = 400ms;
  expected.max_members = 5;
  CHECK(effective_membership_options(local) == expected);
}
