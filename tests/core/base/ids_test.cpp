#include <set>
#include <string>
#include <type_traits>
#include <unordered_set>

#include <doctest/doctest.h>

#include <troupe/ids.hpp>

using namespace troupe;

// The id types do not convert implicitly to each other, from integers, or to `bool`.
static_assert(!std::is_convertible_v<call_id, attempt_id>);
static_assert(!std::is_constructible_v<call_id, attempt_id>);
static_assert(!std::is_convertible_v<std::uint64_t, node_id>);
static_assert(!std::is_convertible_v<node_id, bool>);

TEST_CASE("a default-constructed id converts to false") {
  CHECK_FALSE(node_id{});
  CHECK(node_id{1});
}

TEST_CASE("a node id is derived deterministically from the cluster and node names") {
  CHECK(node_id_of("shop", "cart-1") == node_id_of("shop", "cart-1"));
  CHECK(node_id_of("shop", "cart-1") != node_id_of("shop", "cart-2"));
}

TEST_CASE("the same node name has a different id in another cluster") {
  CHECK(node_id_of("shop", "cart-1") != node_id_of("staging", "cart-1"));
  CHECK(node_id_of("shop", "cart-1") != node_id_of("cart-1", "shop"));
  CHECK(node_id_of("a", "bc") != node_id_of("ab", "c"));
}

TEST_CASE("the node ids of a large cluster are distinct and nonzero") {
  std::set<node_id> ids;
  for (int i = 0; i < 20'000; ++i) ids.insert(node_id_of("shop", "node-" + std::to_string(i)));
  CHECK(ids.size() == 20'000);
  CHECK(ids.count(node_id{}) == 0);
}

TEST_CASE("identities are ordered by node id and then by epoch") {
  CHECK(identity{node_id{7}, epoch{1}} < identity{node_id{7}, epoch{2}});
  CHECK(identity{node_id{7}, epoch{9}} < identity{node_id{8}, epoch{1}});
  CHECK(identity{node_id{7}, epoch{1}} == identity{node_id{7}, epoch{1}});
}

TEST_CASE("consecutive ids hash to different buckets") {
  // Most hash tables choose the bucket from the low bits.
  std::unordered_set<std::size_t> buckets;
  for (std::uint64_t i = 1; i <= 64; ++i) buckets.insert(std::hash<call_id>{}(call_id{i}) % 256);
  CHECK(buckets.size() > 40);
}

TEST_CASE("to_hex returns sixteen digits with the most significant first") {
  CHECK(to_hex(0) == "0000000000000000");
  CHECK(to_hex(0x1f) == "000000000000001f");
  CHECK(to_hex(0xfedcba9876543210ULL) == "fedcba9876543210");
  CHECK(to_hex(~0ULL) == "ffffffffffffffff");
}

TEST_CASE("a call name encodes the caller and the call id and malformed names are rejected") {
  const identity caller{node_id{7}, epoch{1}};
  const auto name = call_name(caller, call_id{0x1000001});
  CHECK(name.size() == 16 + 8);
  CHECK(name.ends_with("-1000001"));
  const auto parsed = parse_call_name(name);
  REQUIRE(parsed);
  CHECK(parsed->caller == caller_tag(caller));
  CHECK(parsed->call == call_id{0x1000001});
  CHECK(caller_tag({node_id{7}, epoch{2}}) != caller_tag(caller));
  for (const auto* text :
       {"", "shop.Cart", "0123456789abcdef", "0123456789abcdef-", "0123456789abcdeg-1", "0123456789abcdef-1x",
        "0123456789abcdef-11112222333344445", "-1", "+123456789abcdef-1"})
    CHECK_FALSE(parse_call_name(text));
}
