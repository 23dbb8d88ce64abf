// The gRPC server as a child process, for `troupe attach -- COMMAND`.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include <troupe/time.hpp>

#include "local_cluster/process.hpp"

namespace troupe::attach {

/// Thread-safe. The server is killed if the thread that has started it exits.
class server_process {
 public:
  /// Runs `command`, with `port` and `outbound` in its placeholders and in its environment. Throws
  /// `bad_result_access` if no process can be created.
  server_process(std::vector<std::string> command, const std::string& port, const std::string& outbound);

  /// Sends SIGTERM, and SIGKILL after `timeout`. Either counts as a successful exit. Blocks.
  void stop(duration timeout);
  /// Returns a phrase such as "exited with code 1", or an empty string while the server runs.
  std::string exit_reason();

 private:
  local::process_id process_;
  std::mutex mutex_;
  std::string exit_reason_;
};

}  // namespace troupe::attach
