#include "node/admin/audit.hpp"

#include <utility>

#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

std::shared_ptr<spdlog::logger> make_audit_log(spdlog::logger& node_log) {
  auto log = node_log.clone(node_log.name());
  if (log->level() != spdlog::level::off) log->set_level(spdlog::level::info);
  return log;
}

void write_audit_line(spdlog::logger& node_log, context& ctx, std::string_view service,
                      std::string_view method, const std::string& target) {
  const auto& address = detail::context_access::request(ctx).head.caller->address;
  const auto* const peer_identity = ctx.peer_identity();
  make_audit_log(node_log)->info("audit: {} called {}.{}{}{} from {}",
                                 peer_identity != nullptr ? to_string(*peer_identity) : ctx.caller(), service,
                                 method, target.empty() ? "" : " for " + target,
                                 ctx.forwarded_by().empty() ? "" : " through gateway " + ctx.forwarded_by(),
                                 address != endpoint{} ? to_string(address) : "this node");
}

void operator_actions::record(std::string service, std::string description) {
  constexpr std::size_t max_actions = 16;
  const std::lock_guard lock(mutex_);
  const auto number = actions_.empty() ? 1 : actions_.back().number + 1;
  actions_.push_back({number, runtime::now(), std::move(service), std::move(description)});
  if (actions_.size() > max_actions) actions_.erase(actions_.begin());
}

std::vector<operator_action> operator_actions::list() const {
  const std::lock_guard lock(mutex_);
  return actions_;
}

}  // namespace troupe
