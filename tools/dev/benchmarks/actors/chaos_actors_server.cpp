// Server for `chaos_actors`. It hosts the accounts of examples/bank, and two services whose
// actors each store one integer. Actors of the first service serve calls only while their node holds a lease.
// The second service uses no leases, and relies on the store to reject writes of stale state (fencing).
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
    const troupe::service_config leased{.instances = instances,
                                        .actors = {.consistency = troupe::consistency::lease}};
    troupe::host_virtual<account>(node, leased, store);
    troupe::host_virtual<troupe::test::cell>(node, leased, store, node.name());
    troupe::host_virtual<troupe::test::cell>(node, {.instances = instances, .name = "test.Fenced"}, store,
                                             node.name());
  });
}
