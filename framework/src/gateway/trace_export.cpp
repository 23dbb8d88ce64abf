#include "gateway/trace_export.hpp"

#include <algorithm>
#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

#include <troupe/detail/wire/kj_errors.hpp>

#include "base/url.hpp"
#include "gateway/promise_adapter.hpp"
#include "security/private_file.hpp"
#include "telemetry/exporters/otlp.hpp"

namespace troupe::gateway {

namespace {

constexpr auto export_interval = 1 * kj::SECONDS;
constexpr auto max_backoff = 30 * kj::SECONDS;
constexpr std::uint64_t max_response_bytes = 64 << 10;

/// Returns true for the statuses that the OTLP specification defines as retryable.
bool is_retryable(kj::uint status) {
  return status == 429 || status == 502 || status == 503 || status == 504;
}

/// Reads each certificate of a PEM file. Throws `std::runtime_error` or `kj::Exception` if it is invalid.
std::vector<kj::TlsCertificate> read_collector_roots(const std::string& path) {
  constexpr std::string_view marker = "-----BEGIN CERTIFICATE-----";
  const auto pem = security::read_trusted_file("the file tracing.otlp_certificate_authority", path);
  if (!pem) throw std::runtime_error(pem.error().message);
  std::vector<kj::TlsCertificate> roots;
  // KJ would treat the whole file as one chain, and trust only its first certificate.
  for (auto begin = pem->find(marker); begin != std::string::npos;) {
    const auto end = pem->find(marker, begin + 1);
    const auto block = pem->substr(begin, end - begin);
    roots.emplace_back(kj::StringPtr(block.c_str()));
    begin = end;
  }
  if (roots.empty())
    throw std::runtime_error("option tracing.otlp_certificate_authority: " + path +
                             " has no PEM certificate");
  return roots;
}

/// Trusts the root certificates in the file at `roots_path`, or those of the system if the path is empty.
kj::TlsContext make_collector_tls(const std::string& roots_path) {
  const auto roots =
      roots_path.empty() ? std::vector<kj::TlsCertificate>() : read_collector_roots(roots_path);
  kj::TlsContext::Options tls_options;
  tls_options.useSystemTrustStore = roots.empty();
  tls_options.trustedCertificates = kj::arrayPtr(roots.data(), roots.size());
  return {kj::mv(tls_options)};
}

}  // namespace

trace_export::trace_export(kj::Timer& timer, kj::Network& network, const kj::HttpHeaderTable& table,
                           const node_interface& node, const std::string& url)
    : timer_(timer),
      table_(table),
      node_(node),
      url_(telemetry::traces_url(url)),
      tls_(make_collector_tls(node.collector.certificate_authority)),
      tls_network_(tls_.wrapNetwork(network)),
      client_(kj::newHttpClient(timer, table, network, *tls_network_)),
      delay_(export_interval) {}

kj::Promise<void> trace_export::run() {
  return timer_.afterDelay(delay_).then([this] { return export_batch(); }).then([this] { return run(); });
}

kj::Promise<void> trace_export::flush() {
  const auto previous_cursor = cursor_;
  return export_batch().then([this, previous_cursor]() -> kj::Promise<void> {
    if (is_failing_ || cursor_ == previous_cursor) return kj::READY_NOW;
    return flush();
  });
}

kj::Promise<void> trace_export::export_batch() {
  return from_callback<telemetry::span_writer>(
             [this](auto on_done) { node_.collect_spans(cursor_, std::move(on_done)); })
      .then([this](const std::shared_ptr<telemetry::span_writer>& writer) -> kj::Promise<void> {
        auto batch = std::make_shared<const telemetry::span_batch>((*writer)());
        if (batch->spans.empty()) {
          move_past(*batch);
          return kj::READY_NOW;
        }
        return post(telemetry::encode_otlp(batch->spans, node_.origin))
            .then([this, batch](const outcome& attempt) { record_outcome(attempt, *batch); });
      })
      .catch_([this](const kj::Exception& failure) {
        record_outcome({.error_message = wire::describe_exception(failure)}, {});
      });
}

void trace_export::move_past(const telemetry::span_batch& batch) {
  cursor_ = batch.next_position;
  delay_ = batch.has_more ? 0 * kj::SECONDS : export_interval;
}

void trace_export::record_outcome(const outcome& attempt, const telemetry::span_batch& batch) {
  if (attempt.is_final)
    move_past(batch);
  else
    delay_ = std::clamp(2 * delay_, export_interval, max_backoff);
  const bool has_failed = !attempt.error_message.empty();
  const std::string collector(without_query(url_));  // the query may hold an API key
  if (has_failed != is_failing_)
    node_.warn(has_failed
                   ? "cannot export traces to the collector at " + collector + ": " + attempt.error_message
                   : "resumed exporting traces to the collector at " + collector);
  is_failing_ = has_failed;
}

kj::Promise<trace_export::outcome> trace_export::post(std::string body) {
  auto payload = kj::heap<std::string>(std::move(body));
  kj::HttpHeaders headers(table_);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
  for (const auto& [name, value] : node_.collector.headers) headers.add(name.c_str(), value.c_str());
  auto request = client_->request(kj::HttpMethod::POST, url_, headers, payload->size());
  auto sent = request.body->write(payload->data(), payload->size()).attach(kj::mv(request.body));
  auto responded =
      sent.then([response = kj::mv(request.response)]() mutable { return kj::mv(response); })
          .then([this](kj::HttpClient::Response&& response) {
            const auto status = response.statusCode;
            return response.body->readAllText(max_response_bytes)
                .attach(kj::mv(response.body))
                .then([this, status](const kj::String& response_text) {
                  if (status / 100 == 2) return outcome{.is_final = true};
                  // The response could repeat a secret header, so quote it only if no headers are set.
                  const std::size_t max_quoted = node_.collector.headers.empty() ? 200 : 0;
                  return outcome{
                      .is_final = !is_retryable(status),
                      .error_message =
                          "HTTP status " + std::to_string(status) + (max_quoted > 0 ? " " : "") +
                          std::string(response_text.begin(), std::min(response_text.size(), max_quoted))};
                });
          });
  return timer_.timeoutAfter(to_micros(node_.collector.timeout) * kj::MICROSECONDS, kj::mv(responded))
      .attach(kj::mv(payload));
}

}  // namespace troupe::gateway
