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
                            const std::function<bool()>& goes_on) {
  const kj::AutoCloseFd output(::memfd_create("output", MFD_CLOEXEC));
  const auto log = "/proc/self/fd/" + std::to_string(output.get());
  const auto started = local::start_process(
      {.program = program, .arguments = arguments, .log = log, .lifetime = local::lifetime::bound});
  if (!started) return started.error();

  local::process_view seen;
  const auto has_ended = [&] {
    seen = local::look_at(*started);
    return seen.state == local::process_state::exited;
  };
  for (; !has_ended(); std::this_thread::sleep_for(10ms)) {
    if (goes_on()) continue;
    // Gently first: a build removes what it has half written.
    ::killpg(started->pid, SIGTERM);
    if (!eventually(2s, has_ended)) ::killpg(started->pid, SIGKILL);
    return error{code::cancelled, "it was ended before it was done"};
  }
  if (seen.ending == "exited with code 0") return {};
  const auto written = content_of(log);
  return error{code::aborted, (written ? *written : "") + seen.ending};
}

}  // namespace troupe::command
