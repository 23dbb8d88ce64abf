#include "server_process.hpp"

#include <csignal>
#include <utility>

#include "runtime/blocking.hpp"

namespace troupe::attach {

server_process::server_process(std::vector<std::string> command, const std::string& port,
                               const std::string& outbound) {
  for (auto& argument : command)
    argument =
        local::replace_all(local::replace_all(std::move(argument), "{port}", port), "{outbound}", outbound);
  command.insert(command.begin(), "--");
  // env searches the PATH for the program.
  local::process_spec spec{
      .program = "/usr/bin/env",
      .arguments = std::move(command),
      .environment = local::without_credentials({"PORT=" + port, "TROUPE_OUTBOUND=" + outbound}),
      .lifetime = local::lifetime::bound};
  process_ = local::start_process(spec).value();
}

void server_process::stop(duration timeout) {
  if (!exit_reason().empty() || !local::send_signal(process_, SIGTERM)) return;
  if (!runtime::poll_until([this] { return !exit_reason().empty(); }, timeout))
    (void)local::send_signal(process_, SIGKILL);
  const std::lock_guard lock(mutex_);
  exit_reason_ = "exited with code 0";
}

std::string server_process::exit_reason() {
  const std::lock_guard lock(mutex_);
  if (!exit_reason_.empty()) return exit_reason_;
  const auto view = local::inspect_process(process_);
  if (view.state == local::process_state::exited)
    exit_reason_ = view.exit_reason.starts_with("exited") ? view.exit_reason : "was " + view.exit_reason;
  return exit_reason_;
}

}  // namespace troupe::attach
