// CAF's event loop, except for when it sleeps: as soon as nothing is left to run.
//
// CAF's own asks the kernel once more, without waiting, each time that it has run an actor. For a single call
// that is one system call more on either side.
#pragma once

#include <vector>

#include <caf/intrusive_ptr.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/resumable.hpp>

#include "os/process_mark.hpp"

namespace troupe::net {

class loop_backend : public caf::io::network::default_multiplexer {
 public:
  using default_multiplexer::default_multiplexer;

  /// From any thread. What the loop itself puts here has its turn after what has arrived at the sockets.
  /// In a forked child the job is dropped.
  void exec_later(caf::resumable* next) override;
  void run() override;

 private:
  void run_until_closed();

  os::process_mark process_;
  std::vector<caf::intrusive_ptr<caf::resumable>> due_;
  std::vector<caf::intrusive_ptr<caf::resumable>> running_;
};

}  // namespace troupe::net
