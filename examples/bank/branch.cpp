// The bank's server. Each node hosts a share of the account and teller actors.
#include <string>

#include <troupe/troupe.hpp>

#include "account.hpp"
#include "teller.hpp"

int main(int argc, char** argv) {
  std::string store_location = "bank.db";
  troupe::program_options options("Host a share of the bank's accounts and tellers.");
  options.add("store", store_location,
              "Where actor state is stored: a SQLite file, or postgresql://HOST/DATABASE.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    const auto store = troupe::open_store(store_location);
    // Leases prevent stale reads from a previous owner, which would break an audit.
    const troupe::service_config config{.actors = {.consistency = troupe::consistency::lease}};
    node.host_virtual<account>(config, store);
    node.host_virtual<teller>(config, store, node.client<bank::Account>());
  });
}
