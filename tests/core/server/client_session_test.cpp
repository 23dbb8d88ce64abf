// Tests of `client_session`: cancelling the requests of a client connection, and counting them per service.
#include "server/client_session.hpp"

#include <doctest/doctest.h>

#include "core/server/request_fixture.hpp"
#include "server/hosted_service.hpp"

using namespace troupe;
using namespace troupe::server;
using troupe::server::test::failure_of;
using troupe::server::test::make_request;

TEST_CASE("a session cancels one attempt on request and all attempts when its connection closes") {
  const time_point now{1000s};
  const auto first = make_request({.attempt = 1}, now), second = make_request({.attempt = 2}, now);
  client_session session;
  for (const auto* request : {&first, &second}) {
    (*request)->dispatch.session = &session;
    session.requests.add(**request);
  }
  session.cancel({2});
  session.cancel({7});
  CHECK_FALSE(first->cancelled());
  CHECK(second->cancelled());
  // A cancelled request stays attached to its session, because the client still gets a response.
  CHECK(second->dispatch.session == &session);
  request_list orphans;
  session.detach_all(orphans);
  CHECK(first->cancelled());
  CHECK(first->dispatch.session == nullptr);
  CHECK(second->dispatch.session == nullptr);
  CHECK(session.requests.pop_front() == nullptr);
  int orphan_count = 0;
  while (orphans.pop_front() != nullptr) ++orphan_count;
  CHECK(orphan_count == 2);
}

TEST_CASE("a session counts its requests in flight per service") {
  const hosted_service cart({.name = "shop.Cart"}), stock({.name = "shop.Stock"});
  client_session session;
  const load_ticket first(session.load_total(&cart), 1), second(session.load_total(&stock), 1);
  std::optional<load_ticket> third(std::in_place, session.load_total(&cart), 1.0F);
  CHECK(session.load_of(&cart) == 2);
  CHECK(session.load_of(&stock) == 1);
  third.reset();
  CHECK(session.load_of(&cart) == 1);
}
