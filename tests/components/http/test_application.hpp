// The application behind the sessions in the tests and the fuzzer. The request target selects its behavior:
//
//   /echo     responds with the request body, once all of it has arrived
//   /duplex   streams the request body back as it arrives, and ends with a trailer
//   /endless  streams for as long as the client reads
//   /early    responds with 413 without reading the body
//   /hold     does nothing, so that a test can use the exchange itself
//
// Any other target gets the response "ok".
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/codec/exchange.hpp"

namespace troupe::http {

inline header_list one_header(std::string name, std::string value) {
  header_list headers;
  headers.add(std::move(name), std::move(value));
  return headers;
}

class test_application final : public session_handler {
 public:
  std::unique_ptr<exchange_handler> on_request(exchange& new_exchange) override {
    requests.push_back(new_exchange.request());
    return std::make_unique<handler>(*this, new_exchange);
  }
  std::size_t max_pending_streams = SIZE_MAX;
  bool refuses_stream(std::size_t pending) override { return pending >= max_pending_streams; }
  bool is_congested = false;
  bool defers_input(std::size_t) const override { return is_congested; }
  std::string describe_rejection(unsigned, std::string_view reason) override {
    return R"({"message":")" + std::string(reason) + R"("})";
  }
  void on_unhandled_request(unsigned status, end_reason reason) override { record_end(status, reason); }
  void record_end(unsigned status, end_reason reason) {
    ends.append(std::to_string(status)).append(" ").append(name_of(reason)).append("; ");
  }

  std::string ends;                    // the status and the reason of each request that has ended
  std::vector<request_head> requests;  // all that have reached a handler
  std::vector<exchange*> active;       // those whose handlers exist
  std::size_t complete_bodies = 0;

 private:
  class handler final : public exchange_handler {
   public:
    handler(test_application& application, exchange& served)
        : application_(application), exchange_(served), target_(served.request().target) {
      application_.active.push_back(&exchange_);
      if (target_ == "/duplex" || target_ == "/endless") {
        exchange_.start_response(200, {});
        on_writable();
      } else if (target_ == "/early") {
        exchange_.respond(413, {}, "too large");
      } else if (target_ != "/echo" && target_ != "/hold") {
        exchange_.respond(200, {}, "ok");
      }
    }
    ~handler() override { std::erase(application_.active, &exchange_); }

    void on_ended(unsigned status, end_reason reason) override { application_.record_end(status, reason); }

    void on_readable() override {
      if (target_ != "/echo" && (target_ != "/duplex" || exchange_.unsent_bytes() > 0)) return;
      body_ += exchange_.peek_body();
      exchange_.consume(exchange_.peek_body().size());
      if (target_ == "/duplex") exchange_.write(std::exchange(body_, {}));
      if (!exchange_.is_body_complete()) return;
      ++application_.complete_bodies;
      if (target_ == "/duplex")
        exchange_.finish(one_header("grpc-status", "0"));
      else
        exchange_.respond(200, {}, std::move(body_));
    }

    void on_writable() override {
      if (target_ == "/endless") exchange_.write(std::string(10'000, 'x'));
      if (target_ == "/duplex") on_readable();
    }

   private:
    test_application& application_;
    exchange& exchange_;
    std::string target_, body_;
  };
};

}  // namespace troupe::http
