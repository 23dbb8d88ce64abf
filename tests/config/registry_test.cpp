// Every option of a node arrives: by file and by command line, for the node and for one service. The lists
// say which there are, so a new option is held to it as soon as it is listed.
#include "config/registry.hpp"

#include <cstdio>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <unistd.h>

#include <troupe/config/options.hpp>

using namespace troupe;

namespace {

std::string written(const std::string& text) {
  std::string name = "/tmp/troupe-option-book-XXXXXX";
  const int fd = ::mkstemp(name.data());
  REQUIRE(fd >= 0);
  ::close(fd);
  std::ofstream(name) << text;
  return name;
}

result<command_line> read_with_book(const std::vector<std::string>& arguments) {
  std::vector<const char*> argv = {"program"};
  for (const auto& each : arguments) argv.push_back(each.c_str());
  return read_command_line(static_cast<int>(argv.size()), argv.data(), {});
}

result<command_line> read_file(const std::string& text) {
  const auto path = written(text);
  auto said = read_with_book({"--config", path});
  std::remove(path.c_str());
  return said;
}

node_options good(const result<command_line>& said) {
  if (!said) FAIL(said.error().message);
  return said->options;
}

/// A value within the bounds that is not the object's.
std::string another(const option& of, const void* object) {
  for (const auto& each : of.bounds.choices)
    if (each.name != of.format_value(object)) return std::string(each.name);
  const auto usual = of.read(object);
  const auto* number = std::get_if<double>(&usual);
  if (number == nullptr) {
    const bool is_address = of.name == "listen" || of.name == "advertise" || of.name == "metrics_listen" ||
                            of.name == "rpc_listen";
    if (of.name == "otlp_endpoint") return "http://127.0.0.1:4318";
    if (of.name == "allow") return "others # or the place in the file would be remarked";
    return of.kind == option_kind::string_list ? "other:1" : is_address ? "127.0.0.1:7001" : "another-1";
  }
  const bool at_top = *number * 1.01 > of.bounds.high;
  const auto step = [&](double by) { return at_top ? *number - by : *number + by; };
  switch (of.kind) {
    case option_kind::flag:
      return *number == 0 ? "true" : "false";
    case option_kind::time:
      return std::to_string(static_cast<std::int64_t>(step(1e6))) + "ns";
    case option_kind::integer:
      return std::to_string(static_cast<std::int64_t>(step(1)));
    default:
      return std::to_string(*number == 0 ? .01 : *number * (at_top ? .99 : 1.01));
  }
}

std::string another(const registered_option& of) {
  node_options usual;
  return another(*of.what, of.home(usual));
}

/// As TOML has it: texts in quotes, lists in brackets, everything else as it is.
std::string in_toml(const option& of, const std::string& value) {
  if (of.kind == option_kind::string_list) return "[\"" + value + "\"]";
  const bool quoted = of.kind == option_kind::string || of.kind == option_kind::time ||
                      (of.kind == option_kind::choice && value != "true" && value != "false");
  return quoted ? "\"" + value + "\"" : value;
}

option_value value_in(const registered_option& of, node_options options) {
  return of.what->read(of.home(options));
}

/// What is to arrive.
option_value value_of(const registered_option& of, const std::string& text) {
  node_options trial;
  const auto done = of.what->set(of.home(trial), text, of.name);
  REQUIRE_MESSAGE(done, (done ? "" : done.error().message));
  return of.what->read(of.home(trial));
}

std::string dashed(std::string name) {
  for (auto& each : name)
    if (each == '_') each = '-';
  return name;
}

}  // namespace

TEST_CASE("every option arrives from a file and from the command line, in both spellings") {
  REQUIRE(option_registry().size() > 90);
  for (const auto& each : option_registry()) {
    CAPTURE(each.name);
    const auto usual = value_in(each, {});
    const auto value = another(each);
    const auto expected = value_of(each, value);
    CHECK(expected != usual);
    const auto toml = "[" + std::string(each.table()) + "]\n" + std::string(each.what->name) + " = " +
                      in_toml(*each.what, value) + "\n";
    CAPTURE(toml);
    CHECK(value_in(each, good(read_file(toml))) == expected);
    CHECK(value_in(each, good(read_with_book({"--" + each.name, value}))) == expected);
    CHECK(value_in(each, good(read_with_book({"--" + dashed(each.name) + "=" + value}))) == expected);
  }
}

TEST_CASE("all options together arrive from one file, and leave nothing as it was") {
  std::map<std::string, std::string> tables;
  for (const auto& each : option_registry())
    tables[std::string(each.table())] +=
        std::string(each.what->name) + " = " + in_toml(*each.what, another(each)) + "\n";
  std::string text;
  for (const auto& [table, keys] : tables) text += "[" + table + "]\n" + keys;
  const auto options = good(read_file(text));
  for (const auto& each : option_registry()) {
    CAPTURE(each.name);
    // The profile is another one, so membership's usual values are others, too: what was said counts.
    CHECK(value_in(each, options) == value_of(each, another(each)));
  }
}

TEST_CASE("an option that is out of its bounds is named where it stands") {
  for (const auto& each : option_registry()) {
    if (each.what->bounds.high == std::numeric_limits<double>::infinity() ||
        each.what->kind == option_kind::string)
      continue;
    CAPTURE(each.name);
    if (!each.what->bounds.choices.empty()) continue;
    const auto above = each.what->kind == option_kind::time ? std::string("25h")
                                                            : std::to_string(each.what->bounds.high * 2 + 1);
    const auto said = read_file("[" + std::string(each.table()) + "]\n" + std::string(each.what->name) +
                                " = " + in_toml(*each.what, above) + "\n");
    REQUIRE_FALSE(said);
    CHECK(said.error().message.find(", line 2, column ") != std::string::npos);
    CHECK(said.error().message.find("option " + each.name + " is '") != std::string::npos);
    CHECK(said.error().message.find(": it must be ") != std::string::npos);
  }
}

TEST_CASE("every option of balancing and retry arrives for one service, and for no other") {
  int checked = 0;
  for (const auto& each : option_registry()) {
    if (!each.table().starts_with("balancing") && each.table() != "retry") continue;
    CAPTURE(each.name);
    const auto value = another(each);
    const auto usual = value_in(each, {});
    for (const auto& options :
         {good(read_file("[service.\"a.B\"]\n" + each.name + " = " + in_toml(*each.what, value) + "\n")),
          good(read_with_book({"--service", "a.B:" + each.name + "=" + value}))}) {
      auto of_service = options;
      of_service.routing.balancing = options.routing.balancing_options_of("a.B");
      of_service.routing.retry = options.routing.retry_options_of("a.B");
      CHECK(value_in(each, of_service) == value_of(each, value));
      CHECK(value_in(each, options) == usual);
      ++checked;
    }
  }
  CHECK(checked > 25);
}

TEST_CASE("internal members cannot be set by a file, the command line or --service") {
  CHECK_FALSE(read_file("[membership]\nnacks = false\n"));
  CHECK_FALSE(read_file("[service.\"a.B\"]\nretry.min_initial_backoff = \"1ms\"\n"));
  CHECK(find_option("balancing.score_tolerance") == nullptr);
  CHECK_FALSE(read_with_book({"--service", "a.B:balancing.score_tolerance=0.1"}));
}

TEST_CASE("policy and aperture of one service arrive, whichever way they are said") {
  for (const auto& options : {good(read_file("[service.\"a.B\"]\npolicy = \"round_robin\"\naperture = 64\n")),
                              good(read_with_book({"--service", "a.B:policy=round_robin,aperture=64"}))}) {
    CHECK(options.routing.policy_of("a.B") == balancing::policy_kind::round_robin);
    CHECK(options.routing.aperture_of("a.B") == 64);
    CHECK(options.routing.aperture_of("a.C") == router::options{}.aperture);
  }
}

TEST_CASE("every option of hosting arrives for one service, over what the program wrote") {
  const service_config written_by_program{
      .runs_on = placement::event_loop, .max_in_flight = 10, .weight = 3, .name = "a.B"};
  for (const auto& each : service_config::list().options) {
    const auto name = service_config::list().full_name(each);
    CAPTURE(name);
    const auto value = another(each, &written_by_program);
    service_config expected = written_by_program;
    REQUIRE(each.set(&expected, value, name));
    for (const auto& options :
         {good(read_file("[service.\"a.B\"]\n" + name + " = " + in_toml(each, value) + "\n")),
          good(read_with_book({"--service", "a.B:" + name + "=" + value}))}) {
      const auto how = effective_service_config(options, "a.B", written_by_program);
      for (const auto& other : service_config::list().options)
        CHECK(other.read(&how) == other.read(&expected));
      CHECK(how.name == "a.B");
      CHECK(effective_service_config(options, "a.C", written_by_program).max_in_flight == 10);
    }
  }
}

TEST_CASE("of two that say the same the command line counts, whatever the file says of the profile") {
  const auto path =
      written("[node]\nprofile = \"lan\"\n[membership]\nprobe_interval = \"700ms\"\ngossip_fanout = 5\n");
  const auto options = good(read_with_book({"--config", path, "--membership.probe-interval", "800ms"}));
  const auto local = good(read_with_book({"--config", path, "--profile", "local"}));
  std::remove(path.c_str());
  auto expected = membership::options{};
  expected.probe_interval = 800ms;
  expected.gossip_fanout = 5;
  CHECK(effective_membership_options(options) == expected);
  // Those that nobody named are the profile's.
  expected = membership::options::local();
  expected.probe_interval = 700ms;
  expected.gossip_fanout = 5;
  CHECK(effective_membership_options(local) == expected);
}
