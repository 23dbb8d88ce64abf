// Two implementations of `Depot` that behave alike: one with values, and one with Readers and Builders.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/troupe.hpp>

#include "depot.troupe.hpp"

inline constexpr std::uint32_t depot_stock = 10;
inline constexpr std::uint32_t listed_items = 300;

class value_depot : public depot::DepotService {
 public:
  troupe::task<std::string> name(troupe::context&) override { co_return "depot"; }

  troupe::task<TakeResults> take(troupe::context&, std::string name, std::uint32_t count) override {
    if (count > depot_stock)
      throw troupe::application_error(troupe::code::out_of_range, "too few",
                                      depot::Shortage{.missing = count - depot_stock});
    co_return {.item = {.name = name, .count = count}, .left = depot_stock - count};
  }

  troupe::task<depot::Item> restock(troupe::context&, depot::Item item) override {
    ++item.count;
    co_return item;
  }

  troupe::task<> list(troupe::context&, std::string prefix,
                      troupe::sink<depot::Item, std::uint32_t> items) override {
    co_await items.open(listed_items);
    for (std::uint32_t i = 0; i < listed_items; ++i) {
      const depot::Item item{.name = prefix + std::to_string(i)};
      co_await items.send(item);
    }
  }

  troupe::task<std::vector<std::string>> store(troupe::context&, troupe::source<depot::Item> items) override {
    std::vector<std::string> names;
    while (const auto item = co_await items.next()) names.push_back(item->name);
    co_return names;
  }

  troupe::task<> shout(troupe::context&, troupe::source<std::string> words,
                       troupe::sink<std::string> echoes) override {
    while (const auto word = co_await words.next()) co_await echoes.send(*word + "!");
  }
};

class zero_copy_depot : public depot::DepotService {
 public:
  using Item = depot::zero_copy::Item;

  troupe::task<> name(troupe::context&, NameParams::Reader, NameResults::Builder results) override {
    co_return results.setName("depot");
  }

  troupe::task<> take(troupe::context& ctx, TakeParams::Reader params,
                      TakeResults::Builder results) override {
    if (params.getCount() > depot_stock) {
      const auto details = troupe::error_details::make<depot::zero_copy::Shortage>(
          [&](auto shortage) { shortage.setMissing(params.getCount() - depot_stock); });
      co_return ctx.fail(troupe::code::out_of_range, "too few", details);
    }
    results.initItem().setName(params.getName());
    results.getItem().setCount(params.getCount());
    results.setLeft(depot_stock - params.getCount());
  }

  troupe::task<> restock(troupe::context&, Item::Reader item, Item::Builder results) override {
    results.setName(item.getName());
    co_return results.setCount(item.getCount() + 1);
  }

  troupe::task<> list(troupe::context&, ListParams::Reader params, ListResults::Builder results,
                      troupe::sink<Item> items) override {
    results.setTotal(listed_items);
    for (std::uint32_t i = 0; i < listed_items; ++i)
      co_await items.send([&](auto item) { item.setName(kj::str(params.getPrefix(), i)); });
  }

  troupe::task<> store(troupe::context&, StoreParams::Reader, StoreResults::Builder results,
                       troupe::source<Item> items) override {
    std::vector<troupe::stream_item<Item>> received;
    while (auto item = co_await items.next()) received.push_back(std::move(item));
    auto names = results.initNames(static_cast<capnp::uint>(received.size()));
    for (capnp::uint i = 0; i < names.size(); ++i) names.set(i, received[i]->getName());
  }

  troupe::task<> shout(troupe::context&, ShoutParams::Reader, ShoutResults::Builder,
                       troupe::source<capnp::Text> words, troupe::sink<capnp::Text> echoes) override {
    while (const auto word = co_await words.next()) {
      const auto echo = kj::str(*word, "!");
      co_await echoes.send(echo);
    }
  }
};
