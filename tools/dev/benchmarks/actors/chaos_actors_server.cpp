// Server for `chaos_actors`. It hosts the accounts of examples/bank, and actors that each store one integer.
#include <cstdint>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "bank/account.hpp"
#include "components/virtual_actors/cell.hpp"

int main(int argc, char** argv) {
  std::string store_uri;
  std::uint32_t instances = 1;
  troupe::program_options options;
  options.add_required("store", store_uri, "SQLite file or PostgreSQL URI where actor state is stored.");
  options.add("instances", instances, "The number of instances of each service.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    const auto store = troupe::open_store(store_uri);
    const troupe::service_config config{.instances = instances};
    troupe::host_virtual<account>(node, config, store);
    troupe::host_virtual<troupe::test::cell>(node, config, store, node.name());
  });
}
