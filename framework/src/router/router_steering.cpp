// The router, as people see and steer it: explanations, recent calls, policies.
#include <algorithm>
#include <utility>

#include <troupe/balancing/policy.hpp>

#include "router/router_actor.hpp"
#include "runtime/clock.hpp"
#include "runtime/rate_limited_logger.hpp"

namespace troupe::router {

namespace {

error nobody_knows(const std::string& service) {
  return {code::not_found, "nobody is known to serve '" + service + "', and nobody here called it"};
}

/// One of a user's own: where it throws, a replica is chosen by chance, and the node's router goes on.
class guarded_policy final : public balancing::policy {
 public:
  guarded_policy(std::unique_ptr<balancing::policy> own, const runtime::node_context& shared)
      : own_(std::move(own)), error_log_(shared.log, "the policy " + std::string(own_->name())) {}

  std::string_view name() const override { return own_->name(); }
  balancing::pick_result pick(const balancing::candidates& among, const balancing::pick_args& what,
                              random_source& random) override {
    try {
      return own_->pick(among, what, random);
    } catch (const std::exception& problem) {
      error_log_(std::string("threw an exception: ") + problem.what());
    } catch (...) {
      error_log_("threw something that is no exception");
    }
    return instead_->pick(among, what, random);
  }

 private:
  std::unique_ptr<balancing::policy> own_;
  std::unique_ptr<balancing::policy> instead_ = balancing::make_policy(balancing::policy_kind::random);
  runtime::rate_limited_logger error_log_;
};

}  // namespace

void router_actor::inspect(std::function<void(report)> take) {
  post([this, take = std::move(take)] {
    const auto& counted = core_.counted();
    report now;
    now.counted = {{"calls", counted.calls},         {"attempts", counted.attempts},
                   {"failovers", counted.failovers}, {"stall_hedges", counted.stall_hedges},
                   {"hedges", counted.hedges},       {"calls_throttled", counted.throttled},
                   {"calls_failed", counted.failed}, {"retry_budget_exhausted", counted.budget_exhausted},
                   {"redirects", counted.redirects}, {"misrouted_responses", counted.misrouted_responses},
                   {"probes", counted.probes},       {"probe_responses", counted.probe_responses}};
    connections_.collect_stats(now.links, now.counted);
    take(std::move(now));
  });
}

void router_actor::explain(std::string service, std::optional<method_id> method,
                           std::optional<std::uint64_t> key, std::string declared,
                           std::function<void(result<service_view>)> take) {
  post([this, service = std::move(service), method, key, declared = std::move(declared),
        take = std::move(take)] {
    // Not interned here: names that anybody makes up would stay for good.
    if (!core_.knows(service)) return take(nobody_knows(service));
    const auto ref = core_.intern(service);
    service_view seen;
    seen.times = core_.times_of(ref);
    seen.method = method ? *method : seen.times.empty() ? method_id() : seen.times.front().method;
    seen.replicas = core_.explain(ref, runtime::now(), seen.method, key, declared);
    take(std::move(seen));
  });
}

void router_actor::find_call(std::string name, std::function<void(result<router::recent_call>)> take) {
  post([this, name = std::move(name), take = std::move(take)] {
    const auto wanted = parse_call_name(name);
    if (!wanted)
      return take(error{code::invalid_argument, "'" + name + "' is no call's name, as errors show them"});
    if (wanted->caller != caller_tag(shared_.self))
      return take(error{code::not_found, "call " + name + " was not made by node " + shared_.name});
    if (const auto* kept = core_.recent().find(wanted->call)) return take(*kept);
    take(error{code::not_found,
               "node " + shared_.name + " made call " + name +
                   ", or will, but has nothing on it: it is under way, it was neither slow nor repeated nor "
                   "failed, or too many others were since"});
  });
}

void router_actor::recall(choice_of_calls choose,
                          std::function<void(std::vector<router::recent_call>)> take) {
  post([this, choose = std::move(choose), take = std::move(take)] {
    std::vector<router::recent_call> kept;
    for (const auto* each : choose(core_.recent())) kept.push_back(*each);
    take(std::move(kept));
  });
}

void router_actor::open_tap(router::tap wanted) {
  post([this, wanted = std::move(wanted)] { core_.open(wanted, runtime::now()); });
}

void router_actor::account(std::function<void(std::vector<router::service_account>)> take) {
  post([this, take = std::move(take)] { take(core_.accounts(runtime::now())); });
}

void router_actor::set_options(std::string service, router::service_options how, unknown names,
                               std::function<void(result<void>)> applied) {
  post([this, service = std::move(service), how = std::move(how), names, applied = std::move(applied)] {
    if (names == unknown::refused && !core_.knows(service)) return applied(nobody_knows(service));
    (void)core_.intern(service);
    applied(core_.set_options(service, how));
  });
}

void router_actor::restore(std::string service, std::function<void(result<void>)> applied) {
  post([this, service = std::move(service), applied = std::move(applied)] {
    applied(core_.restore(service));
  });
}

void router_actor::use_policy(std::string service, std::unique_ptr<balancing::policy> own,
                              std::function<void(result<void>)> applied) {
  const auto carried = std::make_shared<std::unique_ptr<balancing::policy>>(
      std::make_unique<guarded_policy>(std::move(own), shared_));
  post([this, service = std::move(service), carried, applied = std::move(applied)] {
    (void)core_.intern(service);
    applied(core_.set_policy(service, std::move(*carried)));
  });
}

}  // namespace troupe::router
