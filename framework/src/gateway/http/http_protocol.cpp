#include "gateway/http/http_protocol.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "gateway/buffered_stream.hpp"

namespace troupe::gateway {

namespace {

/// The body of a request with "Expect: 100-continue" (RFC 9110, section 10.1.1). The first read sends the
/// interim response that prompts the client to send the body.
class expect_continue_body final : public kj::AsyncInputStream {
 public:
  expect_continue_body(kj::AsyncInputStream& body, kj::AsyncOutputStream& output)
      : body_(body), output_(&output) {}

  kj::Maybe<std::uint64_t> tryGetLength() override { return body_.tryGetLength(); }
  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) override {
    constexpr std::string_view continue_response = "HTTP/1.1 100 Continue\r\n\r\n";
    if (output_ == nullptr) return body_.tryRead(buffer, min_bytes, max_bytes);
    return std::exchange(output_, nullptr)
        ->write(continue_response.data(), continue_response.size())
        .then([=, this] { return body_.tryRead(buffer, min_bytes, max_bytes); });
  }

 private:
  kj::AsyncInputStream& body_;
  kj::AsyncOutputStream* output_;  // null once "100 Continue" has been sent
};

/// One HTTP connection, which has two roles. As the stream that KJ reads from, it checks the size of each
/// request's headers with a `header_scanner`. As KJ's request handler, it forwards each request to the
/// `http_service` together with the client's identity.
class http_connection final : public buffered_stream, public kj::HttpService {
 public:
  http_connection(kj::Own<kj::AsyncIoStream> inner, client_connection client,
                  std::string certificate_principal, http_service& service, header_scanner scanner)
      : buffered_stream(kj::mv(inner)),
        client_(std::move(client)),
        certificate_principal_(std::move(certificate_principal)),
        service_(service),
        scanner_(std::move(scanner)) {}

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) override {
    auto* const bytes = static_cast<char*>(buffer);
    if (body_bytes_left_ == 0) return read_head(bytes, max_bytes);
    return read_input(bytes, min_bytes, max_bytes).then([this](std::size_t size) {
      body_bytes_left_ -= std::min<std::uint64_t>(size, body_bytes_left_);
      return size;
    });
  }

  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, Response& response) override {
    body_bytes_left_ = std::numeric_limits<std::uint64_t>::max();
    auto& input = expects_continue(headers, service_.names()) ? continue_body_.emplace(body, *this) : body;
    return service_.request(verb, url, headers, input, client_, certificate_principal_, response)
        .attach(client_.begin_request())
        .then(
            [this, &body] {
              body_bytes_left_ = body.tryGetLength().orDefault(0);  // KJ will skip the unread remainder
              flush();
            },
            [this](kj::Exception&& failure) {
              // If a chunked response was aborted, KJ would still send the final chunk, and the client would
              // take the truncated response for a complete one.
              if (failure.getType() == kj::Exception::Type::DISCONNECTED) discard_later_writes();
              kj::throwFatalException(kj::mv(failure));
            });
  }

 private:
  kj::Promise<std::size_t> read_input(char* buffer, std::size_t min_bytes, std::size_t max_bytes) {
    if (read_ahead_.empty()) return buffered_stream::tryRead(buffer, min_bytes, max_bytes);
    const auto copied = read_ahead_.copy(buffer, max_bytes);
    read_ahead_.erase(0, copied);
    if (copied >= min_bytes) return std::size_t{copied};
    return buffered_stream::tryRead(buffer + copied, min_bytes - copied, max_bytes - copied)
        .then([copied](std::size_t size) { return copied + size; });
  }

  /// Reads and size-checks part of a request's headers. Returns no bytes past the end of those headers,
  /// because KJ would otherwise buffer a pipelined request's headers before their size is checked.
  kj::Promise<std::size_t> read_head(char* buffer, std::size_t max_bytes) {
    constexpr std::size_t max_read_bytes = 4u << 10;
    return read_input(buffer, 1, std::min(max_bytes, max_read_bytes))
        .then([this, buffer](std::size_t size) -> kj::Promise<std::size_t> {
          const auto consumed = scanner_.scan({buffer, size});
          if (!consumed) return reject_head();
          read_ahead_.insert(0, buffer + *consumed, size - *consumed);
          return std::size_t{*consumed};
        });
  }

  kj::Promise<std::size_t> reject_head() {
    const auto body =
        error_reply(431, {code::resource_exhausted,
                          "the request line and headers exceed " + std::to_string(scanner_.max_bytes()) +
                              " bytes (gateway.max_header_bytes); send fewer or shorter headers"})
            .body;
    auto response = kj::str(
        "HTTP/1.1 431 Request Header Fields Too Large\r\nConnection: close\r\n"
        "Content-Type: application/json\r\nContent-Length: ",
        body.size(), "\r\n\r\n", body.c_str());
    auto written = write(response.begin(), response.size());
    return written.attach(kj::mv(response)).then([]() -> kj::Promise<std::size_t> {
      return KJ_EXCEPTION(DISCONNECTED, "the headers are too large");
    });
  }

  const client_connection client_;
  const std::string certificate_principal_;
  http_service& service_;
  header_scanner scanner_;
  std::string read_ahead_;  // read from the socket, but not yet passed to KJ
  // The unread bytes of the current request body, which are exempt from the header size limit.
  std::uint64_t body_bytes_left_ = 0;
  kj::Maybe<expect_continue_body> continue_body_;
};

kj::Own<kj::HttpService> service_of(kj::AsyncIoStream& connection) {
  return {&kj::downcast<http_connection>(connection), kj::NullDisposer::instance};
}

kj::HttpServerSettings make_server_settings(http_service& service, duration header_timeout) {
  kj::HttpServerSettings settings;
  settings.headerTimeout = to_micros(header_timeout) * kj::MICROSECONDS;
  settings.errorHandler = service;
  settings.callbacks = service;
  return settings;
}

}  // namespace

http_protocol::http_protocol(kj::Timer& timer, const kj::HttpHeaderTable& table, const options& config,
                             kj::Own<http_service> service)
    : timer_(timer),
      scanner_(table, config.max_header_bytes),
      service_(kj::mv(service)),
      server_(timer, table, &service_of, make_server_settings(*service_, config.header_timeout)) {}

kj::Promise<void> http_protocol::serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                                       const std::string& certificate_principal) {
  auto stream =
      kj::heap<http_connection>(kj::mv(connection), client, certificate_principal, *service_, scanner_);
  auto served = server_.listenHttpCleanDrain(*stream).then(
      [&drained_stream = *stream](bool) { return drained_stream.flush_and_wait(); });
  return served.attach(kj::mv(stream));
}

kj::Promise<void> http_protocol::drain() {
  // The last responses are still buffered at this point. The delay gives the event loop time to flush them.
  return server_.drain().then([this] { return timer_.afterDelay(kj::MILLISECONDS); });
}

}  // namespace troupe::gateway
