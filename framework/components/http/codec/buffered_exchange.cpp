#include "http/codec/buffered_exchange.hpp"

#include <algorithm>

#include <troupe/result.hpp>

#include "base/strings.hpp"

namespace troupe::http {

namespace {

bool has_valid_value(const header& entry) {
  return std::none_of(entry.value.begin(), entry.value.end(), is_forbidden_in_value) &&
         strings::trim(entry.value).size() == entry.value.size();
}

/// Replaces control characters in the values with spaces, so that a value cannot inject a header. Also trims
/// the values, because HTTP/2 clients reject blanks at either end.
header_list sanitize(header_list headers) {
  if (std::all_of(headers.begin(), headers.end(), has_valid_value)) return headers;
  header_list sanitized;
  for (auto [name, value] : headers) {
    std::replace_if(value.begin(), value.end(), is_forbidden_in_value, ' ');
    sanitized.add(std::move(name), std::string(strings::trim(value)));
  }
  return sanitized;
}

bool status_allows_body(unsigned status) { return status != 204 && status != 304; }

}  // namespace

std::string_view buffered_exchange::peek_body() {
  if (!std::exchange(has_peeked_, true) && awaits_continue_) on_changed();
  return request_body_.view();
}

void buffered_exchange::consume(std::size_t size) {
  TROUPE_INVARIANT(size <= request_body_.size());
  request_body_.consume(size);
  consumed_bytes_ += size;
  if (size > 0 && !is_body_complete_) on_changed();
}

void buffered_exchange::discard_buffers() {
  const auto discarded = std::exchange(response_body_, {});
  ending_ = response_end::aborted;
  request_body_.clear();
  clear_request();
}

void buffered_exchange::respond(unsigned status, header_list headers, std::string body) {
  if (ending_ != response_end::none) return;
  start_response(status, std::move(headers));
  if (status_allows_body(status)) response_->content_length = body.size();
  response_body_.push(std::move(body));
  ending_ = response_end::finished;
}

void buffered_exchange::start_response(unsigned status, header_list headers) {
  if (ending_ != response_end::none) return;
  TROUPE_INVARIANT(!response_ && status >= 200 && status <= 599);
  response_ = response_head{.status = status,
                            .headers = sanitize(std::move(headers)),
                            .content_length = std::nullopt,
                            .has_body = request_.method != "HEAD" && status_allows_body(status)};
  on_changed();
}

void buffered_exchange::write(std::string data) {
  if (ending_ != response_end::none) return;
  TROUPE_INVARIANT(response_);
  response_body_.push(std::move(data));
  on_changed();
}

void buffered_exchange::finish(header_list trailers) {
  if (ending_ != response_end::none) return;
  TROUPE_INVARIANT(response_);
  if (response_->has_body) trailers_ = sanitize(std::move(trailers));
  ending_ = response_end::finished;
  on_changed();
}

void buffered_exchange::abort() {
  if (ending_ != response_end::none) return;
  ending_ = response_end::aborted;
  on_changed();
}

void buffered_exchange::accept_request() {
  is_start_due_ = true;
  awaits_continue_ = request_.version != version::http_1_0 &&
                     strings::to_lower(request_.headers.get("expect")) == "100-continue";
}

void buffered_exchange::reject_request(const rejection& cause) {
  if (response_) {
    abort();
  } else {
    header_list headers;
    headers.add("content-type", "application/json");
    respond(cause.status, std::move(headers), application_.describe_rejection(cause.status, cause.reason));
  }
  end(cause.kind());
}

void buffered_exchange::append_body(std::string_view data) {
  awaits_continue_ = false;
  if (ending() != response_end::none) {
    consumed_bytes_ += data.size();
    return;
  }
  request_body_.append(data);
  is_readable_due_ = true;
}

void buffered_exchange::end_body() {
  awaits_continue_ = false;
  is_body_complete_ = is_readable_due_ = true;
}

void buffered_exchange::notify_handler() {
  if (std::exchange(is_start_due_, false) && !is_reported_) {
    handler_ = application_.on_request(*this);
    TROUPE_INVARIANT(handler_ != nullptr);
    if (has_peeked_) is_readable_due_ = false;
  }
  const auto is_active = [this] { return handler_ != nullptr && ending() == response_end::none; };
  if (std::exchange(is_readable_due_, false) && is_active()) handler_->on_readable();
  if (std::exchange(is_writable_due_, false) && is_active() && unsent_bytes() == 0) handler_->on_writable();
  if (ending() == response_end::none) return;
  // Free the request, because a client that does not read can keep many finished exchanges alive.
  consumed_bytes_ += request_body_.size();
  request_body_.clear();
  clear_request();
}

void buffered_exchange::clear_request() {
  // Assigning an empty string would keep the old one's capacity.
  const auto discarded = std::move(request_);
  request_ = {};
  request_.version = discarded.version;
}

void buffered_exchange::end(end_reason reason) {
  if (std::exchange(is_reported_, true)) return;
  const auto status = response_ ? response_->status : 0;
  if (!handler_) return application_.on_unhandled_request(status, reason);
  handler_->on_ended(status, reason);
  handler_.reset();
}

void buffered_exchange::take_response_body(std::size_t size, std::string& output) {
  response_body_.pop(size, output);
  if (size > 0 && response_body_.size() == 0) is_writable_due_ = true;
}

}  // namespace troupe::http
