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

/// A body that is not sent until it is asked for (RFC 9110, 10.1.1): that is, when it is read.
class withheld_body final : public kj::AsyncInputStream {
 public:
  withheld_body(kj::AsyncInputStream& body, kj::AsyncOutputStream& to) : body_(body), to_(&to) {}

  kj::Maybe<std::uint64_t> tryGetLength() override { return body_.tryGetLength(); }
  kj::Promise<std::size_t> tryRead(void* into, std::size_t least, std::size_t most) override {
    constexpr std::string_view go_on = "HTTP/1.1 100 Continue\r\n\r\n";
    if (to_ == nullptr) return body_.tryRead(into, least, most);
    return std::exchange(to_, nullptr)->write(go_on.data(), go_on.size()).then([=, this] {
      return body_.tryRead(into, least, most);
    });
  }

 private:
  kj::AsyncInputStream& body_;
  kj::AsyncOutputStream* to_;  // null: it has been asked for
};

/// A connection, and what is known of the requests that come by it.
class http_connection final : public buffered_stream, public kj::HttpService {
 public:
  http_connection(kj::Own<kj::AsyncIoStream> under, client_connection client, std::string certified,
                  http_service& service, header_scanner scanner)
      : buffered_stream(kj::mv(under)),
        client_(std::move(client)),
        certified_(std::move(certified)),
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
                            kj::AsyncInputStream& body, Response& to) override {
    body_bytes_left_ = std::numeric_limits<std::uint64_t>::max();
    auto& read = withholds_body(headers, service_.names()) ? withheld_.emplace(body, *this) : body;
    return service_.request(verb, url, headers, read, client_, certified_, to)
        .attach(client_.begin_request())
        .then(
            [this, &body] {
              body_bytes_left_ = body.tryGetLength().orDefault(0);  // KJ skips what has not been read
              flush();
            },
            [this](kj::Exception&& failure) {
              // KJ sends the final chunk of an abandoned response, which would make it look complete.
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

  /// Stops at the end of the head. Otherwise KJ would buffer the next head before it has been scanned.
  kj::Promise<std::size_t> read_head(char* buffer, std::size_t max_bytes) {
    constexpr std::size_t read_max = 4u << 10;
    return read_input(buffer, 1, std::min(max_bytes, read_max))
        .then([this, buffer](std::size_t size) -> kj::Promise<std::size_t> {
          const auto consumed = scanner_.scan({buffer, size});
          if (!consumed) return reject_head();
          read_ahead_.insert(0, buffer + *consumed, size - *consumed);
          return std::size_t{*consumed};
        });
  }

  kj::Promise<std::size_t> reject_head() {
    const auto body =
        refusal(431, {code::resource_exhausted,
                      "the request line and headers exceed " + std::to_string(scanner_.bytes_max()) +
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
  const std::string certified_;
  http_service& service_;
  header_scanner scanner_;
  std::string read_ahead_;             // read from the socket, but not yet by KJ
  std::uint64_t body_bytes_left_ = 0;  // these bypass the scanner
  kj::Maybe<withheld_body> withheld_;
};

kj::Own<kj::HttpService> service_of(kj::AsyncIoStream& connection) {
  return {&kj::downcast<http_connection>(connection), kj::NullDisposer::instance};
}

kj::HttpServerSettings settings_of(http_service& service, duration header_timeout) {
  kj::HttpServerSettings made;
  made.headerTimeout = to_micros(header_timeout) * kj::MICROSECONDS;
  made.errorHandler = service;
  made.callbacks = service;
  return made;
}

}  // namespace

http_protocol::http_protocol(kj::Timer& timer, const kj::HttpHeaderTable& table, const options& config,
                             kj::Own<http_service> service)
    : timer_(timer),
      scanner_(table, config.max_header_bytes),
      service_(kj::mv(service)),
      server_(timer, table, &service_of, settings_of(*service_, config.header_timeout)) {}

kj::Promise<void> http_protocol::serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                                       const std::string& certified) {
  auto open = kj::heap<http_connection>(kj::mv(connection), client, certified, *service_, scanner_);
  auto over = server_.listenHttpCleanDrain(*open).then([&last = *open](bool) { return last.flushed(); });
  return over.attach(kj::mv(open));
}

kj::Promise<void> http_protocol::drain() {
  // What the last answers wrote leaves a turn later.
  return server_.drain().then([this] { return timer_.afterDelay(kj::MILLISECONDS); });
}

}  // namespace troupe::gateway
