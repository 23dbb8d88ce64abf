// Tests of `outbox`, which hands finished requests back to the server actor. It does so directly on that
// actor's thread, and through a queue from other threads.
#include "server/outbox.hpp"

#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "request_fixture.hpp"

using namespace troupe;
using namespace troupe::server;
using troupe::server::test::make_request;

TEST_CASE("a response is delivered directly on the server's thread and queued from other threads") {
  net::event_loop loop;
  loop.stop();  // This thread stands in for the loop's own.
  const net::event_loop::scope on_loop(&loop);
  outbox responses;
  int wakes = 0;
  std::vector<outbox::owned_request> direct, queued;
  std::vector<stream_part> stream_events;
  responses.open([&] { ++wakes; },
                 [&](outbox::owned_request request) { direct.push_back(std::move(request)); });
  responses.put(make_request({.attempt = 1}, {}));
  REQUIRE(direct.size() == 1);
  CHECK(direct[0]->attempt() == attempt_id{1});
  CHECK(wakes == 0);
  std::thread([&] {
    responses.put(make_request({.attempt = 2}, {}));
    responses.put(make_request({.attempt = 3}, {}));
  }).join();
  CHECK(direct.size() == 1);
  CHECK(wakes == 1);
  responses.take(stream_events, queued);
  REQUIRE(queued.size() == 2);
  CHECK(queued[1]->attempt() == attempt_id{3});
}

TEST_CASE("a response is dropped if the server has already stopped") {
  outbox responses;
  int delivered = 0;
  responses.open([] {}, [&](const outbox::owned_request&) { ++delivered; });
  responses.close();
  responses.put(make_request({}, {}));
  std::thread([&] { responses.put(make_request({}, {})); }).join();
  CHECK(delivered == 0);
  std::vector<outbox::owned_request> queued;
  std::vector<stream_part> stream_events;
  responses.take(stream_events, queued);
  CHECK(queued.empty());
}
