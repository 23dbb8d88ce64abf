#include "http/port/client_request.hpp"

#include <chrono>

#include "actors/clock.hpp"
#include "http/codec/gzip.hpp"

namespace troupe::http {

namespace {

/// A stream may queue this much, so that small messages leave in batches.
constexpr std::size_t max_queued_output_bytes = 16u << 10;
/// An unauthenticated call that times out gets this much longer to receive its error.
constexpr duration timeout_error_grace = 1s;

}  // namespace

connection_claim::~connection_claim() { table_.end_request(id_, runtime::now()); }

client_request::client_request(http::exchange& exchange, connection_info& connection, const endpoint& client,
                               client_limits& limits, const gateway::options& config, executor& tasks)
    : exchange_(exchange),
      tasks_(tasks),
      connection_(connection),
      client_(client),
      arrived_at_(connection.input_arrived_at),
      limits_(limits),
      config_(config) {
  if (connection_.claim.expired()) connection_.table.touch(connection_.id, runtime::now());
}

result<void> client_request::charge_to(std::string_view principal) {
  account_ = limits_.account_of(principal, client_address_of(client_));
  claim_ = connection_.claim.lock();
  if (claim_) return {};
  auto share = account_->admit(slot::connection);
  if (!share) return share.error();
  connection_.claim = claim_ =
      std::make_shared<connection_claim>(connection_.table, connection_.id, *std::move(share));
  return {};
}

client_account& client_request::account() {
  if (!account_) account_ = limits_.unauthenticated_account(client_address_of(client_));
  return *account_;
}

result<permit> client_request::acquire(slot kind) {
  if (kind == slot::other)
    if (permit own(connection_.own_slot); own.try_resize(1)) return own;
  return account().admit(kind);
}

executor::yield_awaiter client_request::yield_as(const client_account& payer) {
  return tasks_.yield_if_busy(payer.is_unauthenticated ? executor::lane::unauthenticated
                                                       : executor::lane::authenticated);
}

task<bool> client_request::wait_for_turn() {
  const auto previous = connection_.last_account;
  const auto& payer = previous ? *previous : account();
  // A sender that has lacked credentials gets the small limit, so that new connections still get slots.
  const auto kind = previous && previous->is_unauthenticated ? slot::other : slot::arrival;
  permit own(connection_.own_slot);
  const auto waiting = own.try_resize(1) ? std::move(own) : payer.admit(kind);
  if (!waiting) co_return false;
  co_await yield_as(payer);
  co_return true;
}

result<void> client_request::admit(slot kind) {
  auto acquired = acquire(kind);
  if (!acquired) return acquired.error();
  if (kind == slot::stream || kind == slot::watch)
    clear_deadline();
  else
    start_deadline();
  slot_ = *std::move(acquired);
  if (client_ == connection_.peer) connection_.last_account = account_;
  return {};
}

void client_request::start_deadline() {
  if (account().is_unauthenticated && !std::exchange(has_deadline_, true))
    exchange_.set_deadline(runtime::now() + config_.unauthenticated_timeout + timeout_error_grace);
}

void client_request::clear_deadline() {
  if (std::exchange(has_deadline_, false)) exchange_.set_deadline(never);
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

void client_request::send(reply content, header_list headers) {
  if (const auto reserved = reserve(*memory(), content.body.size(), response_dropped); !reserved) {
    content = error_reply(reserved.error());
    headers = {};
    memory_->resize(0);
  }
  headers.reserve(8);
  add_cors_headers(headers);
  headers.add("content-type", content.content_type);
  // Browsers may load only the gateway's own scripts and styles, and must not embed its pages in a frame.
  headers.add("content-security-policy",
              "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  headers.add("x-content-type-options", "nosniff");
  // A response may depend on the client's credentials, which a cache in front of the gateway does not
  // compare. Only a handler can know better.
  headers.add_default("cache-control", "no-store");
  if (content.status == 401) headers.add_default("www-authenticate", "Bearer");
  if (content.retry_after > duration::zero())
    headers.add("retry-after",
                std::to_string(std::chrono::ceil<std::chrono::seconds>(content.retry_after).count()));
  outcome_.status = content.status;
  outcome_.body_bytes = content.body.size();
  outcome_.has_ended = true;
  start_deadline();
  exchange_.respond(content.status, std::move(headers), std::move(content.body));
}

void client_request::fail(const error& failure) {
  if (!is_admitted() && !admit(slot::other)) return refuse();
  send(error_reply(failure));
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
  if (unsent_bytes() <= max_queued_output_bytes) co_return;
  start_deadline();
  while (unsent_bytes() > max_queued_output_bytes) co_await output_sent.wait();
  clear_deadline();
}

void client_request::finish(header_list trailers) {
  on_response_ended();
  exchange_.finish(std::move(trailers));
}

void client_request::abort() {
  on_response_ended();
  exchange_.abort();
}

void client_request::on_response_ended() {
  outcome_.has_ended = true;
  start_deadline();
  memory()->resize(counted_bytes(unsent_bytes()));  // the client may never read it
}

}  // namespace troupe::http
