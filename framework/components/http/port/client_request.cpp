#include "http/port/client_request.hpp"

#include <algorithm>
#include <chrono>

#include <troupe/principal.hpp>

#include "http/codec/gzip.hpp"

namespace troupe::http {

namespace {

/// A stream may queue this much, so that small messages leave in batches.
constexpr std::size_t max_queued_output_bytes = 16u << 10;
/// A larger HTTP/2 window is reserved in the account of its client.
constexpr std::size_t max_unread_bytes = 128u << 10;

}  // namespace

client_request::client_request(http::exchange& exchange, connection_info& connection, const endpoint& client,
                               client_limits& limits, executor& tasks)
    : exchange_(exchange),
      tasks_(tasks),
      connection_(connection),
      client_(client),
      arrived_at_(connection.input_arrived_at),
      limits_(limits),
      waiting_(*connection.charge.pools().unauthenticated, client_address_of(client),
               [&exchange] { exchange.evict(); }),
      // The gateway copies some of the headers, such as the path and the credentials.
      head_bytes_(2 * head().memory()) {
  connection_.charge.on_request(connection.waiting_since);
}

result<void> client_request::charge_to(std::string_view principal) {
  account_ = limits_.account_of(principal, client_address_of(client_));
  remember_sender();
  return principal == principal_kind::anonymous ? result<void>() : claim_connection(request_kind::call);
}

void client_request::remember_sender() {
  if (client_ == connection_.peer)
    connection_.sender = is_unauthenticated() ? unauthenticated_sender : authenticated_sender;
}

client_account& client_request::account() {
  if (!account_) account_ = limits_.unauthenticated_account(client_address_of(client_));
  return *account_;
}

executor::yield_awaiter client_request::yield_if_busy() {
  return tasks_.yield_if_busy(is_unauthenticated() ? executor::lane::unauthenticated
                                                   : executor::lane::authenticated);
}

result<void> client_request::admit(request_kind kind, std::size_t bytes) {
  const bool is_call = kind == request_kind::call;
  const auto& allowed = is_call ? account().calls : account().streams;
  permit slot(allowed.requests), reserved(allowed.memory);
  if (!slot.try_resize(1)) return reject(is_call ? end_reason::request_limit : end_reason::stream_limit);
  if (!reserved.try_resize((is_call ? call_overhead : stream_overhead) + head_bytes_ + bytes))
    return reject(end_reason::memory_limit);
  if (auto claimed = claim_connection(kind); !claimed) return claimed;
  is_admitted_call_ = is_call;
  slot_ = std::move(slot);
  admitted_memory_ = std::move(reserved);
  release_input();
  return {};
}

result<void> client_request::claim_connection(request_kind kind) {
  if (const auto exhausted = connection_.charge.claim(*account_, kind, connection_.waiting_since))
    return reject(*exhausted);
  if (std::exchange(has_claim_, true)) connection_.charge.release(connection_.waiting_since);
  if (!is_unauthenticated()) waiting_.move_to(*connection_.charge.pools().clients);
  return {};
}

void client_request::release_quota() {
  slot_.resize(0);
  admitted_memory_.resize(0);
  if (std::exchange(has_claim_, false)) connection_.charge.release(connection_.waiting_since);
}

error client_request::reject(end_reason reason) {
  blame(reason);
  const auto [resource, option] =
      reason == end_reason::request_limit  ? std::pair("calls", "gateway.max_calls")
      : reason == end_reason::stream_limit ? std::pair("streams", "gateway.max_streams")
      : reason == end_reason::memory_limit
          ? std::pair("memory", "max_memory_bytes")
          : std::pair("connections", "ulimit -n and gateway.max_connections");
  return {code::resource_exhausted, std::string("this client has used up its share of the gateway's ") +
                                        resource + "; the request was not executed. " +
                                        (is_unauthenticated() ? "Send credentials" : "Send fewer at once") +
                                        ", retry later, or raise " + option};
}

void client_request::count_buffers() {
  auto bytes = is_output_reserved_ ? 0 : unsent_bytes();
  bytes += std::min(bytes, max_small_message_bytes);  // the spare capacity of its strings
  if (slot_.size() == 0) bytes += call_overhead + head_bytes_;
  if (!outcome_.has_ended)
    bytes += std::min(exchange_.unread_memory(), max_unread_bytes) +
             (is_unauthenticated() ? input_bytes_ : std::min(input_bytes_, max_small_message_bytes));
  waiting_.resize(bytes / 1024 * 1024);  // Small messages are part of the overhead.
}

const memory_ptr& client_request::memory() {
  if (!memory_) memory_ = new_memory();
  return memory_;
}

void client_request::allow_origin(std::string_view origin, bool allows_cookies) {
  allowed_origin_ = origin;
  allows_cookies_ = allows_cookies;
}

void client_request::add_cors_headers(header_list& headers) const {
  if (allowed_origin_.empty()) return;
  std::string exposed = "Retry-After, Troupe-Call-Id, Grpc-Encoding, Connect-Content-Encoding";
  for (const auto& entry : headers) exposed += ", " + entry.name;  // includes the handler's metadata
  headers.add("access-control-allow-origin", allowed_origin_);
  if (allows_cookies_) headers.add("access-control-allow-credentials", "true");
  headers.add("access-control-expose-headers", std::move(exposed));
  headers.add("vary", "Origin");
}

void add_content_headers(header_list& headers, const char* content_type) {
  headers.add("content-type", content_type);
  // Browsers may load only the gateway's own scripts and styles, and must not embed its pages in a frame.
  headers.add("content-security-policy",
              "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  headers.add("x-content-type-options", "nosniff");
  // A response may depend on the client's credentials, which a cache in front of the gateway does not
  // compare. Only a handler can know better.
  headers.add_default("cache-control", "no-store");
}

void client_request::send(reply content, header_list headers) {
  if (const auto reserved =
          reserve(*memory(), is_unauthenticated() ? 0 : content.body.size(), response_dropped);
      !reserved) {
    content = error_reply(reserved.error());
    outcome_.reason = end_reason::memory_limit;
    headers = {};
    memory_->resize(0);
  }
  add_cors_headers(headers);
  add_content_headers(headers, content.content_type);
  if (content.status == 401) headers.add_default("www-authenticate", "Bearer");
  if (content.retry_after > duration::zero())
    headers.add("retry-after",
                std::to_string(std::chrono::ceil<std::chrono::seconds>(content.retry_after).count()));
  if (content.error_code != code::ok) outcome_.error_code = content.error_code;
  outcome_.status = content.status;
  outcome_.body_bytes = content.body.size();
  exchange_.respond(content.status, std::move(headers), std::move(content.body));
  on_response_ended();
}

task<> client_request::compress_and_send(reply content) {
  header_list headers;
  const auto bytes = content.body.size();
  if (bytes >= min_compressed_bytes && accepts_gzip(header("accept-encoding")) &&
      memory()->try_resize(counted_bytes(bytes))) {
    content.body =
        co_await convert(bytes, [body = std::make_shared<const std::string>(std::move(content.body)),
                                 reserved = memory_] { return gzip(*body); });
    headers.add("content-encoding", "gzip");
  }
  send(std::move(content), std::move(headers));
}

void client_request::start_stream(header_list headers) {
  add_cors_headers(headers);
  outcome_.status = 200;
  exchange_.start_response(200, std::move(headers));
}

void client_request::write(std::string data) {
  outcome_.body_bytes += data.size();
  exchange_.write(std::move(data));
}

task<> client_request::wait_for_output() {
  count_buffers();
  while (unsent_bytes() > max_queued_output_bytes) co_await output_sent.wait();
}

void client_request::finish(header_list trailers) {
  on_response_ended();
  exchange_.finish(std::move(trailers));
}

void client_request::abort() {
  if (outcome_.error_code == code::ok) outcome_.error_code = code::internal;
  on_response_ended();
  exchange_.abort();
}

void client_request::on_response_ended() {
  outcome_.has_ended = true;
  // The client may never read the response, which must not let an unauthenticated peer hold a part of the
  // shared quota.
  if (is_unauthenticated()) {
    remember_sender();
    release_quota();
  }
  const auto large_bytes = is_unauthenticated() ? 0 : counted_bytes(unsent_bytes());
  if (memory_ || large_bytes > 0) is_output_reserved_ = memory()->try_resize(large_bytes) && large_bytes > 0;
  count_buffers();
}

}  // namespace troupe::http
