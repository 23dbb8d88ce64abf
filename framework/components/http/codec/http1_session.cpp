// The session for HTTP/1.1 and HTTP/1.0 (RFC 9112). It serves one request at a time. A pipelined request
// stays unparsed until the previous response has been produced.
#include <algorithm>
#include <array>
#include <boost/beast/http/status.hpp>
#include <charconv>
#include <utility>

#include "http/codec/buffered_exchange.hpp"
#include "http/codec/http1_parser.hpp"
#include "http/codec/session.hpp"

namespace troupe::http {

namespace {

// The session stops reading once it holds this much of a request body, or of pipelined requests.
constexpr std::size_t max_buffered_input_bytes = 64u << 10;
// If a response ends before its request, the session discards up to this much of the remaining body in order
// to keep the connection. If more remains, a new connection is cheaper.
constexpr std::uint64_t max_skipped_body_bytes = 256u << 10;

void append_number(std::string& output, std::uint64_t number, int base) {
  std::array<char, 20> digits{};
  output.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number, base).ptr);
}

void append_status_line(std::string& output, unsigned status) {
  namespace beast_http = boost::beast::http;
  output += "HTTP/1.1 ";
  append_number(output, status, 10);
  output += ' ';
  if (const auto known = beast_http::int_to_status(status); known != beast_http::status::unknown) {
    const auto phrase = beast_http::obsolete_reason(known);
    output.append(phrase.data(), phrase.size());
  }
  output += "\r\n";
}

class http1_session final : public session {
 public:
  explicit http1_session(session_context context)
      : context_(std::move(context)), deadline_(context_.first_request_deadline) {}
  ~http1_session() override { close(end_reason::client_left); }

  void receive(std::string_view input, time_point now) override;
  void end_input() override;
  void dispatch(time_point now) override;
  void produce(std::string& output, std::size_t max_bytes, time_point now) override;
  void drain() override { context_.is_draining = true; }

  bool wants_input() const override;
  bool needs_dispatch() const override { return needs_dispatch_; }
  time_point deadline() const override { return deadline_; }
  connection_memory memory(bool) const override;
  bool has_output() const override;
  bool has_unsent_output() const override { return has_output(); }
  bool is_finished() const override { return is_finished_; }
  bool needs_reset() const override { return needs_reset_; }

 private:
  /// The part of the response that is produced next.
  enum class stage : std::uint8_t { head, body, done };

  struct http1_exchange final : buffered_exchange {
    explicit http1_exchange(http1_session& parent)
        : buffered_exchange(parent.context_.application),
          owner(parent),
          parser(*this, parent.context_.config.max_header_bytes) {}
    void evict() override {
      on_changed();
      owner.needs_reset_ = true;
      owner.close(end_reason::evicted);
    }
    void on_changed() override {
      if (!std::exchange(owner.needs_dispatch_, true)) owner.context_.wake();
    }

    http1_session& owner;
    http1_parser parser;
    stage next = stage::head;
    bool is_chunked = false;
    bool is_last = false;  // The connection closes after this exchange.
  };

  /// Returns the number of bytes of `input` that it used.
  std::size_t parse(std::string_view input, time_point now);
  bool can_skip_request_body() const;
  void produce_head(std::string& output);
  void produce_body(std::string& output, std::size_t max_bytes);
  void produce_end(std::string& output);
  /// Moves on to the next request, if there is to be one. REQUIRES: the response is done.
  void complete_exchange(time_point now);
  void close(end_reason reason);

  session_context context_;
  flat_buffer input_;  // an incomplete line, or pipelined requests
  std::optional<http1_exchange> current_;
  time_point deadline_;  // for the client's next step; `never` while a response is outstanding
  bool is_first_request_ = true;
  bool needs_dispatch_ = false;
  bool needs_reset_ = false;
  bool is_finished_ = false;
};

void http1_session::receive(std::string_view input, time_point now) {
  if (is_finished_) return;
  needs_dispatch_ = true;
  if (input_.empty()) {
    input_.append(input.substr(parse(input, now)));
  } else {
    input_.append(input);
    input_.consume(parse(input_.view(), now));
  }
}

std::size_t http1_session::parse(std::string_view input, time_point now) {
  if (input.empty()) return 0;
  if (!current_) {
    current_.emplace(*this);
    if (!std::exchange(is_first_request_, false)) deadline_ = now + context_.config.header_timeout;
  }
  auto& parser = current_->parser;
  if (parser.failure()) return input.size();
  const auto used = parser.parse(input);
  if (parser.failure()) {
    current_->is_last = true;
    current_->reject_request(*parser.failure());
    context_.application.on_closing(parser.failure()->kind());
  }
  if ((parser.is_head_complete() || parser.failure()) && current_->next != stage::done) deadline_ = never;
  return used;
}

void http1_session::end_input() {
  if (current_ && current_->next != stage::done && current_->ending() != response_end::none)
    current_->is_last = true;
  else
    close(end_reason::client_left);
}

void http1_session::dispatch(time_point now) {
  if (current_ && current_->next == stage::done) complete_exchange(now);
  if (now >= deadline()) close(current_ ? end_reason::slow_client : end_reason::idle);
  if (current_ && current_->parser.is_head_complete()) current_->notify_handler();
  needs_dispatch_ = false;
}

void http1_session::complete_exchange(time_point now) {
  current_->end(end_reason::completed);
  if (current_->is_last || !can_skip_request_body()) return close(end_reason::completed);
  if (!current_->parser.is_complete()) {
    deadline_ = std::min(deadline_, now + context_.config.header_timeout);
    return;
  }
  current_.reset();
  deadline_ = now + context_.config.idle_timeout;
  input_.consume(parse(input_.view(), now));
}

bool http1_session::can_skip_request_body() const {
  // A client that waits for "100 Continue" may or may not send the body after the final response.
  if (current_->awaits_continue()) return false;
  const auto missing_bytes = current_->parser.missing_body_bytes();
  return missing_bytes && *missing_bytes <= max_skipped_body_bytes;
}

void http1_session::close(end_reason reason) {
  context_.application.on_closing(reason);
  if (current_) current_->end(current_->next == stage::done ? end_reason::completed : reason);
  current_.reset();
  input_.clear();
  deadline_ = never;
  is_finished_ = true;
}

bool http1_session::wants_input() const {
  if (!current_) return true;
  // Keep reading after a complete request, in order to notice if the client disconnects.
  const auto buffered = current_->parser.is_complete() ? input_.size() : current_->buffered_body_bytes();
  return buffered < max_buffered_input_bytes || current_->parser.failure();
}

connection_memory http1_session::memory(bool) const {
  const bool has_partial_head = current_ && !current_->parser.is_head_complete();
  return {sizeof(*this), input_.memory() + (has_partial_head ? current_->request().memory() : 0)};
}

bool http1_session::has_output() const {
  if (!current_ || current_->next == stage::done) return false;
  return current_->ending() != response_end::none || current_->sendable_bytes() > 0 ||
         (current_->next == stage::head && (current_->response() || current_->is_continue_due()));
}

void http1_session::produce(std::string& output, std::size_t max_bytes, time_point) {
  if (!has_output()) return;
  needs_dispatch_ = true;
  if (current_->next == stage::head && current_->is_continue_due()) {
    output += "HTTP/1.1 100 Continue\r\n\r\n";
    current_->record_continue_sent();
  }
  if (current_->next == stage::head && current_->response()) produce_head(output);
  if (current_->sendable_bytes() > 0 && output.size() < max_bytes) produce_body(output, max_bytes);
  if (current_->sendable_bytes() == 0 && current_->ending() != response_end::none) produce_end(output);
}

void http1_session::produce_head(std::string& output) {
  auto& active = *current_;
  const auto& response = *active.response();
  const bool is_http_1_0 = active.request().version == version::http_1_0;
  const bool is_streamed = response.has_body && !response.content_length;
  active.next = stage::body;
  active.is_chunked = is_streamed && !is_http_1_0;
  // HTTP/1.0 has no chunks, so the end of the connection marks the end of a streamed body.
  needs_reset_ = is_streamed && is_http_1_0;
  if (needs_reset_ || context_.is_draining || !active.parser.allows_reuse() || active.awaits_continue() ||
      (active.ending() != response_end::none && !can_skip_request_body()))
    active.is_last = true;

  append_status_line(output, response.status);
  for (const auto& [name, value] : response.headers)
    output.append(name).append(": ").append(value).append("\r\n");
  if (response.content_length) {
    output += "content-length: ";
    append_number(output, *response.content_length, 10);
    output += "\r\n";
  }
  if (active.is_chunked) output += "transfer-encoding: chunked\r\n";
  if (active.is_last)
    output += "connection: close\r\n";
  else if (is_http_1_0)
    output += "connection: keep-alive\r\n";
  output += "\r\n";
}

void http1_session::produce_body(std::string& output, std::size_t max_bytes) {
  const auto size = std::min(current_->sendable_bytes(), max_bytes - output.size());
  if (!current_->is_chunked) return current_->take_response_body(size, output);
  append_number(output, size, 16);
  output += "\r\n";
  current_->take_response_body(size, output);
  output += "\r\n";
}

void http1_session::produce_end(std::string& output) {
  current_->next = stage::done;
  if (current_->ending() == response_end::aborted) {
    current_->is_last = true;
    return;
  }
  if (current_->is_chunked) output += "0\r\n\r\n";
  needs_reset_ = false;
}

}  // namespace

std::unique_ptr<session> make_http1_session(session_context context) {
  return std::make_unique<http1_session>(std::move(context));
}

}  // namespace troupe::http
