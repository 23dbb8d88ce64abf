// An earlier version of the library's purses, whose actors library.cpp has to migrate.
#include <cstdint>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "purse.troupe.hpp"

class unmigrated_purse final : public library::PurseService {
 public:
  troupe::task<std::int64_t> addEuro(troupe::context&) override { co_return 100 * ++state_.edit()->euros; }
};

int main(int argc, char** argv) {
  std::string store;
  troupe::program_options options("Host the first version of the purses.");
  options.add("store", store, "The location of the actor store.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    troupe::host_virtual<unmigrated_purse>(node, troupe::open_store(store));
  });
}
