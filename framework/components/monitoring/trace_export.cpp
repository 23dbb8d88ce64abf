#include "monitoring/trace_export.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>

#include "base/escape.hpp"
#include "base/os/thread.hpp"
#include "base/url.hpp"
#include "runtime/clock.hpp"

namespace troupe::telemetry {

namespace {

constexpr duration export_interval = 1s;
constexpr duration max_backoff = 30s;
constexpr duration drop_report_interval = 60s;
constexpr duration cancellation_check_interval = 20ms;
constexpr std::size_t max_collector_response_bytes = 4u << 20;

/// Returns true for the statuses that the OTLP specification defines as retryable.
bool is_retryable(unsigned status) {
  return status == 429 || status == 502 || status == 503 || status == 504;
}

http::client make_collector_client(const trace_export_settings& settings) {
  auto tls = http::tls_client_config::read(settings.certificate_authority);
  if (!tls) throw std::runtime_error("option tracing.otlp_certificate_authority: " + tls.error().message);
  return {*std::move(tls), settings.timeout, max_collector_response_bytes};
}

}  // namespace

trace_export::trace_export(trace_export_settings settings)
    : settings_(std::move(settings)),
      url_(traces_url(settings_.url)),
      client_(make_collector_client(settings_)),
      delay_(export_interval),
      thread_(os::start_thread("trace exporter", [this] { run(); })) {}

void trace_export::stop(duration timeout) {
  if (!thread_.joinable()) return;
  stop_request_.set_value();
  settings_.recorded_spans->wake();
  (void)finished_.get_future().wait_for(timeout);
  cancellation_.request_stop();
  thread_.join();
}

void trace_export::run() {
  bool is_flushed = false;
  while (!is_flushed && !cancellation_.stop_requested()) {
    const bool is_flushing = wait_for_next_export();
    const auto previous_cursor = cursor_;
    export_batch();
    if (runtime::now() >= next_drop_report_) report_dropped_spans();
    if (is_flushing && is_retrying_) break;
    is_flushed = is_flushing && cursor_ == previous_cursor && !cancellation_.stop_requested();
  }
  report_dropped_spans();
  if (!is_flushed)
    settings_.warn("the node stopped before it could export its remaining spans, if there were any");
  finished_.set_value();
}

bool trace_export::wait_for_next_export() {
  if (is_retrying_) return is_stopping_within(delay_);  // A full batch must not shorten the backoff.
  if (!is_stopping_within(0s)) settings_.recorded_spans->wait_for(delay_);
  return is_stopping_within(0s);
}

bool trace_export::is_stopping_within(duration delay) {
  return stop_requested_.wait_for(delay) == std::future_status::ready;
}

span_writer trace_export::collect_spans() const {
  auto promise = std::make_shared<std::promise<span_writer>>();
  auto collected = promise->get_future();
  settings_.collect_spans(
      cursor_, [owned = std::move(promise)](span_writer writer) { owned->set_value(std::move(writer)); });
  while (collected.wait_for(cancellation_check_interval) != std::future_status::ready)
    if (cancellation_.stop_requested()) return nullptr;
  return collected.get();
}

void trace_export::export_batch() {
  try {
    const auto writer = collect_spans();
    if (!writer) return;
    const auto batch = writer();
    if (batch.spans.empty()) return move_past(batch);
    record_outcome(post(encode_otlp(batch.spans, settings_.origin)), batch);
  } catch (...) {
    record_outcome({.error_message = "the exporter " + describe_current_exception()}, {});
  }
}

void trace_export::move_past(const span_batch& batch) {
  cursor_ = batch.next_position;
  is_retrying_ = false;
  delay_ = batch.has_more ? duration::zero() : export_interval;
  unreported_drops_ += batch.dropped_count;
}

void trace_export::report_dropped_spans() {
  if (unreported_drops_ == 0) return;
  settings_.warn(
      "dropped about " + std::to_string(std::exchange(unreported_drops_, 0)) +
      " spans, which the collector rejected or did not accept fast enough; check the collector, or "
      "lower tracing.sample_ratio");
  next_drop_report_ = runtime::now() + drop_report_interval;
}

void trace_export::record_outcome(const outcome& attempt, const span_batch& batch) {
  const bool has_failed = !attempt.error_message.empty();
  if (attempt.is_final) {
    move_past(batch);
    if (has_failed) unreported_drops_ += batch.spans.size();
  } else {
    const auto backoff = std::exchange(is_retrying_, true) ? 2 * delay_ : export_interval;
    delay_ = std::min(std::max(backoff, attempt.retry_after), max_backoff);
  }
  const std::string collector(without_query(url_));  // the query may hold an API key
  const auto failure_status = has_failed ? std::optional(attempt.status) : std::nullopt;
  if (failure_status != failure_status_)
    settings_.warn(has_failed ? "cannot export traces to the collector at " + collector + ": " +
                                    escape_log_entry(attempt.error_message)
                              : "resumed exporting traces to the collector at " + collector);
  failure_status_ = failure_status;
}

trace_export::outcome trace_export::post(std::string body) const {
  http::outgoing_request request{url_, settings_.headers, std::move(body)};
  request.headers.emplace_back("Content-Type", "application/json");
  const auto response = client_.send(request, cancellation_.get_token());
  if (!response) return {.error_message = response.error().message};
  if (response->status / 100 == 2) return {.is_final = true};
  // The response could repeat a secret header, so quote it only if no headers are set.
  const auto quoted = settings_.headers.empty() ? " " + response->body.substr(0, 200) : "";
  return {.is_final = !is_retryable(response->status),
          .error_message = "HTTP status " + std::to_string(response->status) + quoted,
          .status = response->status,
          .retry_after = response->retry_after};
}

}  // namespace troupe::telemetry
