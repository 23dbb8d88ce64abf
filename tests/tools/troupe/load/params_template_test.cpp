// Tests the random ranges, such as {1..100}, in the JSON parameters of a load test.
#include "load/params_template.hpp"

#include <set>
#include <string>

#include <doctest/doctest.h>

#include "components/reflection/vault.hpp"

using troupe::traffic::params_template;

TEST_CASE("each range is sampled independently and can be a number or part of a string") {
  auto parsed = params_template::parse(vault::open_method(),
                                       R"({"password": "{a}\u007b1..2}{9..10}", "box": {-1..0}})");
  troupe::random_source random(1);
  std::set<std::string> seen;
  for (int i = 0; i < 100; ++i) {
    const auto params = parsed->draw(random).value();
    seen.insert(kj::str(params.get("password").as<capnp::Text>(), ' ', params.get("box")).cStr());
  }
  CHECK(seen == std::set<std::string>{"{a}{1..2}9 -1", "{a}{1..2}9 0", "{a}{1..2}10 -1", "{a}{1..2}10 0"});
}

TEST_CASE("a range that is malformed or does not fit its field is rejected when parsed") {
  for (const auto* json : {R"({"box": {5..1}})", R"({"box": {1..128}})", R"({"box": {-129..1}})",
                           R"({"box": {1..)", R"({"password": "{1..99999999999999999999}"})", ""})
    CHECK_FALSE(params_template::parse(vault::open_method(), json));
}
