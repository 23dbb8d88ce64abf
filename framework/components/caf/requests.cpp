#include <stdexcept>
#include <string>
#include <utility>

#include <caf/sec.hpp>
#include <caf/system_messages.hpp>

#include <troupe/application_error.hpp>
#include <troupe/caf.hpp>

#include "router/outgoing_call.hpp"
#include "runtime/caf/actor_system.hpp"

namespace troupe {

namespace {

constexpr duration timeout_without_deadline = 30s;

error to_troupe_error(const caf::error& failure, const caf::actor_system& system) {
  const auto description = caf_adapter::describe(system, failure);
  if (failure == caf::sec::request_receiver_down)
    return {code::unavailable, "the CAF actor exited before it responded"};
  if (caf_adapter::is_broken_promise(failure))
    return {code::unavailable, "the CAF actor discarded its response promise undelivered"};
  if (failure == caf::sec::unexpected_message)
    return {code::unimplemented,
            "the CAF actor has no handler for the message; check the argument types passed to request()"};
  if (failure == caf::sec::unexpected_response)
    return {code::internal,
            "the CAF actor's response does not have the types passed to request<>(): " + description};
  if (failure == caf::sec::runtime_error) return {code::internal, "the CAF actor failed: " + description};
  return {code::unknown, "the CAF actor responded with an error: " + description};
}

}  // namespace

namespace detail {

requester_base::requester_base(caf::actor_config& config, const caf::actor& receiver,
                               std::function<void(troupe::error)> on_failure)
    : event_based_actor(config), receiver_(receiver.address()), on_failure_(std::move(on_failure)) {
  // An actor that exits normally may have delegated the request, so only a failure ends the wait.
  caf_adapter::set_down_handler(*this, [this](const caf::down_msg& down) {
    if (down.reason) finish_with(caf::make_error(caf::sec::request_receiver_down));
  });
  caf_adapter::monitor(*this, receiver);
}

void requester_base::finish() {
  on_failure_ = nullptr;
  quit();
}

void requester_base::finish_with(const caf::error& failure) {
  on_failure_(to_troupe_error(failure, system()));
  finish();
}

// CAF also calls this function if the actor becomes unreachable, which means that no response can arrive.
void requester_base::on_exit() {
  caf_adapter::demonitor(*this, receiver_);
  if (on_failure_)
    on_failure_({code::unavailable, "the CAF actor exited, or discarded its response promise undelivered"});
}

requester_guard::requester_guard(const caf::actor& helper) : helper_(helper.address()) {
  runtime::actor_system::detach_current_thread();  // the helper's actor system may not be the node's
}

requester_guard::~requester_guard() { caf::anon_send_exit(helper_, caf::exit_reason::user_shutdown); }

duration caf_request_timeout(const context& ctx) {
  return ctx.deadline() == never ? timeout_without_deadline : ctx.remaining();
}

error caf_timeout_error(duration limit) {
  return {code::deadline_exceeded, "the CAF actor did not respond within " + format_duration(limit)};
}

void run_outside_service(function_ref<void()> action) {
  const runtime::run_queue::scope outside_service(nullptr);
  action();
}

call_ptr make_stopped_call() {
  call_error failure;
  failure.code = code::unavailable;
  failure.message = "this node has stopped";
  failure.may_have_executed = false;
  auto stopped = router::outgoing_call::make();
  stopped->fail(std::move(failure));
  return stopped;
}

}  // namespace detail

void actor_link::restart_on_exit() {
  const auto& queue = runtime::run_queue::require_current("an actor_link");
  const auto& actor = *actor_;
  if (!actor) throw std::logic_error("the CAF actor handle passed to actor_link is null");
  actor->attach_functor(
      [queue, link = std::weak_ptr(actor_), system = &actor->home_system()](const caf::error& reason) {
        queue->post([link, description = reason ? caf_adapter::describe(*system, reason) : "normal"] {
          if (!link.expired()) throw restart_service("its CAF actor exited with the reason " + description);
        });
      });
}

actor_link::~actor_link() { caf::anon_send_exit(*actor_, caf::exit_reason::user_shutdown); }

}  // namespace troupe
