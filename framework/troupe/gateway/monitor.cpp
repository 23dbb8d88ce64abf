#include <algorithm>
#include <string>

#include <troupe/gateway/monitor.hpp>
#include <troupe/gateway/promised.hpp>

namespace troupe::gateway {

namespace {

constexpr const char* metrics_type = "text/plain; version=0.0.4; charset=utf-8";

reply health(const result<void>& found) {
  return found ? reply{200, R"({"status":"ready"})"} : refusal(503, found.error());
}

}  // namespace

kj::Maybe<kj::Promise<void>> monitor::answer(std::string_view path, const responder& to) {
  if (path == "/live") return to.say({200, R"({"status":"live"})"});
  if (path == "/ready") return say_ready(to);
  for (const std::string_view folder : {"/ready/", "/live/"})
    if (path.starts_with(folder)) return say_ready(std::string(path.substr(folder.size())), to);
  if (path == "/metrics") return say_metrics(to);
  return nullptr;
}

kj::Promise<void> monitor::say_ready(const responder& to) {
  return promised<result<void>>([this](auto told) { node_.ready(std::move(told)); })
      .then([to](const std::shared_ptr<result<void>>& found) { return to.say(health(*found)); });
}

kj::Promise<void> monitor::say_ready(const std::string& service, const responder& to) {
  return known_.names().then([service, to](const std::vector<std::string>& served) {
    if (std::binary_search(served.begin(), served.end(), service)) return to.say(health({}));
    return to.say(health(error{code::unavailable, "nobody who is alive serves '" + service + "'"}));
  });
}

kj::Promise<void> monitor::say_metrics(const responder& to) {
  return promised<text_writer>([this](auto told) { node_.metrics(std::move(told)); })
      .then([to](const std::shared_ptr<text_writer>& write) {
        return to.say({200, (*write)(), metrics_type});
      });
}

}  // namespace troupe::gateway
