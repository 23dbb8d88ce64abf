#include "trickle.hpp"

#include <set>

#include <troupe/reflection/json.hpp>

#include "parameters.hpp"

namespace troupe::command {

void trickle::add(const std::string& method, const std::string& params) {
  const auto named = to_.target_of(method);
  prepared one{&find_method(interfaces_.emplace_back(to_.describe(named.service)), named.method)};
  if (one.method->item || one.method->sent)
    throw stopped(misused, method + " has a stream: take a method that answers once");
  take(fill_params(*one.method, params_text(params), one.root(), content_of), misused);
  calls_.push_back(std::move(one));
}

void trickle::add_harmless() {
  std::set<std::string> services;
  for (const auto& member : to_.answering())
    for (const auto& offered : member.document.services)
      if (offered.name != admin_name) services.insert(offered.name);
  for (const auto& service : services)
    for (const auto& method : interfaces_.emplace_back(to_.describe(service)).methods()) {
      if (method.facts.traits.safety != rpc::safety::read_only || method.item || method.sent ||
          method.facts.policy == rpc::owner_policy)
        continue;
      if (prepared one{&method}; make(one).within(ask_within).wait()) calls_.push_back(std::move(one));
    }
}

std::unique_ptr<load::steady_load> trickle::start(double per_second) const {
  if (calls_.empty()) return nullptr;
  return std::make_unique<load::steady_load>(
      per_second, [this](std::uint64_t number, load::steady_load::done ended) {
        make(calls_[number % calls_.size()]).then(load::tell(std::move(ended)));
      });
}

troupe::call<capnp::AnyPointer> trickle::make(const prepared& one) const {
  return to_.observer().reflective().start(*one.method, one.root().asReader());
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
