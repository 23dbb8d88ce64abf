// Checks that decoding and re-encoding untrusted messages takes bounded memory.
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "core/wire/values/depot_services.hpp"
#include "core/wire/values/messages.hpp"
#include "depot.troupe.hpp"
#include "support/contains.hpp"

namespace {

using namespace std::chrono_literals;

/// Returns the length of a list of `Everything` that takes at least `bytes` once it is decoded.
constexpr capnp::uint elements_for(std::size_t bytes) {
  return static_cast<capnp::uint>(bytes / sizeof(sample::Everything) + 1);
}
constexpr capnp::uint too_many_elements = elements_for(troupe::detail::decode_budget::max_growth_bytes * 2);

/// Writes a list with one byte for each element. Cap'n Proto lets a reader treat it as a list of structs.
void write_byte_list(capnp::AnyPointer::Builder target, capnp::uint count) {
  target.initAs<capnp::List<std::uint8_t>>(count);
}

/// Writes such a list into the first field of `owner`.
void write_byte_list_in(capnp::AnyStruct::Builder owner, capnp::uint count) {
  write_byte_list(owner.getPointerSection()[0], count);
}

bool exceeds_budget(const auto& decode) {
  try {
    decode();
  } catch (const kj::Exception& failure) {
    return failure.getType() == kj::Exception::Type::OVERLOADED;
  }
  return false;
}

class bulk_service final : public depot::BulkService {
  troupe::task<std::uint64_t> hold(troupe::context&, std::vector<sample::Everything> values) override {
    co_await troupe::sleep(1s);
    co_return values.size();
  }
  troupe::task<> fetch(troupe::context&, FetchParams::Reader params, FetchResults::Builder results) override {
    write_byte_list_in(FetchResults::Builder(results), params.getCount());
    co_return;
  }
  troupe::task<std::uint64_t> upload(troupe::context&,
                                     troupe::source<std::vector<sample::Everything>> batches) override {
    std::uint64_t count = 0;
    while (const auto batch = co_await batches.next()) count += batch->size();
    co_return count;
  }
  troupe::task<std::vector<sample::Tree>> wrap(troupe::context&, sample::Tree tree) override {
    std::vector<sample::Tree> trees(1);
    trees[0].children.push_back(std::move(tree));
    co_return trees;
  }
};

auto hold_call(const troupe::client<depot::zero_copy::Bulk>& bulk, capnp::uint count) {
  return bulk.hold([&](auto params) { write_byte_list_in(std::move(params), count); });
}

}  // namespace

TEST_CASE("a small message cannot decode to a huge value") {
  using list = std::vector<sample::Everything>;
  const auto message = build_message([](auto root) { write_byte_list(root, too_many_elements); });
  CHECK(message.size() < 1u << 20);
  CHECK(exceeds_budget([&] { troupe::from_message<list>(message); }));
  const auto opaque = troupe::from_message<troupe::opaque_value>(message);
  CHECK(exceeds_budget([&] { opaque.as<list>(); }));
}

TEST_CASE("the defaults of absent fields count against the limit, also in a nested struct") {
  const auto empty = troupe::opaque_value::of(std::vector<std::uint8_t>(1));
  std::vector<sample::Everything> values;
  troupe::detail::decode_budget budget(0);
  troupe::detail::read_pointer(empty.reader(), values, budget);
  CHECK(budget.used() > sizeof(sample::Everything) + sample::greeting.size());
}

TEST_CASE("a malformed message throws") {
  const auto valid = troupe::to_message(depot::Item{.name = "pen"});
  for (std::size_t size = sizeof(capnp::word); size < valid.size(); ++size)
    CHECK_THROWS_AS(troupe::from_message<depot::Item>(valid.substr(0, size)), kj::Exception);
  CHECK_THROWS_AS(troupe::from_message<std::string>(valid), kj::Exception);
  CHECK_THROWS_AS(convert<std::vector<depot::Item>>(std::vector<bool>{true}), kj::Exception);
}

TEST_CASE("deep nesting throws instead of overflowing the stack") {
  const auto message = build_message([](capnp::AnyPointer::Builder root) {
    auto node = root.initAs<sample::zero_copy::Tree>();
    for (int i = 0; i < 100'000; ++i) node = node.initNext();
  });
  CHECK_THROWS_AS(troupe::from_message<sample::Tree>(message), kj::Exception);
}

TEST_CASE("one element with huge unknown fields cannot enlarge all elements of a list") {
  std::vector<depot::Item> items(1000);
  const auto with_words = [](std::uint16_t words) {
    return build_message([words](capnp::AnyPointer::Builder root) {
      root.initAsAnyStruct(words, 0).getDataSection().back() = 1;
    });
  };
  CHECK(troupe::from_message<depot::Item>(with_words(64)).unknown_fields.content);
  CHECK_THROWS_AS(troupe::from_message<depot::Item>(with_words(100)), kj::Exception);

  // Only trusted data, such as an actor's state, can have such an element.
  capnp::MallocMessageBuilder stored;
  stored.getRoot<capnp::AnyPointer>().initAsAnyStruct(UINT16_MAX, 0).getDataSection().back() = 1;
  items.back() = troupe::detail::decode_trusted<depot::Item>(stored.getRoot<capnp::AnyPointer>().asReader());
  CHECK_THROWS_AS(troupe::to_message(items), std::length_error);
  items.back().unknown_fields = {};
  CHECK(convert<std::vector<depot::Item>>(items).size() == items.size());
}

TEST_CASE("parameters or results that are too large to decode fail only their own call") {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& cluster) {
    const auto bulk = cluster.host<bulk_service>();
    const auto refused =
        hold_call(cluster.client<depot::zero_copy::Bulk>(), too_many_elements).result().wait();
    CHECK(refused.error().code == troupe::code::resource_exhausted);
    CHECK(contains(refused.error().message, "cannot decode the parameters"));
    const auto dropped = bulk.fetch(too_many_elements).result().wait();
    CHECK(dropped.error().code == troupe::code::resource_exhausted);
    CHECK(contains(dropped.error().message, "cannot decode the results"));
    CHECK(bulk.fetch(3).wait().size() == 3);
  }));
}

TEST_CASE("decoded parameters count against the caller's memory budget until the handler returns" *
          doctest::test_suite("slow")) {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& cluster) {
    constexpr std::size_t budget_bytes = 32u << 20;
    cluster.options.max_memory_bytes = budget_bytes;
    cluster.host<bulk_service>();
    const auto bulk = cluster.client<depot::zero_copy::Bulk>();
    const auto large = elements_for(budget_bytes);
    auto& has_finished = cluster.make_fixture<bool>();
    hold_call(bulk, large).then([&has_finished](const auto& reply) {
      has_finished = static_cast<bool>(reply);
    });
    // The second call arrives before the first has been decoded, and the third afterwards.
    for (const auto count : {large, 1u})
      CHECK(contains(hold_call(bulk, count).timeout(200ms).result().wait().error().explain(),
                     "the node already holds"));
    CHECK(cluster.eventually([&] { return has_finished; }));
    CHECK(hold_call(bulk, 1).result().wait());
  }));
}

TEST_CASE("the decoded item of an upload counts against the caller's memory budget") {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& cluster) {
    constexpr std::size_t budget_bytes = 32u << 20;
    cluster.options.max_memory_bytes = budget_bytes;
    cluster.host<bulk_service>();
    const auto bulk = cluster.client<depot::zero_copy::Bulk>();
    const auto batch = troupe::opaque_value::of(std::vector<std::uint8_t>(elements_for(budget_bytes)));
    auto upload = bulk.upload().result().wait();
    CHECK(upload.send(batch.reader().getAs<capnp::List<sample::zero_copy::Everything>>()).wait());
    cluster.wait(100ms);
    CHECK(contains(hold_call(bulk, 1).timeout(200ms).result().wait().error().explain(),
                   "the node already holds"));
    CHECK(upload.finish().result().wait());
    CHECK(hold_call(bulk, 1).result().wait());
  }));
}

TEST_CASE("an item that exceeds the node's memory budget fails only its own upload") {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& cluster) {
    cluster.options.max_memory_bytes = 1u << 20;
    cluster.host<bulk_service>();
    const auto bulk = cluster.client<depot::zero_copy::Bulk>();
    const auto batch = troupe::opaque_value::of(std::vector<std::uint8_t>(1u << 20));
    auto upload = bulk.upload().result().wait();
    (void)upload.send(batch.reader().getAs<capnp::List<sample::zero_copy::Everything>>()).result().wait();
    CHECK(contains(upload.finish().result().wait().error().explain(), "no memory for an item"));
    CHECK(hold_call(bulk, 1).result().wait());
  }));
}

TEST_CASE("streams that reach the memory budget leave memory for unary calls") {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& cluster) {
    cluster.options.max_memory_bytes = 1u << 20;
    cluster.host<bulk_service>();
    const auto bulk = cluster.client<depot::zero_copy::Bulk>();
    const auto open = [&] { return bulk.upload().result().wait(); };
    std::vector<decltype(open())> streams;
    for (int i = 0; i < 300; ++i) streams.push_back(open());
    const auto rejection = streams.back().finish().result().wait().error();
    CHECK(contains(rejection.explain(), "no memory for another stream"));
    CHECK_FALSE(rejection.may_have_executed);
    for (int i = 0; i < 20; ++i) CHECK(bulk.fetch(1).result().wait());
    CHECK(streams[100].finish().result().wait());
    CHECK(open().finish().result().wait());
  }));
}

TEST_CASE("a malformed item fails its upload with INVALID_ARGUMENT") {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& cluster) {
    cluster.host<value_depot>();
    auto upload = cluster.client<depot::zero_copy::Depot>().store().result().wait();
    const auto put_struct_in_name = [](auto item) {
      capnp::AnyStruct::Builder(std::move(item)).getPointerSection()[0].initAsAnyStruct(1, 0);
    };
    CHECK(upload.send(put_struct_in_name).wait());
    CHECK(upload.finish().result().wait().error().code == troupe::code::invalid_argument);
  }));
}

TEST_CASE("the deepest parameters that a service accepts can be returned inside other structs") {
  CHECK(troupe::testing::simulate(1, [](troupe::testing::simulation& cluster) {
    cluster.host<bulk_service>();
    const auto bulk = cluster.client<depot::zero_copy::Bulk>();
    const auto wrap = [&](int levels) {
      return bulk
          .wrap([levels](auto params) {
            auto node = params.initTree();
            for (int level = 2; level < levels; ++level) node = node.initNext();
          })
          .result()
          .wait();
    };
    CHECK(wrap(192));
    CHECK(wrap(193).error().code == troupe::code::invalid_argument);
  }));
}
