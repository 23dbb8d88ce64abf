// The server of the ride-hailing backend. Every node runs all services.
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "backend.hpp"

int main(int argc, char** argv) {
  std::string store_location = "rides.db";
  troupe::program_options options("Run one node of the ride-hailing backend.");
  options.add("store", store_location, "The SQLite file in which actor state is stored.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    rides::host_backend(node, troupe::open_store(store_location));
  });
}
