// The options of `troupe attach` beyond those of every node. main.cpp describes each of them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/time.hpp>

#include "import_proto/import_options.hpp"

namespace troupe::attach {

inline constexpr std::string_view unix_prefix = "unix:";

struct options {
  /// Returns an empty string for a Unix socket.
  std::string port() const {
    return address.starts_with(unix_prefix) ? "" : address.substr(address.rfind(':') + 1);
  }

  std::vector<std::string> command;  // starts the server, unless it is empty
  std::string address;               // "HOST:PORT" or "unix:PATH"
  bool server_tls = false;
  std::string server_ca, server_name, client_certificate, client_key;

  std::vector<std::string> protos, import_paths, schemas;
  std::string descriptor_set;
  std::vector<std::string> services;
  idl::import_options annotations;

  std::uint32_t concurrency = 0;
  duration unresponsive_after = 2s;
  std::vector<std::string> watches = {"*Watch*", "*Subscribe*"};
  bool ignore_health = false;
  std::string outbound;
};

}  // namespace troupe::attach
