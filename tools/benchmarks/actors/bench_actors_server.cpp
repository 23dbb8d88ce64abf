// One method in three services: an ordinary one, virtual actors without a state, and some with one.
#include <string>

#include <troupe/troupe.hpp>

#include "actors.troupe.hpp"
#include "virtual_actors/cell.hpp"

namespace {

template <class Base>
class constant final : public Base {
 public:
  explicit constant(const troupe::actor_key& = {}) {}

  troupe::task<> get(troupe::context&, typename Base::GetParams::Reader,
                     typename Base::GetResults::Builder results) override {
    results.setValue(1);
    results.setNode("keeper-1");
    co_return;
  }
};

}  // namespace

int main(int argc, char** argv) {
  std::string place;
  bool on_event_loop = false, with_leases = false;
  troupe::program_options own;
  own.add_required("store", place, "Of the actors.");
  own.add("event_loop", on_event_loop, "Else they run on the pool.");
  own.add("leases", with_leases, "Else only saves are fenced.");
  return troupe::run(argc, argv, own, [&](troupe::node& node) {
    troupe::service_config how;
    if (on_event_loop) how.runs_on = troupe::placement::event_loop;
    if (with_leases) how.actors.consistency = troupe::consistency::lease;
    const auto store = troupe::open_store(place);
    node.host<constant<bench::OrdinaryService>>(how);
    node.host_virtual<constant<bench::StatelessService>>(how, store);
    node.host_virtual<troupe::test::cell>(how, store, node.name());
  });
}
