// Runs a child process to completion, such as a build or a step of a chaos plan.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/result.hpp>

namespace troupe::command {

/// Runs `program` and waits for it to exit. If `should_continue` returns false first, terminates the child's
/// process group and returns `cancelled`. Returns `aborted` with the captured output if the program fails, or
/// the error from `local::start_process` if it cannot be started.
result<void> run_subprocess(const std::string& program, const std::vector<std::string>& arguments,
                            const std::function<bool()>& should_continue);

}  // namespace troupe::command
