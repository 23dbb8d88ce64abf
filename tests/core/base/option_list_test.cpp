#include "base/option_list.hpp"

#include <array>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

// This type needs external linkage. In an anonymous namespace, clang would report the conversion operator
// that `field_count` instantiates for it as used but not defined.
namespace troupe::test {

struct nested_options {
  double share = .5;
};

}  // namespace troupe::test

using namespace troupe;
using troupe::test::nested_options;

namespace {

enum class placement_kind : std::uint8_t { pool, thread };
constexpr std::array placement_choices = {option_choice{"pool", placement_kind::pool},
                                          option_choice{"thread", placement_kind::thread}};
constexpr std::array level_choices = {option_choice{"info"}, option_choice{"warn"}, option_choice{"off"}};

struct options {
  duration period = 1s;
  int count = 3;
  std::size_t bytes = 65536;
  double ratio = 1.5;
  bool flag = true;
  std::string level = "info";
  std::string name;
  std::vector<std::string> seeds;
  placement_kind placement = placement_kind::pool;
  nested_options nested;
};

constexpr std::array option_table = {
    option_of<&options::period>("period", between(50ms, 1min), "Interval between runs."),
    option_of<&options::count>("count", between(0, 16).with_unit("peers"), "Number of peers."),
    option_of<&options::bytes>("bytes", between(512, 1 << 20).with_unit("bytes"), "Buffer size."),
    option_of<&options::ratio>("ratio", above(1), "Growth factor."),
    option_of<&options::flag>("flag", any_value(), "Enables the feature."),
    option_of<&options::level>("level", one_of(level_choices), "Log level."),
    option_of<&options::name>("name", between(1, 8), "Node name."),
    option_of<&options::seeds>("seeds", any_value(), "Seed addresses."),
    option_of<&options::placement>("where", one_of(placement_choices), "Thread placement."),
    option_of<&options::nested, &nested_options::share>("share", above(0).up_to(1),
                                                        "Fraction of the capacity."),
};
static_assert(covers_all_members<options>(option_table));
constexpr option_list<options> section_options{"section", option_table};

const option& option_named(std::string_view name) {
  for (const auto& spec : option_table)
    if (spec.name == name) return spec;
  FAIL("no option has this name");
  return option_table[0];
}

std::string set_error(std::string_view name, std::string_view text) {
  options config;
  const auto status = option_named(name).set(&config, text, name);
  REQUIRE_FALSE(status);
  CHECK(status.error().code == code::invalid_argument);
  return status.error().message;
}

}  // namespace

TEST_CASE("every option type can be parsed from a string and formatted again") {
  options config;
  const auto set = [&](std::string_view name, std::string_view text) {
    const auto status = option_named(name).set(&config, text, name);
    CHECK_MESSAGE(status, (status ? "" : status.error().message));
    return option_named(name).format_value(&config);
  };
  CHECK(set("period", "300ms") == "300ms");
  CHECK(config.period == 300ms);
  CHECK(set("count", "16") == "16");
  CHECK(config.count == 16);
  CHECK(set("bytes", "1000") == "1000");
  CHECK(set("bytes", "64KiB") == "64KiB");
  CHECK(set("bytes", "1 MiB") == "1MiB");
  CHECK(config.bytes == 1048576);
  CHECK(set("ratio", "2.25") == "2.25");
  CHECK(config.ratio == 2.25);
  CHECK(set("flag", "false") == "false");
  CHECK_FALSE(config.flag);
  CHECK(set("level", "off") == "off");
  CHECK(config.level == "off");
  CHECK(set("name", "ann") == "ann");
  CHECK(set("seeds", "a:1,b:2") == "a:1,b:2");
  CHECK(config.seeds == std::vector<std::string>{"a:1", "b:2"});
  CHECK(set("where", "thread") == "thread");
  CHECK(config.placement == placement_kind::thread);
  CHECK(set("share", "1") == "1");
  CHECK(config.nested.share == 1);
}

TEST_CASE("set_number sets numeric and boolean options and treats durations as seconds") {
  options config;
  CHECK(option_named("period").set_number(&config, .25, "period"));
  CHECK(config.period == 250ms);
  CHECK(option_named("count").set_number(&config, 4, "count"));
  CHECK(config.count == 4);
  CHECK(option_named("flag").set_number(&config, 0, "flag"));
  CHECK_FALSE(config.flag);
  CHECK(option_named("ratio").set_number(&config, 1e6, "ratio"));
  CHECK(config.ratio == 1e6);
  CHECK(option_named("period").set_number(&config, 120, "period").error().message ==
        "option period is '120 s': it must be 50 ms to 60 s");
  CHECK_FALSE(option_named("count").set_number(&config, 1.5, "count"));
  CHECK_FALSE(option_named("flag").set_number(&config, 2, "flag"));
  CHECK(config.period == 250ms);  // a rejected value changes nothing
}

TEST_CASE("a parse error names the option and the value and states what is allowed") {
  CHECK(set_error("period", "10ms") == "option period is '10ms': it must be 50 ms to 60 s");
  CHECK(set_error("period", "often") ==
        "option period is 'often': it must be a duration, such as 250us, 300ms, 1.5s or 2m, 50 ms to 60 s");
  CHECK(set_error("count", "17") == "option count is '17': it must be 0 to 16 peers");
  CHECK(set_error("count", "many") == "option count is 'many': it must be an integer, 0 to 16 peers");
  CHECK(set_error("count", "1.5") == "option count is '1.5': it must be an integer, 0 to 16 peers");
  CHECK(set_error("bytes", "1") == "option bytes is '1': it must be 512 bytes to 1 MiB");
  CHECK(set_error("bytes", "2TB")
            .find("an integer number of bytes, such as 4096 or 64KiB, 512 bytes to 1 MiB") !=
        std::string::npos);
  CHECK(set_error("ratio", "1") == "option ratio is '1': it must be above 1");
  CHECK(set_error("ratio", "nan") == "option ratio is 'nan': it must be a number, above 1");
  CHECK(set_error("flag", "maybe") == "option flag is 'maybe': it must be true or false");
  CHECK(set_error("level", "loud") == "option level is 'loud': it must be info, warn or off");
  CHECK(set_error("level", "wran") ==
        "option level is 'wran': it must be info, warn or off; did you mean 'warn'?");
  CHECK(set_error("where", "thraed") ==
        "option where is 'thraed': it must be pool or thread; did you mean 'thread'?");
  CHECK(set_error("name", "") == "option name is '': it must be 1 to 8 characters");
  CHECK(set_error("share", "0") == "option share is '0': it must be above 0 and at most 1");
}

TEST_CASE("values set in code are validated and errors use the qualified option name") {
  CHECK(section_options.check(options{.name = "ann"}));
  const auto status = section_options.check(options{.period = 90s, .name = "ann"});
  REQUIRE_FALSE(status);
  CHECK(status.error().message == "option section.period is 90 s: it must be 50 ms to 60 s");
  CHECK(section_options.check(options{.level = "loud", .name = "ann"}).error().message ==
        "option section.level is 'loud': it must be info, warn or off");
  CHECK(section_options.check(options{.name = "ann", .nested = {.share = 2}}).error().message ==
        "option section.share is 2: it must be above 0 and at most 1");
}

TEST_CASE("describe_bounds returns the range or else the type of the value") {
  struct test_options {
    std::uint32_t count = 0;
    double number = 0;
    std::string text;
  };
  const auto bounds_text = [](const option& spec) { return spec.describe_bounds(); };
  CHECK(bounds_text(option_of<&test_options::number>("n", at_least(0).below(1), "")) ==
        "at least 0 and below 1");
  CHECK(bounds_text(option_of<&test_options::number>("n", any_value(), "")) == "a number");
  CHECK(bounds_text(option_of<&test_options::count>("n", at_least(1), "")) == "1 to 4294967295");
  CHECK(bounds_text(option_of<&test_options::text>("n", between(0, 64), "")) == "at most 64 characters");
  CHECK(bounds_text(option_of<&test_options::text>("n", any_value(), "")) == "a string");
  CHECK(bounds_text(option_of<&test_options::count>("n", between(1024, 1 << 30).with_unit("bytes per second"),
                                                    "")) == "1 KiB to 1 GiB per second");
}

TEST_CASE("an optional member is empty until its option is set") {
  struct test_options {
    std::optional<placement_kind> placement;
    std::optional<std::uint32_t> count;
  };
  constexpr auto placement_option =
      option_of<&test_options::placement>("where", one_of(placement_choices), "");
  constexpr auto count_option = option_of<&test_options::count>("count", at_least(0), "");
  test_options config;
  CHECK(placement_option.format_value(&config).empty());
  CHECK(count_option.check(&config, "count"));
  CHECK(placement_option.set(&config, "thread", "where"));
  CHECK(count_option.set(&config, "7", "count"));
  CHECK(config.placement == placement_kind::thread);
  CHECK(config.count == 7u);
  CHECK_FALSE(count_option.set(&config, "-1", "count"));
}

TEST_CASE("covers_all_members detects a missing member or a duplicate name or an unrelated option") {
  struct test_options {
    int a = 0, b = 0;
  };
  struct unrelated_options {
    int c = 0;
  };
  constexpr auto a = option_of<&test_options::a>("a", any_value(), "");
  constexpr auto b = option_of<&test_options::b>("b", any_value(), "");
  constexpr auto duplicate_name = option_of<&test_options::b>("a", any_value(), "");
  constexpr auto unrelated_option = option_of<&unrelated_options::c>("c", any_value(), "");
  CHECK(covers_all_members<test_options>(std::array{a, b}));
  CHECK(covers_all_members<test_options>(std::array{a}, 1));
  CHECK_FALSE(covers_all_members<test_options>(std::array{a}));
  CHECK_FALSE(covers_all_members<test_options>(std::array{a, duplicate_name}));
  CHECK_FALSE(covers_all_members<test_options>(std::array{a, unrelated_option}));
}

TEST_CASE("a standalone variable can be set as an option") {
  unsigned shard = 0;
  constexpr auto shard_option = standalone_option<unsigned>("shard", between(0, 9), "Index of this shard.");
  CHECK(shard_option.set(&shard, "7", "shard"));
  CHECK(shard == 7);
  CHECK(shard_option.format_value(&shard) == "7");
}
