// The bank's server. Each node hosts a share of the accounts.
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "account.hpp"

int main(int argc, char** argv) {
  std::string store_location = "bank.db";
  troupe::program_options options("Host a share of the bank's accounts.");
  options.add("store", store_location,
              "Where actor state is stored: a SQLite file, or postgresql://HOST/DATABASE.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    const auto store = troupe::open_store(store_location);
    troupe::host_virtual<account>(node, store);
  });
}
