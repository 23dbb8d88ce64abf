// Compiles the generated code of data/everything.capnp and data/streams.capnp, whose names collide with C++
// keywords, macros and Troupe's own names, and checks its signatures and descriptors.
#include <algorithm>
#include <concepts>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "everything.troupe.hpp"
#include "streams.troupe.hpp"

namespace {

namespace everything = acme::troupe;

template <class Interface>
const troupe::client<Interface>& stub_of();

static_assert(std::same_as<decltype(stub_of<everything::Outer::Inner>().delete_("class", 1)),
                           troupe::call<std::int32_t>>);
static_assert(
    std::same_as<decltype(stub_of<everything::Scalars>().stdin_(1, true)), troupe::call<std::int32_t>>);
static_assert(std::same_as<decltype(stub_of<everything::Scalars>().onlyVoid()), troupe::call<void>>);
static_assert(std::same_as<decltype(stub_of<everything::Shapes>().query(everything::Question())),
                           troupe::call<lib::v1::Named>>);
static_assert(std::same_as<decltype(stub_of<everything::Rhombus>().version()), troupe::call<std::string>>);
static_assert(std::same_as<decltype(stub_of<news::Feed>().watch("sport", 0)),
                           troupe::stream_call<std::uint64_t, news::Event>>);
static_assert(std::same_as<decltype(stub_of<news::Feed>().rows()),
                           troupe::stream_call<void, std::vector<std::vector<double>>>>);
static_assert(std::same_as<decltype(stub_of<news::Feed>().store("log")),
                           troupe::upload_call<std::uint64_t, troupe::byte_vector>>);
static_assert(std::same_as<decltype(stub_of<news::Feed>().talk("lobby")),
                           troupe::bidi_call<void, news::Event, std::string>>);

template <class Service>
const troupe::method_descriptor& method_named(std::string_view name) {
  const auto methods = Service::descriptor().methods;
  const auto found = std::ranges::find(methods, name, &troupe::method_descriptor::name);
  REQUIRE(found != methods.end());
  return *found;
}

}  // namespace

TEST_CASE("a service lists its own methods first, and each inherited method once") {
  std::string names;
  for (const auto& method : everything::RhombusService::descriptor().methods)
    names += std::string(method.name) + " ";
  CHECK(names == "tip left ping version right dig ");
  CHECK(method_named<everything::RhombusService>("right").traits.timeout == std::chrono::hours(1));
  CHECK(everything::AloneService::descriptor().methods.empty());
  CHECK(everything::AloneService::descriptor().policy == "round_robin");
}

TEST_CASE("the affinity key is found in a group of a nested struct") {
  const auto params =
      troupe::opaque_value::of(everything::Shapes::OwnedParams{.question = {.owner = {.id = 7}}});
  CHECK(method_named<everything::ShapesService>("owned").affinity(params.reader()) ==
        troupe::affinity_of(std::uint64_t{7}));
}

TEST_CASE("a descriptor tells which streams a method has") {
  CHECK(static_cast<bool>(method_named<news::FeedService>("watch").resume));
  CHECK_FALSE(static_cast<bool>(method_named<news::FeedService>("lines").resume));
  CHECK(method_named<news::FeedService>("lines").is_streaming);
  CHECK_FALSE(method_named<news::FeedService>("lines").takes_stream);
  CHECK(method_named<news::FeedService>("store").takes_stream);
}
