// Tests for principals, the SPIFFE IDs that identify certificate holders.
#include <doctest/doctest.h>

#include <troupe/principal.hpp>

namespace troupe {

TEST_CASE("a principal is formatted and parsed as a SPIFFE ID") {
  const principal cart{"shop", "node", "cart-1"};
  CHECK(to_string(cart) == "spiffe://shop/node/cart-1");
  CHECK(parse_principal("spiffe://shop/node/cart-1").value() == cart);
  CHECK(parse_principal("spiffe://shop/operator/ann").value() == principal{"shop", "operator", "ann"});
}

TEST_CASE("a malformed SPIFFE ID is rejected") {
  for (const auto* text : {"", "spiffe://", "spiffe://shop", "spiffe://shop/node", "spiffe://shop/node/",
                           "spiffe://shop/node/a/b", "spiffe://shop/root/a", "spiffe://../node/a",
                           "https://shop/node/a", "spiffe://shop/node/a b"}) {
    CAPTURE(text);
    CHECK(parse_principal(text).error().code == code::invalid_argument);
  }
}

}  // namespace troupe
