// The part of the admin service that changes canary percentages.
#include <string>
#include <utility>

#include <spdlog/fmt/fmt.h>

#include "admin/admin_service.hpp"
#include "api/callback_awaiter.hpp"
#include "base/name_validation.hpp"
#include "wire/text.hpp"

namespace troupe {

task<> admin_service::canary(context& ctx, CanaryParams::Reader params, CanaryResults::Builder) {
  audit(ctx, "canary");
  membership::canary_rule rule{.service = wire::text_of(params.getService()),
                               .version = wire::text_of(params.getVersion()),
                               .is_override = true};
  if (node_.interface_of(rule.service) == nullptr)
    co_return ctx.fail(code::not_found, "node " + node_.shared->name + " does not serve " + rule.service);
  if (node_.find_virtual_actors(rule.service))
    co_return ctx.fail(code::failed_precondition,
                       rule.service +
                           " is a virtual actor service; its calls always go to the actor's owner, so a "
                           "canary percentage does not apply");
  if (rule.version.empty()) {
    node_.gossip().clear_canary_overrides(rule.service);
    co_return record_action(rule.service, "removed the canary overrides of " + rule.service);
  }
  if (!is_valid_name(rule.version, max_version_bytes))
    co_return ctx.fail(code::invalid_argument, "invalid version label '" + rule.version +
                                                   "'; a label must have 1 to 64 characters from " +
                                                   std::string(name_characters));
  const double percent = params.getPercent();
  if (!(percent >= 0 && percent <= 100))
    co_return ctx.fail(code::invalid_argument,
                       "invalid percentage " + std::to_string(percent) + "; it must be from 0 to 100");
  rule.basis_points = membership::to_basis_points(percent);
  auto pending = await_callback<result<void>>(
      [this, &rule](auto on_result) { node_.gossip().set_canary(rule, std::move(on_result)); });
  const auto applied = co_await pending;
  if (!applied) co_return ctx.fail(applied.error());
  record_action(rule.service,
                fmt::format("set the canary {} of {} to {}%", rule.version, rule.service, percent));
}

}  // namespace troupe
