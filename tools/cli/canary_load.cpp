#include "canary_load.hpp"

#include <set>

#include <troupe/reflection/json.hpp>

#include "parameters.hpp"

namespace troupe::command {

void canary_load::add(const std::string& method, const std::string& params) {
  const auto named = to_.target_of(method);
  const auto& found = find_method(interfaces_.emplace_back(to_.describe(named.service)), named.method);
  if (found.result_item_type || found.param_item_type)
    throw stopped(usage_error, method + " has a stream: take a method that answers once");
  calls_.push_back(prepare(found, params_text(params)));
}

void canary_load::add_harmless() {
  std::set<std::string> services;
  for (const auto& member : to_.answering())
    for (const auto& offered : member.registration.services)
      if (offered.name != admin_name) services.insert(offered.name);
  for (const auto& service : services)
    for (const auto& method : interfaces_.emplace_back(to_.describe(service)).methods()) {
      if (method.info.traits.idempotency != rpc::idempotency::read_only || method.result_item_type ||
          method.param_item_type || method.info.policy == rpc::owner_policy)
        continue;
      if (auto one = prepare(method, "{}"); take(make(one, 0)).timeout(ask_within).wait())
        calls_.push_back(std::move(one));
    }
}

std::unique_ptr<load::steady_load> canary_load::start(double per_second) {
  if (calls_.empty()) return nullptr;
  return std::make_unique<load::steady_load>(per_second,
                                             [this](std::uint64_t number, load::steady_load::done ended) {
                                               auto made = make(calls_[number % calls_.size()], number);
                                               if (!made)
                                                 return ended(made.error().code, made.error().message);
                                               std::move(*made).then(load::tell(std::move(ended)));
                                             });
}

canary_load::prepared canary_load::prepare(const reflection::method_view& method, const std::string& params) {
  return {&method, take(traffic::params_template::parse(method, params, content_of), usage_error)};
}

result<troupe::call<capnp::AnyPointer>> canary_load::make(prepared& one, std::uint64_t number) {
  const std::lock_guard lock(drawing_);
  random_source random(number);
  auto drawn = one.params.draw(random);
  if (!drawn) return drawn.error();
  return to_.observer().dynamic_client().start(*one.method, *drawn);
}

load::summary sum_up(load::steady_load& calls) {
  calls.stop_sending();
  (void)calls.drained(1min);
  auto all = calls.records().over({}, never);
  all.failed += calls.sent() - all.calls;
  all.calls = calls.sent();
  return all;
}

}  // namespace troupe::command
