// What the outside sees of one link, whoever made it: a line of `troupe links`.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include <troupe/base/principal.hpp>

#include "net/connection.hpp"

namespace troupe::runtime {

struct connection_stats {
  std::string node;  // empty where it has not said yet
  std::string address;
  std::string state;  // a word or two
  std::uint64_t queued_bytes = 0, sent_bytes = 0, received_bytes = 0;
  std::string proof;  // what the peer has shown: "key", "spiffe://shop/node/cart-1"
};

inline std::string proof_of(const net::connection& which) {
  if (const auto* const named = which.named()) return to_string(*named);
  switch (which.proven()) {
    case net::proof::key:
      return "key";
    case net::proof::retired_key:
      return "retired key";
    default:
      return "none";
  }
}

inline connection_stats report_of(const net::connection& which, std::string node, std::string address,
                                  std::string state) {
  return {std::move(node),    std::move(address),     std::move(state), which.queued_bytes(),
          which.sent_bytes(), which.received_bytes(), proof_of(which)};
}

}  // namespace troupe::runtime
