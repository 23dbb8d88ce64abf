#include "canary_load.hpp"

#include <set>

#include <troupe/reflection/json.hpp>

#include "parameters.hpp"

namespace troupe::command {

void canary_load::add_method(const std::string& method, const std::string& params) {
  const auto target = cluster_.resolve_target(method);
  const auto& unary_method = find_method(cluster_.describe(target.service), target.method);
  if (unary_method.result_item_type || unary_method.param_item_type)
    throw command_error(exit_usage, method + " is a streaming method; choose a unary method");
  calls_.push_back(prepare_call(unary_method, read_params_argument(params)));
}

void canary_load::add_read_only_methods() {
  std::set<std::string> services;
  for (const auto& member : cluster_.live_members())
    for (const auto& service : member.registration.services)
      if (!is_admin_service(service.name)) services.insert(service.name);
  for (const auto& service : services)
    for (const auto& method : cluster_.describe(service).methods()) {
      if (method.info.traits.idempotency != rpc::idempotency::read_only || method.result_item_type ||
          method.param_item_type || method.info.policy == rpc::owner_policy)
        continue;
      if (auto prepared = prepare_call(method, "{}");
          value_or_throw(make_call(prepared, 0)).timeout(admin_call_timeout).result().wait())
        calls_.push_back(std::move(prepared));
    }
}

std::unique_ptr<load::generator> canary_load::start(double per_second) {
  if (calls_.empty()) return nullptr;
  return std::make_unique<load::generator>(load::steady_rate(per_second), [this](auto number, auto on_done) {
    auto pending = make_call(calls_[number % calls_.size()], number);
    if (!pending) return on_done(pending.error().code, pending.error().message);
    std::move(*pending).then(on_done);
  });
}

canary_load::prepared_call canary_load::prepare_call(const reflection::method_view& method,
                                                     const std::string& params) {
  return {&method,
          value_or_throw(traffic::params_template::parse(method, params, read_file_contents), exit_usage)};
}

result<troupe::call<capnp::AnyPointer>> canary_load::make_call(prepared_call& prepared,
                                                               std::uint64_t number) {
  const std::lock_guard lock(params_mutex_);
  random_source random(number);
  auto params = prepared.params.draw(random);
  if (!params) return params.error();
  auto pending = reflection::dynamic_client(cluster_.observer()).start(*prepared.method, *params);
  caller_.apply_to(pending);
  return pending;
}

}  // namespace troupe::command
