// A collector of traces: takes what comes by OTLP/HTTP, and keeps it.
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

#include <troupe/base/endpoint.hpp>

#include "net/socket.hpp"

class collector {
 public:
  collector() : thread_([this] { serve(); }) {}
  ~collector() {
    over_ = true;
    thread_.join();
  }

  std::string url() const { return "http://" + to_string(port_.bound); }
  /// What it answers from now on: 200 to take them.
  void answer(int status) { status_ = status; }

  std::vector<std::string> bodies() {
    const std::lock_guard lock(mutex_);
    return bodies_;
  }
  /// All spans that came, from all requests.
  std::vector<nlohmann::json> spans() {
    std::vector<nlohmann::json> all;
    for (const auto& each : bodies()) {
      const auto message = nlohmann::json::parse(each);
      for (const auto& one : message.at("resourceSpans").at(0).at("scopeSpans").at(0).at("spans"))
        all.push_back(one);
    }
    return all;
  }

 private:
  void serve() {
    pollfd next{.fd = port_.fd.get(), .events = POLLIN, .revents = 0};
    while (!over_) {
      if (::poll(&next, 1, 20) != 1) continue;
      const troupe::net::owned_fd peer(::accept(port_.fd.get(), nullptr, nullptr));
      if (peer.get() >= 0) take_from(peer.get());
    }
  }
  void take_from(int peer) {
    std::string all;
    char some[4096];
    const auto body_of = [&all]() -> std::size_t {
      const auto head = all.find("\r\n\r\n");
      return head == std::string::npos ? head : head + 4;
    };
    const auto is_whole = [&] {
      const auto body = body_of();
      if (body == std::string::npos) return false;
      const auto length = all.find("Content-Length: ");
      return length < body && all.size() >= body + std::strtoul(all.c_str() + length + 16, nullptr, 10);
    };
    while (!is_whole()) {
      const auto got = ::recv(peer, some, sizeof some, 0);
      if (got <= 0) return;
      all.append(some, static_cast<std::size_t>(got));
    }
    const int status = status_;
    if (status == 200) {
      const std::lock_guard lock(mutex_);
      bodies_.push_back(all.starts_with("POST /v1/traces HTTP/1.1\r\n") ? all.substr(body_of()) : "{}");
    }
    const auto told =
        "HTTP/1.1 " + std::to_string(status) + " So\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}";
    (void)::send(peer, told.data(), told.size(), MSG_NOSIGNAL);
  }

  troupe::net::listening_socket port_ =
      troupe::net::listen_by_tcp(troupe::parse_endpoint("127.0.0.1:0").value()).value();
  std::atomic<int> status_{200};
  std::atomic<bool> over_{false};
  std::mutex mutex_;
  std::vector<std::string> bodies_;
  std::thread thread_;
};
