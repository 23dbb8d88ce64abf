// Tests which requests to an ordinary service share the key of `context::idempotency_key`.
#include <set>
#include <string>

#include "purse_fixture.hpp"

namespace coins {
namespace {

TEST_CASE("requests with one idempotency key get the same derived key only if they are the same request") {
  std::set<std::string> keys;
  const wait_function note_key = [&keys](context& ctx, books&, const std::string&) -> task<> {
    co_return void(keys.insert(ctx.idempotency_key("charge")));
  };
  with_purse(note_key, [&keys](simulation&, books&, const client<Purse>& stub) {
    keys.clear();  // A simulation runs twice, to check that it is deterministic.
    const auto count_keys_after = [&](const char* purse, const char* token, const char* request_id) {
      stub.move(purse, 1)
          .metadata({{"idempotency-key", "1"}, {"authorization", token}, {"x-request-id", request_id}})
          .metadata({{"x-b3-traceid", request_id}, {"x-envoy-attempt-count", request_id}})
          .wait();
      return keys.size();
    };
    CHECK(count_keys_after("a", "ann", "1") == 1);
    CHECK(count_keys_after("a", "ann", "2") == 1);
    CHECK(count_keys_after("b", "ann", "3") == 2);
    CHECK(count_keys_after("a", "bob", "4") == 3);
  });
}

}  // namespace
}  // namespace coins
