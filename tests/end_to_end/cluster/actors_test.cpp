// Virtual actors with real processes, as the command shows them.
#include <doctest/doctest.h>

#include "desk.hpp"

TEST_CASE("an account outlives its node and its cluster, and the command says where it is") {
  const desk here;
  const auto up = "up --no-gateway " + from_environment("TROUPE_SOURCE_DIR") + "/examples/bank";
  const auto* const transfer =
      R"(call bank.Teller.transfer '{"teller": "t", "order": {"number": 1, "from": "ann", "to": "bob", "cents": 120}}')";
  here.succeeds(up);
  here.succeeds(R"(call bank.Account.open '{"account": "ann", "cents": 500}')");
  const std::string owner = here.succeeds("locate bank.Account ann -o json").read().at("owner");
  here.succeeds("kill " + owner);
  here.succeeds(transfer);
  const auto now = here.succeeds("locate bank.Account ann -o json").read();
  CHECK(now.at("owner").get<std::string>() != owner);
  CHECK(now.at("version").get<int>() >= 2);
  CHECK(here.succeeds("actors bank.Account -o json").read().at("nodes").size() == 2);
  CHECK(has(here.troupe("actors troupe.Admin").err, "has no virtual actors"));
  CHECK(has(here.troupe("policy bank.Account round_robin").err, "go to their keys' owners"));
  const auto long_key = R"(call bank.Account.statement '{"account": ")" + std::string(1025, 'a') + "\"}'";
  CHECK(has(here.troupe(long_key).err, "may have 1024"));
  here.succeeds("down");

  CHECK(here.succeeds("store check bank.db -o json").read().at("services").at(0).at("actors").get<int>() ==
        2);
  CHECK(has(here.succeeds("store dump bank.db").out, "\"bob\""));
  CHECK(here.troupe("store check nowhere.db").code == 3);
  here.succeeds(up);
  here.succeeds(transfer);
  CHECK(here.succeeds("inspect bank.Account ann").read().at("balance").get<std::string>() == "380");
}
