// Tests the state machine that decides whether an attached service is ready.
#include "attach/core/server_status.hpp"

#include <doctest/doctest.h>

namespace troupe::attach::test::status {

const call_result lost_check{{code::unavailable, "lost"}, rpc::attempt_outcome::lost};

struct attached_server : server_status {
  attached_server() { on_attached(); }
  bool is_ready() const { return problem_of("a").empty(); }
  bool is_ready_after(code status, std::string_view response = "") {
    on_health("a", {.status = {status, ""}, .is_from_server = true}, response);
    return is_ready();
  }
};

TEST_CASE_FIXTURE(attached_server, "only positive evidence makes a service ready") {
  on_responsiveness(true);
  CHECK_FALSE(is_ready());
  on_health("a", lost_check, "");
  CHECK_FALSE(is_ready());
  for (const auto status : {code::resource_exhausted, code::unavailable, code::ok, code::unauthenticated})
    CHECK_FALSE(is_ready_after(status));
  CHECK(problem_of("a").ends_with("--ignore-health"));
  CHECK(is_ready_after(code::ok, "\x08\x01"));
  CHECK(problem_of("b") != "");
  CHECK_FALSE(is_ready_after(code::ok, "\x08\x02"));
  CHECK(is_ready_after(code::unimplemented));
  CHECK_FALSE(is_ready_after(code::unavailable));
  CHECK(is_ready_after(code::not_found));
  on_health("b", {{code::unimplemented, "HTTP status 404"}}, "");  // a Connect server without health checks
  CHECK(problem_of("b") == "");
}

TEST_CASE_FIXTURE(attached_server, "a busy or paused server keeps its health, and a new one must prove it") {
  REQUIRE(is_ready_after(code::unimplemented));
  on_health("a", lost_check, "");
  CHECK(is_ready_after(code::resource_exhausted));
  on_responsiveness(false);
  CHECK(problem_of("a") == "the gRPC server does not respond");
  on_responsiveness(true);
  CHECK(is_ready());
  on_gone("refused");
  on_responsiveness(true);
  CHECK_FALSE(is_ready_after(code::unimplemented));
  CHECK(problem_of("a") == "refused");
  on_attached();
  CHECK_FALSE(is_ready());
}

}  // namespace troupe::attach::test::status
