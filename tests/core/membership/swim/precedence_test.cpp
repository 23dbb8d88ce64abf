// Tests for the rules that decide which of two claims about a member's state (alive, suspect, dead or left)
// is newer.
#include "membership/swim/precedence.hpp"

#include <algorithm>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "make_claim.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

std::vector<claim> all_claims() {
  std::vector<claim> claims;
  for (std::uint64_t epoch_number : {1, 2})
    for (std::uint64_t incarnation : {0, 1, 2})
      for (const auto member_state : {state::alive, state::suspect, state::dead, state::left})
        claims.push_back(make_claim(epoch_number, incarnation, member_state));
  return claims;
}

}  // namespace

TEST_CASE("a claim with a higher epoch supersedes any claim with a lower epoch") {
  CHECK(supersedes(make_claim(2, 0, state::alive), make_claim(1, 9, state::left)));
  CHECK_FALSE(supersedes(make_claim(1, 9, state::left), make_claim(2, 0, state::alive)));
}

TEST_CASE("within an epoch the higher incarnation wins and then the more severe state") {
  CHECK(supersedes(make_claim(1, 1, state::alive), make_claim(1, 0, state::dead)));
  CHECK(supersedes(make_claim(1, 0, state::suspect), make_claim(1, 0, state::alive)));
  CHECK(supersedes(make_claim(1, 0, state::dead), make_claim(1, 0, state::suspect)));
  CHECK_FALSE(supersedes(make_claim(1, 0, state::suspect), make_claim(1, 1, state::alive)));
  CHECK_FALSE(supersedes(make_claim(1, 0, state::alive), make_claim(1, 0, state::alive)));
}

TEST_CASE("the state left is final within its epoch regardless of the incarnation") {
  CHECK(supersedes(make_claim(1, 0, state::left), make_claim(1, 5, state::alive)));
  CHECK_FALSE(supersedes(make_claim(1, 5, state::alive), make_claim(1, 0, state::left)));
  CHECK_FALSE(supersedes(make_claim(1, 5, state::left), make_claim(1, 0, state::left)));
}

TEST_CASE("the winning claim does not depend on the order of arrival") {
  const auto claims = all_claims();
  for (const auto& a : claims)
    for (const auto& b : claims) {
      CHECK_FALSE((supersedes(a, b) && supersedes(b, a)));
      for (const auto& c : claims)
        if (supersedes(a, b) && supersedes(b, c)) CHECK(supersedes(a, c));
    }
  random_source random(3);
  for (int run = 0; run < 200; ++run) {
    std::vector<claim> received;
    for (int i = 0; i < 6; ++i)
      received.push_back(claims[random.below(static_cast<std::uint32_t>(claims.size()))]);
    // Returns the claim about a member's state that wins if the claims arrive in the order of `sequence`. If
    // the winner's state is `left`, its incarnation is irrelevant, and is reset to 0 so that winners can be
    // compared.
    const auto winner_of = [](const std::vector<claim>& sequence) {
      claim winner = sequence.front();
      for (const auto& incoming : sequence)
        if (supersedes(incoming, winner)) winner = incoming;
      if (winner.state == state::left) winner.incarnation = 0;
      return winner;
    };
    const auto forward_winner = winner_of(received);
    std::reverse(received.begin(), received.end());
    CHECK(winner_of(received) == forward_winner);
  }
}
