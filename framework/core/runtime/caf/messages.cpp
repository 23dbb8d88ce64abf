#include "runtime/caf/messages.hpp"

#include <algorithm>

namespace troupe::runtime {

namespace {

[[maybe_unused]] const bool has_runtime_types = caf_adapter::register_types<caf::id_block::troupe_runtime>();

/// A temporary actor that makes requests for code that is not a CAF actor. It exits after the last response.
class requesting_actor final : public executor_bound_actor {
 public:
  /// Sends the requests from the caller's thread, so that they are in order with its other messages.
  requesting_actor(caf::actor_config& config, const executor_bound_actor* neighbor,
                   const std::vector<caf::actor>& receivers, std::vector<caf::message> requests,
                   std::function<void(std::vector<std::any>)> on_responses)
      : executor_bound_actor(config, neighbor->executor, neighbor->lifetime, "request callback"),
        responses_(receivers.size()),
        on_responses_(std::move(on_responses)) {
    for (std::size_t i = 0; i < receivers.size(); ++i)
      caf_adapter::request(*this, receivers[i], std::move(requests[i]))
          .then([this, i](response_message& response) { record(i, response); },
                [this](const caf::error&) { quit(); });
  }

 private:
  void record(std::size_t index, response_message& response) {
    acquire_messages();
    responses_[index] = std::move(response.value);
    if (std::ranges::all_of(responses_, &std::any::has_value)) on_responses_(std::move(responses_));
  }
  void on_exit() override { on_responses_ = nullptr; }

  std::vector<std::any> responses_;
  std::function<void(std::vector<std::any>)> on_responses_;
};

}  // namespace

void send_requests(const std::vector<actor_address>& receivers, std::vector<caf::message> requests,
                   std::function<void(std::vector<std::any>)> on_responses) {
  std::vector<caf::actor> handles;
  for (const auto& receiver : receivers)
    if (!handles.emplace_back(handle_of(receiver))) return;
  const auto* const first = caf::actor_cast<executor_bound_actor*>(handles.front());
  actor_system::run_detached([&] {
    first->home_system().spawn<requesting_actor, caf::hidden>(first, handles, std::move(requests),
                                                              std::move(on_responses));
  });
}

void set_down_handler(caf::event_based_actor& self,
                      std::function<void(const caf::actor_addr&, const std::string&)> on_down) {
  caf_adapter::set_down_handler(
      self, [&actor = static_cast<executor_actor&>(self), on_down = std::move(on_down)](caf::down_msg& down) {
        actor.acquire_messages();
        on_down(down.source, failure_of(down.reason));
        actor.finish_message();
      });
}

std::string failure_of(const caf::error& reason) {
  return reason && reason.context().match_elements<std::string>() ? reason.context().get_as<std::string>(0)
                                                                  : std::string();
}

}  // namespace troupe::runtime
