// Calls services with values and with Readers through both kinds of stub.
#include <array>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>

#include "core/wire/values/depot_services.hpp"
#include "core/wire/values/messages.hpp"

namespace {

/// Runs `test` in a simulation with one replica of `Service`, and passes it a stub for `Interface`.
template <class Service, class Interface>
void with_depot(const auto& test) {
  CHECK(troupe::testing::simulate(1, [&](troupe::testing::simulation& cluster) {
    cluster.host<Service>();
    test(cluster.client<Interface>());
  }));
}

std::string text_of(capnp::Text::Reader text) { return {text.begin(), text.size()}; }

/// Returns the names of the methods that `Service` implements.
template <class Service>
std::string implemented_methods() {
  const auto& descriptor = troupe::descriptor_of<Service>();
  std::string names;
  for (std::size_t i = 0; i < descriptor.methods.size(); ++i)
    if (!descriptor.unimplemented_methods[i])
      names += (names.empty() ? "" : " ") + std::string(descriptor.methods[i].name);
  return names;
}

struct no_handlers : depot::DepotService {};

class private_handlers : public depot::DepotService {
  troupe::task<std::string> name(troupe::context&) override { co_return ""; }
  troupe::task<> restock(troupe::context&, RestockParams::Reader, RestockResults::Builder) override {
    co_return;
  }
};

// These declarations make the handlers that the class does not override visible too.
struct unhidden_handlers : depot::DepotService {
  using DepotService::name, DepotService::restock, DepotService::take;
  troupe::task<std::string> name(troupe::context&) override { co_return ""; }
  troupe::task<> restock(troupe::context&, RestockParams::Reader, RestockResults::Builder) override {
    co_return;
  }
};

struct derived_handlers : private_handlers {
  troupe::task<TakeResults> take(troupe::context&, std::string, std::uint32_t) override { co_return {}; }
  troupe::task<> take(troupe::context&, TakeParams::Reader, TakeResults::Builder) override { co_return; }
};

/// Responds with the name from the previous request.
class remembering_depot final : public depot::DepotService {
  troupe::task<depot::Item> restock(troupe::context&, depot::Item item) override {
    co_return std::exchange(previous_, std::move(item));
  }

  depot::Item previous_;
};

}  // namespace

TYPE_TO_STRING(value_depot);
TYPE_TO_STRING(zero_copy_depot);

TEST_CASE_TEMPLATE("a caller with values makes unary calls", Service, value_depot, zero_copy_depot) {
  with_depot<Service, depot::Depot>([](const troupe::client<depot::Depot>& stub) {
    CHECK(stub.name().wait() == "depot");
    CHECK(stub.take("pen").wait() ==
          depot::Depot::TakeResults{.item = {.name = "pen", .count = 1}, .left = 9});
    CHECK(stub.restock({.name = "ink", .count = 1}).wait() == depot::Item{.name = "ink", .count = 2});
    const auto failure = stub.take("pen", 13).result().wait().error();
    CHECK(failure.code == troupe::code::out_of_range);
    CHECK(failure.details.as<depot::Shortage>().value() == depot::Shortage{.missing = 3});
  });
}

TEST_CASE_TEMPLATE("a caller with values uses streams, and keeps their items", Service, value_depot,
                   zero_copy_depot) {
  with_depot<Service, depot::Depot>([](const troupe::client<depot::Depot>& stub) {
    auto listing = stub.list("n").result().wait();
    CHECK(listing.value() == listed_items);
    std::vector<depot::Item> items;
    while (const auto item = listing.next().wait()) items.push_back(*item);

    auto upload = stub.store().result().wait();
    for (const auto& item : items) CHECK(upload.send(item).wait());
    const auto names = upload.finish().wait();
    REQUIRE(names.size() == listed_items);
    for (std::size_t i = 0; i < names.size(); ++i) CHECK(names[i] == "n" + std::to_string(i));

    auto talk = stub.shout().result().wait();
    CHECK(talk.send("hey").wait());
    CHECK(talk.next().wait().value() == "hey!");
    talk.close_send();
    CHECK_FALSE(talk.next().wait());
  });
}

TEST_CASE_TEMPLATE("a caller with Readers makes unary calls", Service, value_depot, zero_copy_depot) {
  with_depot<Service, depot::zero_copy::Depot>([](const troupe::client<depot::zero_copy::Depot>& stub) {
    const auto named = stub.name().result().wait();
    CHECK(text_of(named.value().getName()) == "depot");
    const auto taken = stub.take("pen").result().wait();
    CHECK(text_of(taken.value().getItem().getName()) == "pen");
    CHECK(taken->getLeft() == 9);
    const auto restocked = stub.restock([](auto item) { item.setCount(1); }).result().wait();
    CHECK(restocked.value().getCount() == 2);
    const auto failure = stub.take("pen", 13).result().wait().error();
    CHECK(failure.details.as<depot::zero_copy::Shortage>().value().getMissing() == 3);
  });
}

TEST_CASE_TEMPLATE("a caller with Readers uses streams, and keeps their items", Service, value_depot,
                   zero_copy_depot) {
  with_depot<Service, depot::zero_copy::Depot>([](const troupe::client<depot::zero_copy::Depot>& stub) {
    auto listing = stub.list("n").result().wait();
    CHECK(listing.value().getTotal() == listed_items);
    std::vector<troupe::stream_item<depot::zero_copy::Item>> items;
    while (auto item = listing.next().wait()) items.push_back(std::move(item));

    auto upload = stub.store().result().wait();
    for (const auto& item : items) CHECK(upload.send(*item).wait());
    const auto stored = upload.finish().result().wait();
    REQUIRE(stored.value().getNames().size() == listed_items);
    for (capnp::uint i = 0; i < listed_items; ++i)
      CHECK(text_of(stored->getNames()[i]) == "n" + std::to_string(i));

    auto talk = stub.shout().result().wait();
    CHECK(talk.send("hey").wait());
    const auto echo = talk.next().wait();
    CHECK(text_of(*echo) == "hey!");
    talk.close_send();
    CHECK_FALSE(talk.next().wait());
  });
}

TEST_CASE("unknown fields of named parameters and results pass through a caller and a handler with values") {
  with_depot<value_depot, depot::Depot>([](const troupe::client<depot::Depot>& stub) {
    depot::NewerItem item{
        .name = "sofa", .which = depot::NewerItem::courier{"ups"}, .weight = 40, .tags = {"red"}};
    const auto restocked = stub.restock(convert<depot::Item>(item)).wait();
    ++item.count;
    CHECK(convert<depot::NewerItem>(restocked) == item);
  });
}

TEST_CASE("a handler can keep a parameter") {
  with_depot<remembering_depot, depot::Depot>([](const troupe::client<depot::Depot>& stub) {
    const depot::Item first{.name = std::string(100, 'a')};
    CHECK(stub.restock(first).result().wait());
    CHECK(stub.restock({.name = std::string(100, 'b')}).wait() == first);
    CHECK(stub.name().result().wait().error().code == troupe::code::unimplemented);
  });
}

TEST_CASE("a method is implemented if a class overrides either of its handlers") {
  CHECK(implemented_methods<no_handlers>() == "");
  CHECK(implemented_methods<value_depot>() == "take restock list store shout name");
  CHECK(implemented_methods<zero_copy_depot>() == "take restock list store shout name");
  CHECK(implemented_methods<private_handlers>() == "restock name");
  CHECK(implemented_methods<unhidden_handlers>() == "restock name");
  CHECK(implemented_methods<derived_handlers>() == "take restock name");
}
