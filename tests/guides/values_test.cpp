// The code and the claims of framework/docs/guides/values.md.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "values.troupe.hpp"

namespace guides::values {

using troupe::testing::simulation;

class shelf_service final : public ShelfService {
 public:
  troupe::task<> add(troupe::context&, Item item) override {
    items_.push_back(std::move(item));
    co_return;
  }

  troupe::task<std::vector<Item>> find(troupe::context&, std::string tag) override {
    std::vector<Item> found;
    for (const Item& item : items_)
      if (std::ranges::count(item.tags, tag) > 0) found.push_back(item);
    co_return found;
  }

  troupe::task<CountResults> count(troupe::context&, std::vector<std::string> tags) override {
    CountResults total;
    for (const Item& item : items_) {
      if (std::ranges::find_first_of(item.tags, tags) == item.tags.end()) continue;
      ++total.items;
      total.cents += item.unit_cents;
    }
    co_return total;
  }

  /// Passes temporaries to stubs inside `co_await`.
  troupe::task<std::uint64_t> copy(troupe::context& ctx, std::string from, std::string prefix) override {
    const auto shelf = ctx.client<Shelf>();
    co_await shelf.add(ctx, {.name = "pen", .tags = {"office"}});
    const auto found = co_await shelf.find(ctx, prefix.empty() ? from : prefix + from);
    const auto total = co_await shelf.count(ctx, {"office", "school"});
    co_return found.size() + total.items;
  }

 private:
  std::vector<Item> items_;
};

/// Returns `value` as a program with another version of its schema receives it.
template <class Other>
Other received_as(const auto& value) {
  return troupe::from_message<Other>(troupe::to_message(value));
}

TEST_CASE("values: handlers and stubs take and return values") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto shelf = sim.host<shelf_service>();
    Item pen{.name = "pen", .unit_cents = 150, .size = Item::Size::extra_large};
    pen.tags.emplace_back("office");
    CHECK_NOTHROW(shelf.add(pen).wait());

    const std::vector<Item> found = shelf.find("office").wait();
    CHECK(found == std::vector{pen});
    const auto total = shelf.count({"office", "school"}).wait();
    CHECK(total.cents == 150);
    CHECK(shelf.copy("fice", "of").wait() == 4);
  }));
}

TEST_CASE("values: optional values and maps") {
  Stock stock;
  CHECK(stock.limit.value_or(100) == 100);
  stock.limit = 0;
  ++stock.counts["pen"];

  const auto copy = received_as<Stock>(stock);
  CHECK(copy.limit == 0u);
  CHECK_FALSE(copy.note.has_value());
  CHECK(copy.counts.at("pen") == 1);
}

TEST_CASE("values: unions and groups") {
  Order order;
  CHECK(std::holds_alternative<Order::pickup>(order.which));
  order.which = Order::address{"1 Main Street"};
  order.payment = Order::Payment::voucher{42};
  order.contact.email = "ann@example.com";

  std::string label = "pickup";
  if (const auto* address = std::get_if<Order::address>(&order.which)) label = address->value;

  CHECK(label == "1 Main Street");
  CHECK(received_as<Order>(order) == order);
}

TEST_CASE("values: recursive and generic structs") {
  Category pens;
  pens.parent.emplace().name = "office";
  const std::string parent_name = pens.parent ? pens.parent->name : "none";
  CHECK(parent_name == "office");
  CHECK(received_as<Category>(pens) == pens);

  Versioned<Item> stored{.version = 2};
  stored.content.name = "pen";
  CHECK(received_as<Versioned<Item>>(stored) == stored);
}

TEST_CASE("values: defaults and constants") {
  const Invoice invoice;
  CHECK(invoice.copies == 1);
  CHECK(invoice.currency == "EUR");
  static_assert(max_copies == 10);
}

TEST_CASE("values: equality and formatting") {
  const Login login{.user = "ann", .password = "hunter2"};
  CHECK(login != Login{.user = "ann"});
  CHECK(fmt::format("{}", login) == R"(Login{user: "ann", password: <secret>})");
}

TEST_CASE("values: a value is stored as bytes") {
  const Item item{.name = "pen"};
  const std::string bytes = troupe::to_message(item);
  CHECK(troupe::from_message<Item>(bytes) == item);
  CHECK_THROWS_AS(troupe::from_message<Item>(bytes.substr(0, 16)), kj::Exception);
}

TEST_CASE("values: an old version preserves the fields that it does not know, also in a list") {
  auto old_items = received_as<std::vector<OldItem>>(std::vector{Item{.name = "pen", .unit_cents = 150}});
  old_items[0].name = "pencil";
  old_items.push_back({.name = "ink"});
  CHECK(old_items[0] != OldItem{.name = "pencil"});
  CHECK(received_as<std::vector<Item>>(old_items) ==
        std::vector<Item>{{.name = "pencil", .unit_cents = 150}, {.name = "ink"}});
}

TEST_CASE("values: an old version preserves a union member that it does not know") {
  const NewOrder original{.which = NewOrder::locker{7}};
  auto order = received_as<OldOrder>(original);
  CHECK(std::holds_alternative<troupe::unknown_member>(order.which));
  CHECK(received_as<NewOrder>(order) == original);

  order.which = OldOrder::pickup{};
  const auto switched = received_as<NewOrder>(order);
  CHECK(std::holds_alternative<NewOrder::pickup>(switched.which));
  CHECK(switched != NewOrder{});  // the locker's number is left over
}

TEST_CASE("values: a list of strings has no place for the fields of a newer list of structs") {
  const auto names =
      received_as<std::vector<std::string>>(std::vector{Item{.name = "pen", .unit_cents = 150}});
  CHECK(received_as<std::vector<Item>>(names) == std::vector{Item{.name = "pen"}});
}

TEST_CASE("values: decoding fails if the value would be far larger than its message") {
  const std::vector<std::uint8_t> bytes(2'000'000);
  CHECK_THROWS_AS(received_as<std::vector<Item>>(bytes), kj::Exception);
}

}  // namespace guides::values
