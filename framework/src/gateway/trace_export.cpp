#include "gateway/trace_export.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <troupe/detail/wire/kj_errors.hpp>

#include "base/url.hpp"
#include "gateway/promise_adapter.hpp"
#include "telemetry/exporters/otlp.hpp"

namespace troupe::gateway {

namespace {

constexpr auto period = 1 * kj::SECONDS;
constexpr auto longest_pause = 30 * kj::SECONDS;
constexpr auto export_timeout = 10 * kj::SECONDS;
constexpr std::uint64_t answer_bytes_max = 64 << 10;

/// By OTLP: these may be over soon.
bool may_pass(kj::uint status) { return status == 429 || status == 502 || status == 503 || status == 504; }

kj::TlsContext::Options options_of_tls() {
  kj::TlsContext::Options made;
  made.useSystemTrustStore = true;
  return made;
}

}  // namespace

trace_export::trace_export(kj::Timer& timer, kj::Network& network, const kj::HttpHeaderTable& table,
                           const node_interface& node, const std::string& url)
    : timer_(timer),
      table_(table),
      node_(node),
      url_(telemetry::traces_url(url)),
      tls_(options_of_tls()),
      private_network_(tls_.wrapNetwork(network)),
      client_(kj::newHttpClient(timer, table, network, *private_network_)),
      pause_(period) {}

kj::Promise<void> trace_export::run() {
  return timer_.afterDelay(pause_).then([this] { return send_new(); }).then([this] { return run(); });
}

kj::Promise<void> trace_export::send_rest() {
  const auto before = sent_;
  return send_new().then([this, before]() -> kj::Promise<void> {
    if (in_trouble_ || sent_ == before) return kj::READY_NOW;
    return send_rest();
  });
}

kj::Promise<void> trace_export::send_new() {
  return promised<telemetry::span_writer>([this](auto told) { node_.spans(sent_, std::move(told)); })
      .then([this](const std::shared_ptr<telemetry::span_writer>& write) -> kj::Promise<void> {
        auto batch = std::make_shared<const telemetry::span_batch>((*write)());
        if (batch->spans.empty()) {
          sent_ = batch->end;
          return kj::READY_NOW;
        }
        return post(telemetry::otlp_of(batch->spans, node_.origin)).then([this, batch](const outcome& how) {
          note(how, *batch);
        });
      })
      .catch_([this](const kj::Exception& problem) { note({.problem = wire::reason_of(problem)}, {}); });
}

void trace_export::note(const outcome& how, const telemetry::span_batch& what) {
  if (how.taken) sent_ = what.end;
  if (how.taken)
    pause_ = what.more ? 0 * kj::SECONDS : period;
  else
    pause_ = std::clamp(2 * pause_, period, longest_pause);
  const bool is_bad = !how.problem.empty();
  const std::string collector(without_query(url_));  // the query may hold an API key
  if (is_bad != in_trouble_)
    node_.warn(is_bad ? "the collector of traces at " + collector + " does not take them: " + how.problem
                      : "the collector of traces at " + collector + " takes them again");
  in_trouble_ = is_bad;
}

kj::Promise<trace_export::outcome> trace_export::post(std::string body) {
  auto text = kj::heap<std::string>(std::move(body));
  kj::HttpHeaders headers(table_);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
  auto request = client_->request(kj::HttpMethod::POST, url_, headers, text->size());
  auto sent = request.body->write(text->data(), text->size()).attach(kj::mv(request.body));
  auto answered =
      sent.then([response = kj::mv(request.response)]() mutable { return kj::mv(response); })
          .then([](kj::HttpClient::Response&& said) {
            const auto status = said.statusCode;
            return said.body->readAllText(answer_bytes_max)
                .attach(kj::mv(said.body))
                .then([status](const kj::String& why) {
                  if (status / 100 == 2) return outcome{.taken = true};
                  return outcome{.taken = !may_pass(status),
                                 .problem = "it answers " + std::to_string(status) + " " +
                                            std::string(why.begin(), std::min<std::size_t>(why.size(), 200))};
                });
          });
  return timer_.timeoutAfter(export_timeout, kj::mv(answered)).attach(kj::mv(text));
}

}  // namespace troupe::gateway
