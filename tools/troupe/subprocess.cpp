#include "subprocess.hpp"

#include <csignal>
#include <thread>

#include <kj/io.h>
#include <sys/mman.h>

#include "eventually.hpp"
#include "local_cluster/process.hpp"
#include "parameters.hpp"

namespace troupe::command {

result<void> run_subprocess(const std::string& program, const std::vector<std::string>& arguments,
                            const std::function<bool()>& should_continue) {
  const kj::AutoCloseFd output(::memfd_create("output", MFD_CLOEXEC));
  const auto log = "/proc/self/fd/" + std::to_string(output.get());
  const auto child = local::start_process(
      {.program = program, .arguments = arguments, .log = log, .lifetime = local::lifetime::bound});
  if (!child) return child.error();

  local::process_view status;
  const auto has_exited = [&] {
    status = local::inspect_process(*child);
    return status.state == local::process_state::exited;
  };
  for (; !has_exited(); std::this_thread::sleep_for(10ms)) {
    if (should_continue()) continue;
    // Send SIGTERM first, so that a build tool can delete partially written files.
    ::killpg(child->pid, SIGTERM);
    if (!eventually(2s, has_exited)) ::killpg(child->pid, SIGKILL);
    return error{code::cancelled, "terminated before it finished"};
  }
  if (status.exit_reason == "exited with code 0") return {};
  const auto captured = read_file_contents(log);
  return error{code::aborted, (captured ? *captured : "") + status.exit_reason};
}

}  // namespace troupe::command
