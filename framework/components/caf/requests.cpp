// Requests from a handler to a CAF actor, and the link between the two.
#include <stdexcept>
#include <string>
#include <utility>

#include <caf/sec.hpp>
#include <caf/system_messages.hpp>

#include <troupe/application_error.hpp>
#include <troupe/caf.hpp>

#include "caf/status.hpp"
#include "runtime/caf/actor_system.hpp"
#include "runtime/run_queue.hpp"

namespace troupe {

namespace {

constexpr duration timeout_without_deadline = 30s;

}  // namespace

namespace detail {

requester_base::requester_base(caf::actor_config& config, const caf::actor& monitored,
                               std::function<void(call_error)> on_failure)
    : event_based_actor(config), on_failure_(std::move(on_failure)) {
  if (!monitored) return;
  monitored_ = monitored.address();
  // An actor that exits normally may have delegated the request, so only a failure ends the wait.
  caf_adapter::set_down_handler(*this, [this](const caf::down_msg& down) {
    if (down.reason) finish_with(caf::make_error(caf::sec::request_receiver_down));
  });
  caf_adapter::monitor(*this, monitored);
}

void requester_base::finish() {
  on_failure_ = nullptr;
  quit();
}

void requester_base::finish_with(const caf::error& failure) {
  on_failure_(to_call_error(failure));
  finish();
}

// CAF also calls this function if the actor becomes unreachable, which means that no response can arrive.
void requester_base::on_exit() {
  if (monitored_) caf_adapter::demonitor(*this, monitored_);
  if (on_failure_) on_failure_(lost_promise_error());
}

requester_guard::requester_guard(const caf::actor& helper) : helper_(helper.address()) {
  runtime::actor_system::detach_current_thread();  // the helper's actor system may not be the node's
}

requester_guard::~requester_guard() { caf::anon_send_exit(helper_, caf::exit_reason::user_shutdown); }

duration caf_request_timeout(const context& ctx) {
  return ctx.deadline() == never ? timeout_without_deadline : ctx.remaining();
}

duration published_request_timeout(const context& ctx) {
  return caf_request_timeout(ctx) + timeout_without_deadline;
}

call_error caf_timeout_error(duration limit) {
  return make_call_error(code::deadline_exceeded,
                         "the CAF actor did not respond within " + format_duration(limit));
}

}  // namespace detail

void actor_link::restart_on_exit() {
  const auto& queue = runtime::run_queue::require_current("an actor_link");
  const auto& actor = *actor_;
  if (!actor) throw std::logic_error("the CAF actor handle passed to actor_link is null");
  actor->attach_functor([queue, link = std::weak_ptr(actor_)](const caf::error& reason) {
    queue->post([link, description = reason ? caf_adapter::describe(reason) : "normal"] {
      if (!link.expired()) throw restart_service("its CAF actor exited with the reason " + description);
    });
  });
}

actor_link::~actor_link() { caf::anon_send_exit(*actor_, caf::exit_reason::user_shutdown); }

}  // namespace troupe
