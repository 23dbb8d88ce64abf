// A branch of examples/bank that has registers, too: some with leases, and some without.
#include <string>

#include <troupe/troupe.hpp>

#include "bank/account.hpp"
#include "bank/teller.hpp"
#include "virtual_actors/cell.hpp"

int main(int argc, char** argv) {
  std::string place;
  troupe::program_options own;
  own.add_required("store", place, "Of the actors.");
  return troupe::run(argc, argv, own, [&](troupe::node& node) {
    const auto store = troupe::open_store(place);
    const troupe::service_config leased{.actors = {.consistency = troupe::consistency::lease}};
    node.host_virtual<account>(leased, store);
    node.host_virtual<teller>(leased, store, node.client<bank::Account>());
    node.host_virtual<troupe::test::cell>(leased, store, node.name());
    node.host_virtual<troupe::test::cell>({.name = "test.Fenced"}, store, node.name());
  });
}
