// The implementation of `exchange` that HTTP/1.1 and HTTP/2 share.
//
// The functions that a handler calls only record the handler's intent, and report that through `on_changed`.
// The session acts on it later. That is why they never invoke or destroy a handler.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "http/codec/buffers.hpp"
#include "http/codec/exchange.hpp"
#include "http/codec/message.hpp"

namespace troupe::http {

struct response_head {
  unsigned status = 0;
  header_list headers;
  std::optional<std::uint64_t> content_length;  // empty if the response has no such header
  bool has_body = true;                         // false for HEAD, and for the statuses 204 and 304
};

enum class response_end : std::uint8_t { none, finished, aborted };

class buffered_exchange : public exchange {
 public:
  /// `application` must outlive this object.
  explicit buffered_exchange(session_handler& application) : application_(application) {}
  buffered_exchange(const buffered_exchange&) = delete;
  buffered_exchange& operator=(const buffered_exchange&) = delete;

  // --- For the handler ---------------------------------------------------------------------------------

  const request_head& request() const final { return request_; }
  std::string_view peek_body() final;
  void consume(std::size_t size) final;
  bool is_body_complete() const final { return is_body_complete_; }
  void widen_window(std::size_t) override {}
  void allow_stalls(bool) override {}
  std::size_t unread_memory() const final { return request_body_.memory(); }
  void respond(unsigned status, header_list headers, std::string body) final;
  void start_response(unsigned status, header_list headers) final;
  void write(std::string data) final;
  void finish(header_list trailers) final;
  void abort() final;
  std::size_t unsent_bytes() const final { return response_body_.size(); }

  // --- For the session: the request --------------------------------------------------------------------

  request_head& mutable_request() { return request_; }
  /// Frees the memory of the request's head.
  void clear_request();
  /// Must be called once `mutable_request` is complete and valid. The next `notify_handler` starts the
  /// handler.
  void accept_request();
  /// Destroys the handler, if any. Responds with the error unless a response has started, and otherwise
  /// aborts the response unless it has ended.
  void reject_request(const rejection& cause);
  /// Buffers a part of the request body for the handler, or discards it if the response has ended.
  void append_body(std::string_view data);
  void end_body();
  std::size_t buffered_body_bytes() const { return request_body_.size(); }
  /// Returns how many bytes of the request body were consumed or discarded since the previous call.
  std::size_t take_consumed_bytes() { return std::exchange(consumed_bytes_, 0); }

  /// Returns true if the client holds back the body until it receives "100 Continue".
  bool awaits_continue() const { return awaits_continue_; }
  bool is_continue_due() const { return awaits_continue_ && has_peeked_ && ending() == response_end::none; }
  void record_continue_sent() { awaits_continue_ = false; }

  // --- For the session: the handler --------------------------------------------------------------------

  /// Creates the handler if necessary, and makes the calls to it that are due.
  void notify_handler();
  /// Reports the end of the request to the application, and destroys the handler or ensures that it is never
  /// created. Only the first call has an effect.
  void end(end_reason reason);
  bool has_handler() const { return handler_ != nullptr; }

  // --- For the session: the response -------------------------------------------------------------------

  /// Empty until the response has started.
  const std::optional<response_head>& response() const { return response_; }
  /// Returns how the response ends after `sendable_bytes`. A response without a body ends when it starts.
  response_end ending() const { return response_ && !response_->has_body ? response_end::finished : ending_; }
  std::size_t sendable_bytes() const { return response_ && response_->has_body ? response_body_.size() : 0; }
  /// Moves `size` bytes of the response body to `output`. REQUIRES: `size` is at most `sendable_bytes()`.
  void take_response_body(std::size_t size, std::string& output);
  const header_list& trailers() const { return trailers_; }

 protected:
  /// Ensures that no request goes unreported.
  ~buffered_exchange() { end(end_reason::internal); }
  /// Frees both bodies and the request's head. The response then counts as aborted.
  void discard_buffers();
  /// Called when the handler has done something that the session must act on.
  virtual void on_changed() = 0;

 private:
  session_handler& application_;
  request_head request_;
  flat_buffer request_body_;
  std::size_t consumed_bytes_ = 0;

  std::optional<response_head> response_;
  string_queue response_body_;
  header_list trailers_;
  response_end ending_ = response_end::none;

  bool is_body_complete_ = false;
  bool awaits_continue_ = false;
  bool has_peeked_ = false;
  bool is_reported_ = false;
  // The calls that `notify_handler` must make.
  bool is_start_due_ = false, is_readable_due_ = false, is_writable_due_ = false;
  std::unique_ptr<exchange_handler> handler_;
};

}  // namespace troupe::http
