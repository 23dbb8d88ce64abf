// A node of the bank: it has its share of the accounts, and of the tellers.
#include <string>

#include <troupe/troupe.hpp>

#include "account.hpp"
#include "teller.hpp"

int main(int argc, char** argv) {
  std::string place = "bank.db";
  troupe::program_options own("A branch of the bank.");
  own.add("store", place, "Where the money is: a file, or postgresql://HOST/DATABASE.");
  return troupe::run(argc, argv, own, [&](troupe::node& node) {
    const auto store = troupe::open_store(place);
    // An auditor must not be shown an old statement.
    const troupe::service_config how{.actors = {.consistency = troupe::consistency::lease}};
    node.host_virtual<account>(how, store);
    node.host_virtual<teller>(how, store, node.client<bank::Account>());
  });
}
