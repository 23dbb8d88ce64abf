// Virtual actors in a test cluster or a simulation. Link `troupe::testing` and `troupe::virtual_actors`.
//
//   const auto accounts = sim.host<account>(3);
//   sim.add("topics", 1, [store = store_of(sim)](troupe::node& node) { troupe::host_topics(node, store); });
//
// Everything here is inline, so that neither library needs the other. See framework/docs/guides/testing.md.
#pragma once

#include <concepts>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/clock.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/virtual_actors.hpp>

namespace troupe::testing {

/// For internal use. An in-memory store behind a simulation's connection, which can fail. Its clock is never
/// skewed.
class test_store final : public storage::store {
 public:
  static std::shared_ptr<store>& of(cluster& owner) {
    if (!owner.store_)
      owner.store_ = owner.store_link ? std::make_shared<test_store>(owner.store_link) : open_store("memory");
    return owner.store_;
  }

  explicit test_store(std::function<void(store_operation)> link) : link_(std::move(link)) {}

  void load(storage::row query, storage::callback<storage::row> on_done) override {
    run(&store::load, std::move(query), std::move(on_done));
  }
  void save(storage::row_update update, storage::callback<storage::save_result> on_done) override {
    run(&store::save, std::move(update), std::move(on_done));
  }
  void read(storage::entry_query query, storage::callback<storage::entry_page> on_done) override {
    run(&store::read, std::move(query), std::move(on_done));
  }
  void scan(storage::scan_range range, storage::callback<std::vector<storage::row>> on_done) override {
    run(&store::scan, std::move(range), std::move(on_done));
  }
  void scan_due(storage::due_query query, storage::callback<storage::entry_page> on_done) override {
    run(&store::scan_due, std::move(query), std::move(on_done));
  }

 private:
  template <class Request, class Response>
  void run(void (store::*method)(Request, storage::callback<Response>), Request request,
           storage::callback<Response> on_done) {
    auto execute = [rows = rows_, method, request = std::move(request),
                    on_done](const store_operation::delivery& deliver) mutable {
      (*rows.*method)(std::move(request), [deliver, on_done](result<Response> response) {
        if constexpr (std::same_as<Response, storage::row>)
          response->store_time = static_cast<std::uint64_t>(wall_now().time_since_epoch() / 1us);
        deliver(std::bind_front(on_done, std::move(response)));
      });
    };
    const auto fail = [on_done](const char* message) { on_done(error{code::unavailable, message}); };
    link_({std::same_as<Response, storage::save_result>, std::move(execute), fail});
  }

  std::function<void(store_operation)> link_;
  std::shared_ptr<store> rows_ = open_store("memory");
};

/// Returns the store in which `cluster::host` keeps virtual actors. It is in memory unless you assign another
/// one, and outlives the nodes. Only a `simulation` can inject faults into it.
inline std::shared_ptr<storage::store>& store_of(cluster& owner) { return test_store::of(owner); }

template <std::derived_from<virtual_actor> Actor>
struct service_setup<Actor> {
  explicit service_setup(cluster& owner) : store(store_of(owner)) {}
  void operator()(node& host_node, const auto&... arguments) const {
    host_virtual<Actor>(host_node, store, arguments...);
  }
  std::shared_ptr<storage::store> store;
};

}  // namespace troupe::testing
