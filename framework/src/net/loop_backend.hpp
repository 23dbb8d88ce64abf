// A variant of CAF's multiplexer that blocks as soon as it has no runnable jobs.
//
// CAF's default multiplexer makes an extra non-blocking poll after each actor that it runs. For a single
// call, that costs one more system call on both the client and the server.
#pragma once

#include <vector>

#include <caf/intrusive_ptr.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/resumable.hpp>

#include "os/fork_detector.hpp"

namespace troupe::net {

class loop_backend : public caf::io::network::default_multiplexer {
 public:
  using default_multiplexer::default_multiplexer;

  /// Schedules a job. Thread-safe. A job scheduled from the loop's own thread runs after the current batch of
  /// socket events. In a forked child process, the job is dropped.
  void exec_later(caf::resumable* job) override;
  void run() override;

 private:
  void run_until_closed();

  os::process_mark process_;
  std::vector<caf::intrusive_ptr<caf::resumable>> ready_;
  std::vector<caf::intrusive_ptr<caf::resumable>> running_;
};

}  // namespace troupe::net
