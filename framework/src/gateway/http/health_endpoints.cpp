#include "gateway/http/health_endpoints.hpp"

#include <algorithm>
#include <string>

#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

namespace {

constexpr const char* metrics_type = "text/plain; version=0.0.4; charset=utf-8";

reply health(const result<void>& found) {
  return found ? reply{200, R"({"status":"ready"})"} : refusal(503, found.error());
}

}  // namespace

kj::Maybe<kj::Promise<void>> health_endpoints::answer(std::string_view path, const responder& to) {
  if (path == "/live") return to.say({200, R"({"status":"live"})"});
  if (closing_.has_come() && (path == "/ready" || path.starts_with("/ready/")))
    return to.say(health(error{code::unavailable, "node " + node_.name + " is draining"}));
  auto query = query_node(path);
  KJ_IF_MAYBE (pending, query) {
    // A short wait even if the loop is overdue: the whole process may just have been paused.
    const auto timeout = std::max<duration>(node_.time_until_stuck(), 100ms);
    auto stuck = timer_.afterDelay(to_micros(timeout) * kj::MICROSECONDS).then([] {
      return health(
          error{code::unavailable, "this node's event loop is stuck; look for a handler that blocks it"});
    });
    return pending->exclusiveJoin(kj::mv(stuck)).then([to](const reply& response) {
      return to.say(response);
    });
  }
  return nullptr;
}

kj::Maybe<kj::Promise<reply>> health_endpoints::query_node(std::string_view path) {
  constexpr std::string_view ready_prefix = "/ready/", live_prefix = "/live/";
  if (path == "/ready") return check_ready();
  if (path.starts_with(ready_prefix))
    return check_service_ready(std::string(path.substr(ready_prefix.size())));
  if (path.starts_with(live_prefix)) return check_service_live(std::string(path.substr(live_prefix.size())));
  if (path == "/metrics") return collect_metrics();
  return nullptr;
}

kj::Promise<reply> health_endpoints::check_ready() {
  return promised<result<void>>([this](auto done) { node_.ready(std::move(done)); })
      .then([](const std::shared_ptr<result<void>>& status) { return health(*status); });
}

kj::Promise<reply> health_endpoints::check_service_ready(const std::string& service) {
  return promised<result<void>>([&](auto done) { node_.service_ready(service, std::move(done)); })
      .then([](const std::shared_ptr<result<void>>& status) { return health(*status); });
}

kj::Promise<reply> health_endpoints::check_service_live(const std::string& service) {
  return known_.names().then([service](const std::vector<std::string>& served) {
    if (std::binary_search(served.begin(), served.end(), service)) return health({});
    return health(error{code::unavailable, "no live node serves '" + service + "'"});
  });
}

kj::Promise<reply> health_endpoints::collect_metrics() {
  return promised<text_writer>([this](auto done) { node_.metrics(std::move(done)); })
      .then([](const std::shared_ptr<text_writer>& write) {
        return reply{200, (*write)(), metrics_type};
      });
}

}  // namespace troupe::gateway
