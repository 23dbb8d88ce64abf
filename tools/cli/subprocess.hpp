// Another program, run to its end: a build, a step of a plan.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe::command {

/// Waits for it while `goes_on`; after that it is ended, with what it has started in its process group.
/// Errors: aborted, with all that it wrote, where it fails; cancelled; what local::start_process says.
result<void> run_subprocess(const std::string& program, const std::vector<std::string>& arguments,
                            const std::function<bool()>& goes_on);

}  // namespace troupe::command
