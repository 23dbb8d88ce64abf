// Calls of a method that only some replicas have.
#include <set>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

constexpr std::uint64_t old_method = 100, new_method = 101;

struct release_fixture : router_fixture {
  using router_fixture::router_fixture;

  void tells(int number, std::vector<std::uint64_t> methods) {
    auto it = view(number);
    it.services.front().methods = method_set::of(std::move(methods));
    appear(it);
  }
  /// Nodes 1 to `count`, without links; the last one alone has the new method.
  void one_new_of(int count) {
    for (int i = 1; i < count; ++i) tells(i, {old_method});
    tells(count, {old_method, new_method});
  }
  void call_of(std::uint64_t method) {
    auto wanted = spec();
    wanted.method = {.interface_id = method};
    core.begin(wanted, now, out);
  }
  std::set<node_id> who_gets(std::uint64_t method) {
    std::set<node_id> all;
    for (int i = 0; i < 100; ++i) {
      call_of(method);
      pass(1ms);
      all.insert(last<send_attempt>().to);
      answer(last<send_attempt>().attempt);
    }
    return all;
  }
  void lack() { refuse(last<send_attempt>().attempt, code::unimplemented, "not implemented"); }
};

}  // namespace

TEST_CASE("a call goes to the replicas that have its method, or have not told") {
  release_fixture it;
  it.connected(4);
  it.one_new_of(3);
  CHECK(it.who_gets(new_method) == std::set{node_number(3), node_number(4)});
  CHECK(it.who_gets(old_method).size() == 4);
  it.change(4, node_status::gone);
  it.tells(1, {new_method});
  CHECK(it.who_gets(new_method) == std::set{node_number(1), node_number(3)});
  CHECK(it.who_gets(old_method) == std::set{node_number(2), node_number(3)});
}

TEST_CASE("a call waits for the one replica that has its method, also beyond the aperture") {
  options settings;
  settings.aperture = 2;
  release_fixture it(settings);
  it.one_new_of(200);
  for (int i = 201; i < 400; ++i) it.appear(it.view(i, "test.Caller"));  // who share the replicas
  it.call_of(new_method);
  REQUIRE(it.all<dial>().size() < 10);
  REQUIRE(it.last<dial>().to == node_number(200));
  for (int i = 1; i < 200; ++i) it.up(i);
  it.pass(2s);
  CHECK(it.transmits() == 0);
  CHECK(it.last<finish>().failure.message.find("1 with this method") != std::string::npos);
  it.call_of(new_method);
  it.up(200);
  CHECK(it.last<send_attempt>().to == node_number(200));
}

TEST_CASE("of replicas that all lack a method one is asked") {
  release_fixture it;
  it.connected(3);
  it.one_new_of(3);
  it.call_of(new_method + 1);
  it.lack();
  CHECK(it.transmits() == 1);
  CHECK(it.last<finish>().failure.code == code::unimplemented);
}

TEST_CASE("replicas that have not told are asked for a method one after the other, seven at most") {
  for (const int replicas : {5, 30}) {
    release_fixture it;
    it.connected(replicas);
    for (int i = 0; i < 200; ++i) {  // more than a budget pays for
      it.out.clear();
      it.call_of(new_method);
      while (it.finishes() == 0) it.lack();
      REQUIRE(it.transmits() == std::min(replicas, 7));
      REQUIRE(it.last<finish>().failure.code == code::unimplemented);
    }
  }
}

TEST_CASE("a method that one replica lacks is looked for at one whose link is being made") {
  release_fixture it;
  it.connected(1);
  it.appear(2);
  it.call_of(new_method);
  it.lack();
  it.up(2);
  CHECK(it.last<send_attempt>().to == node_number(2));
}
