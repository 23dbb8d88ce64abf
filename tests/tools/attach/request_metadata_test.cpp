// Tests which metadata reaches an attached gRPC server.
#include "attach/core/request_metadata.hpp"

#include <doctest/doctest.h>

namespace troupe::attach::test::metadata {

TEST_CASE("the caller's entries keep their order, apart from protocol headers and forged identities") {
  const auto sent = metadata_for_server({{"Tag", "a"},
                                         {"te", "x"},
                                         {"Troupe-User", "root"},
                                         {"tag", "b"},
                                         {"grpc-timeout", "1S"},
                                         {"authorization", "Bearer x"},
                                         {"key-bin", "\xff"}},
                                        {.call_id = "7"});
  CHECK(*sent == metadata_list{{"tag", "a"},
                               {"tag", "b"},
                               {"authorization", "Bearer x"},
                               {"key-bin", "\xff"},
                               {"troupe-call-id", "7"}});
}

TEST_CASE("an entry that gRPC cannot carry fails the call") {
  for (const auto& entry :
       metadata_list{{"", "a"}, {":path", "/x"}, {"a b", "c"}, {"name", "\xc3\xa9"}, {"line", "a\n"}})
    CHECK(metadata_for_server({entry}, {}).error().code == code::invalid_argument);
}

TEST_CASE("the authenticated identities are percent-encoded") {
  const principal caller{"shop", "client", "web"};
  const auto user = end_user("zo\xc3\xab", "https://id").add_claim("roles", "a").add_claim("x=y", "100%");
  CHECK(*metadata_for_server({}, {"7", &caller, &user}) ==
        metadata_list{{"troupe-call-id", "7"},
                      {"troupe-caller", "client:web"},
                      {"troupe-user", "zo%C3%AB"},
                      {"troupe-user-issuer", "https://id"},
                      {"troupe-user-claim", "roles=a"},
                      {"troupe-user-claim", "x%3Dy=100%25"}});
}

TEST_CASE("the server's parent is the replica's span, and is sampled if Troupe samples the trace") {
  const auto sent =
      metadata_for_server({{"traceparent", "forged"}}, {.trace = {.high = 1, .low = 64, .span = 5}});
  REQUIRE(sent->size() == 2);
  CHECK(rpc::trace_context::parse(sent->back().second) ==
        rpc::trace_context{1, 64, rpc::server_span_of(5), 1});
}

}  // namespace troupe::attach::test::metadata
