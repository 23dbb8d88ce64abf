// A fake OpenTelemetry collector that accepts OTLP/HTTP requests and stores their bodies.
#pragma once

#include <atomic>
#include <cstdlib>
#include <mutex>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include <poll.h>
#include <sys/socket.h>

#include <troupe/endpoint.hpp>

#include "net/socket.hpp"

class fake_collector {
 public:
  fake_collector() : thread_([this] { serve(); }) {}
  ~fake_collector() {
    is_stopping_ = true;
    thread_.join();
  }

  std::string url() const { return "http://" + to_string(listener_.bound); }
  /// Sets the HTTP status of later responses. Requests are stored only while the status is 200. The status
  /// 429 asks the client to wait for 30 s.
  void set_response_status(int status) { status_ = status; }

  std::vector<std::string> bodies() {
    const std::lock_guard lock(mutex_);
    return bodies_;
  }
  /// Returns the request line and the headers of the last stored request.
  std::string last_head() {
    const std::lock_guard lock(mutex_);
    return last_head_;
  }
  /// Returns the spans of all stored requests.
  std::vector<nlohmann::json> spans() {
    std::vector<nlohmann::json> all_spans;
    for (const auto& body : bodies()) {
      const auto message = nlohmann::json::parse(body);
      for (const auto& span : message.at("resourceSpans").at(0).at("scopeSpans").at(0).at("spans"))
        all_spans.push_back(span);
    }
    return all_spans;
  }

 private:
  void serve() {
    pollfd listener_poll{.fd = listener_.fd.get(), .events = POLLIN, .revents = 0};
    while (!is_stopping_) {
      if (::poll(&listener_poll, 1, 20) != 1) continue;
      const troupe::net::owned_fd peer(::accept(listener_.fd.get(), nullptr, nullptr));
      if (peer.get() >= 0) handle_request(peer.get());
    }
  }
  void handle_request(int peer) {
    std::string request;
    char buffer[4096];
    const auto body_offset = [&request]() -> std::size_t {
      const auto head_end = request.find("\r\n\r\n");
      return head_end == std::string::npos ? head_end : head_end + 4;
    };
    const auto is_complete = [&] {
      const auto body_start = body_offset();
      if (body_start == std::string::npos) return false;
      const auto length_header = request.find("Content-Length: ");
      return length_header < body_start &&
             request.size() >= body_start + std::strtoul(request.c_str() + length_header + 16, nullptr, 10);
    };
    while (!is_complete()) {
      const auto received = ::recv(peer, buffer, sizeof buffer, 0);
      if (received <= 0) return;
      request.append(buffer, static_cast<std::size_t>(received));
    }
    const int status = status_;
    if (status == 200) {
      const std::lock_guard lock(mutex_);
      last_head_ = request.substr(0, body_offset());
      bodies_.push_back(request.starts_with("POST /v1/traces HTTP/1.1\r\n") ? request.substr(body_offset())
                                                                            : "{}");
    }
    const auto response = "HTTP/1.1 " + std::to_string(status) + " So\r\n" +
                          (status == 429 ? "Retry-After: 30\r\n" : "") +
                          "Connection: close\r\nContent-Length: 2\r\n\r\n{}";
    (void)::send(peer, response.data(), response.size(), MSG_NOSIGNAL);
  }

  troupe::net::listening_socket listener_ =
      troupe::net::listen_tcp(troupe::parse_endpoint("127.0.0.1:0").value()).value();
  std::atomic<int> status_{200};
  std::atomic<bool> is_stopping_{false};
  std::mutex mutex_;
  std::vector<std::string> bodies_;
  std::string last_head_;
  std::thread thread_;
};
