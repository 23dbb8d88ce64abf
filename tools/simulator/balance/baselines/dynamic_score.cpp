#include "dynamic_score.hpp"

#include <algorithm>
#include <utility>

#include <troupe/balancing/policy.hpp>
#include <troupe/base/hash.hpp>

#include "balancing/replica_set.hpp"

namespace troupe::simulator {

namespace {

const option_names& names() {
  static const auto all = [] {
    option_names into;
    into.add(balancing::options::list(),
             [](void* o) -> void* { return &static_cast<router::options*>(o)->balancing; });
    into.add(balancing::weights::list(),
             [](void* o) -> void* { return &static_cast<router::options*>(o)->balancing.weight; });
    into.add(balancing::outlier_detection_options::list(),
             [](void* o) -> void* { return &static_cast<router::options*>(o)->balancing.outlier_detection; });
    into.add(retry::options::list(),
             [](void* o) -> void* { return &static_cast<router::options*>(o)->retry; });
    into.add(router::options::list(), [](void* o) { return o; });
    return into;
  }();
  return all;
}

balancing::distance distance_of(proximity far) {
  switch (far) {
    case proximity::same_host:
      return balancing::distance::this_node;
    case proximity::same_zone:
      return balancing::distance::same_zone;
    case proximity::same_region:
      return balancing::distance::same_region;
    case proximity::remote:
      return balancing::distance::remote;
  }
  return balancing::distance::remote;
}

balancing::outcome outcome_of(ending how) {
  switch (how) {
    case ending::success:
      return balancing::outcome::success;
    case ending::bounced:
      return balancing::outcome::bounced;
    case ending::refused:
      return balancing::outcome::overloaded;
    case ending::failure:
    case ending::timed_out:
      return balancing::outcome::failure;
  }
  return balancing::outcome::failure;
}

class troupe_replicas final : public policy {
 public:
  troupe_replicas(const policy_context& of, std::uint64_t seed, balancing::policy_kind by)
      : of_(of),
        settings_(options_with(of.settings).value().balancing),
        set_(settings_, mix(seed), time_point{}),
        policy_(balancing::make_policy(by)),
        random_(seed),
        replicas_(of.servers, nobody),
        missed_(of.servers) {}

  std::optional<server_index> choose(const pick_request& what, time_point now) override {
    balancing::pick_args wanted;
    wanted.group = balancing::replica_set::group_of(what.method);
    wanted.key = what.key;
    if (what.candidates.size() < present_) {
      among_.clear();
      for (const server_index each : what.candidates)
        if (replicas_[each] != nobody) among_.push_back(replicas_[each]);
      std::sort(among_.begin(), among_.end());
      wanted.subset = among_;
    }
    const auto picked = set_.pick(*policy_, wanted, random_, now);
    bounce_at_ = 0;
    if (!picked) return what.candidates[random_.below(static_cast<std::uint32_t>(what.candidates.size()))];
    bounce_at_ = picked->redirect_threshold;
    set_.began(*picked, now);
    under_way_[picked->replica].push_back({now, *picked});
    return servers_[picked->replica];
  }

  void ended(const verdict& what, time_point now) override {
    const balancing::replica_index at = replicas_[what.from];
    if (at == nobody) return;  // it has left
    auto& all = under_way_[at];
    const auto found = std::find_if(all.begin(), all.end(), [&](const sent& s) {
      return s.at == what.sent && s.what.group == balancing::replica_set::group_of(what.method);
    });
    if (found == all.end()) return;
    balancing::attempt_result how;
    how.group = found->what.group;
    how.started = found->at;
    how.depth = found->what.depth;
    how.outcome = outcome_of(what.how);
    how.load = what.load;
    const std::uint32_t life = found->what.generation;
    *found = all.back();
    all.pop_back();
    set_.ended(at, life, how, now);
  }

  void probe(time_point now, std::vector<server_index>& out) override {
    while (const auto whom = set_.probe_due(random_, now)) out.push_back(servers_[*whom]);
  }
  void probed(server_index from, const rpc::load_report& load, duration, time_point now) override {
    if (const auto at = replicas_[from]; at != nobody) set_.probed(at, set_.life_of(at), load, now);
  }

  std::uint32_t bounce_at() const override { return bounce_at_; }

  bool wants_keep_alive() const override { return true; }
  void keep_alive(server_index server, bool answered) override {
    missed_[server] = answered ? 0 : missed_[server] + 1;
    if (replicas_[server] != nobody)
      set_.set(replicas_[server], balancing::health_flag::unresponsive, missed_[server] >= silent_after);
  }

  // As membership tells a router: who comes back is a new replica, without history.
  void appeared(server_index which, time_point) override {
    if (replicas_[which] != nobody) return;
    balancing::replica_info facts;
    facts.node = {which + 1};
    facts.name = "s" + std::to_string(which);
    if (which < of_.zones.size()) facts.distance = distance_of(of_.zones[which]);
    const balancing::replica_index at = set_.add(std::move(facts));
    set_.set(at, balancing::health_flag::unreachable, false);
    replicas_[which] = at;
    if (at >= servers_.size()) servers_.resize(at + 1), under_way_.resize(at + 1);
    servers_[at] = which;
    ++present_;
  }
  void left(server_index which, time_point) override {
    const balancing::replica_index at = std::exchange(replicas_[which], nobody);
    if (at == nobody) return;
    set_.remove(at);
    under_way_[at].clear();
    --present_;
  }

 private:
  struct sent {
    time_point at;
    balancing::picked_replica what;
  };
  policy_context of_;
  balancing::options settings_;
  balancing::replica_set set_;
  std::unique_ptr<balancing::policy> policy_;
  random_source random_;
  static constexpr balancing::replica_index nobody = ~balancing::replica_index{0};
  std::vector<balancing::replica_index> replicas_;  // by server; nobody: not there
  std::vector<int> missed_;                         // by server: keep-alives in a row
  std::vector<server_index> servers_;               // by replica
  std::vector<std::vector<sent>> under_way_;        // by replica
  std::vector<balancing::replica_index> among_;
  std::size_t present_ = 0;
  std::uint32_t bounce_at_ = 0;
};

}  // namespace

result<void> read_setting(std::string_view name, std::string_view value, settings& into) {
  if (auto done = names().read(name, value, into); !done) return done;
  router::options trial;
  return names().apply(into, &trial);
}

result<router::options> options_with(const settings& changed) {
  router::options all;
  if (const auto done = names().apply(changed, &all); !done) return done.error();
  if (const auto sound = all.validate(); !sound) return sound.error();
  return all;
}

std::unique_ptr<policy> make_dynamic_score(const policy_context& of, std::uint64_t seed) {
  return make_troupe(of, seed, balancing::policy_kind::dynamic_score);
}

std::unique_ptr<policy> make_troupe(const policy_context& of, std::uint64_t seed, balancing::policy_kind by) {
  return std::make_unique<troupe_replicas>(of, seed, by);
}

}  // namespace troupe::simulator
