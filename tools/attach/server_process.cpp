#include "server_process.hpp"

#include <csignal>
#include <utility>

#include "actors/blocking.hpp"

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

server_process::~server_process() {
  for (const int signal : {SIGTERM, SIGKILL})
    if (local::send_signal(process_, signal))
      (void)runtime::poll_until([this] { return !exit_reason().empty(); }, 5s);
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
