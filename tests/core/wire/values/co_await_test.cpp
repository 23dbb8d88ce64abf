// Runs the expressions that are safe inside `co_await` with every compiler. Their strings are too long for
// the small-string optimization, so that a double free would show. compiler/ has the forms that g++ 12
// rejects.
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/synchronization.hpp>
#include <troupe/testing/simulation.hpp>

#include "core/wire/values/depot_services.hpp"

namespace {

const std::string long_name(100, 'x');

depot::Item make_item() { return {.name = long_name}; }

troupe::task<std::string> name_of(depot::Item item) { co_return item.name; }

troupe::task<int> sum_of(common::Point point) { co_return point.x + point.y; }

troupe::task<> pass_temporaries(troupe::client<depot::Depot> stub) {
  const auto concatenated = co_await stub.take("a" + long_name);
  CHECK(concatenated.value().item.name == "a" + long_name);
  const auto returned = co_await stub.restock(make_item());
  CHECK(returned.value().name == long_name);
  const auto sum = co_await sum_of({.x = 4, .y = 1});  // a struct that has only scalars
  CHECK(sum == 5);
  const auto own_coroutine = co_await name_of(make_item());
  CHECK(own_coroutine == long_name);
}

troupe::task<> pass_variables(troupe::client<depot::Depot> stub) {
  auto call = stub.restock({.name = long_name});
  auto reply = co_await std::move(call);
  CHECK(reply.value().name == long_name);

  const troupe::async_channel<depot::Item> channel(1);
  co_await channel.send(std::move(*reply));
  const auto received = co_await channel.receive();
  CHECK(received->name == long_name);
}

troupe::task<> send_temporaries(troupe::client<depot::Depot> stub) {
  auto upload = co_await stub.store();
  co_await upload.send(make_item());
  const auto names = co_await upload.finish();
  CHECK(names.value().at(0) == long_name);
}

troupe::task<> capture_text(troupe::client<depot::zero_copy::Depot> stub) {
  const auto by_value = [name = long_name](auto item) { item.setName(name.c_str()); };
  const auto first = co_await stub.restock(by_value);
  CHECK(first.value().getName().cStr() == long_name);
  const auto second = co_await stub.restock([&](auto item) { item.setName(first->getName()); });
  CHECK(second.value().getName().cStr() == long_name);
}

}  // namespace

TEST_CASE("temporaries, variables and captures arrive intact") {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& cluster) {
    const auto stub = cluster.host<value_depot>();
    for (const auto user : {pass_temporaries, pass_variables, send_temporaries})
      cluster.run(1, [&](std::size_t) { return user(stub); });
    cluster.run(1, [&](std::size_t) { return capture_text(cluster.client<depot::zero_copy::Depot>()); });
  }));
}
