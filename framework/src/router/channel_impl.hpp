// Where stubs hand their calls over to the router's actor, from any thread. Outlives the router: then it
// fails what is submitted.
#pragma once

#include <functional>
#include <memory>
#include <thread>
#include <variant>
#include <vector>

#include <troupe/detail/router/channel.hpp>
#include <troupe/detail/router/outgoing_call.hpp>
#include <troupe/detail/runtime/inbox.hpp>
#include <troupe/wire/frame.hpp>

#include "os/process_mark.hpp"

namespace troupe::router {

class channel_impl final : public channel {
 public:
  /// What runs at a time, in a turn of `home` (null: on the event loop's thread).
  struct later {
    time_point due;
    std::shared_ptr<runtime::run_queue> home;
    std::function<void()> what;
    bool runs_user_code = false;  // if so, an exception is logged instead of ending the process
  };
  struct withdrawal {
    call_ptr of;
  };
  using item = std::variant<call_ptr, later, wire::frame, stream_word, withdrawal>;

  void submit(call_ptr call) override;
  void withdraw(call_ptr call) override { inbox_.post(withdrawal{std::move(call)}); }
  void after(duration wait, std::shared_ptr<runtime::run_queue> home, std::function<void()> what) override;
  void tell(stream_word what) override { inbox_.post(std::move(what)); }
  bool on_event_loop() const override { return std::this_thread::get_id() == loop_thread_; }
  bool is_in_this_process() const override { return process_.is_here(); }
  /// A reply to this node's own request.
  void local_answer(wire::frame answer);

  // --- The router's side, on the event loop's thread ---------------------------------------------------

  /// Before the node has calls: which thread that is, and what wakes the router.
  void belongs_to(std::thread::id loop_thread) { loop_thread_ = loop_thread; }
  void open(std::function<void()> wake) { inbox_.open(std::move(wake)); }
  /// Before the node has calls: what sees each of them before it is made; an error refuses it.
  void ask_first(std::function<result<void>(outgoing_call&)> before) { before_ = std::move(before); }
  /// Runs that function, and fails the call if it returns an error. From any thread.
  void intercept(outgoing_call& call) const;
  void take(std::vector<item>& out) { inbox_.take(out); }
  /// What was in comes out; what is submitted from now on fails at once.
  std::vector<item> close() { return inbox_.close(); }

 private:
  runtime::inbox<item> inbox_;
  std::thread::id loop_thread_;
  std::function<result<void>(outgoing_call&)> before_;
  os::process_mark process_;
};

/// How a call fails that this node's end leaves open.
call_error stopped_failure(const outgoing_call& call);

}  // namespace troupe::router
