#include "invariant_checker.hpp"

#include <algorithm>

#include "accessors.hpp"

namespace troupe::simulator {

namespace {

using membership::event_kind;
using membership::state;

std::uint32_t to_sim_millis(time_point at) { return static_cast<std::uint32_t>(at.time_since_epoch() / 1ms); }

}  // namespace

invariant_checker::invariant_checker(std::size_t max_tracked_views)
    : max_tracked_views_(static_cast<std::uint32_t>(max_tracked_views)) {}

invariant_checker::view_entry& invariant_checker::view::at(std::uint32_t subject) {
  const auto page = subject / page_size;
  if (page >= pages.size()) pages.resize(page + 1);
  if (!pages[page]) pages[page] = std::make_unique<std::array<view_entry, page_size>>();
  return (*pages[page])[subject % page_size];
}

const invariant_checker::view_entry* invariant_checker::view::find(std::uint32_t subject) const {
  const auto page = subject / page_size;
  if (page >= pages.size() || !pages[page]) return nullptr;
  return &(*pages[page])[subject % page_size];
}

std::optional<std::uint32_t> invariant_checker::node_of(node_id id) const {
  const auto found = index_.find(id);
  if (found == index_.end()) return std::nullopt;
  return found->second;
}

std::optional<membership::state> invariant_checker::observed_state(std::uint32_t observer,
                                                                   std::uint32_t subject) const {
  const auto* entry = observer < views_.size() ? views_[observer].find(subject) : nullptr;
  if (entry == nullptr || !entry->is_known) return std::nullopt;
  return entry->state;
}

void invariant_checker::report_violation(int invariant, std::string text, time_point now) {
  if (!first_violation_) first_violation_ = violation{invariant, std::move(text), now};
}

void invariant_checker::expect_crash_detected(std::uint32_t node, duration elapsed, time_point now) {
  if (truth_[node].stale_count > 0)
    report_violation(6,
                     "not all nodes have detected a crash after " + format_duration(elapsed) + ": " +
                         describe_disagreement(),
                     now);
}

void invariant_checker::expect_convergence(duration elapsed, time_point now) {
  if (disagreements() > 0)
    report_violation(5,
                     "views have not converged " + format_duration(elapsed) +
                         " after the last fault: " + describe_disagreement(),
                     now);
}

// --- Ground truth ----------------------------------------------------------------------------------------

void invariant_checker::on_start(std::uint32_t node, const membership::member_record& self, time_point now) {
  if (node >= truth_.size()) {
    truth_.resize(node + 1);
    views_.resize(node + 1);
  }
  auto& actual = truth_[node];
  actual.name = member_name(self);
  actual.exists = actual.running = true;
  index_[self.id.node] = node;
  actual.instances.push_back({self.id.epoch, {}, {}, false});
  ++running_count_;
  if (is_tracked(node)) {
    ++observer_count_;
    observers_.push_back(node);
  }
  on_self_update(node, self, now);
  start_propagation(propagation::kind::present, node, now);
}

void invariant_checker::on_stop(std::uint32_t node, stop_reason reason, time_point now) {
  auto& actual = truth_[node];
  if (!actual.running) return;
  actual.running = false;
  --running_count_;
  actual.instances.back().left = reason == stop_reason::left;
  if (is_tracked(node)) {
    --observer_count_;
    std::erase(observers_, node);
  }
  drop_view(node);
  update_all_counts(node, now);
  start_propagation(propagation::kind::gone, node, now);
}

void invariant_checker::drop_view(std::uint32_t node) {
  auto& old_view = views_[node];
  correct_count_ -= old_view.correct_count;
  stale_count_ -= old_view.stale_count;
  for (std::size_t page = 0; page < old_view.pages.size(); ++page) {
    if (!old_view.pages[page]) continue;
    for (std::uint32_t k = 0; k < view::page_size; ++k) {
      const auto& entry = (*old_view.pages[page])[k];
      if (!entry.is_correct && !entry.is_stale) continue;
      auto& subject = truth_[page * view::page_size + k];
      subject.correct_count -= entry.is_correct;
      subject.stale_count -= entry.is_stale;
    }
  }
  old_view = {};
}

void invariant_checker::on_self_update(std::uint32_t node, const membership::member_record& self,
                                       time_point now) {
  auto& record = truth_[node].instances.back();
  if (record.incarnations.empty() || record.incarnations.back().incarnation < self.incarnation)
    record.incarnations.push_back({self.incarnation, attributes_hash(self)});
  else if (record.incarnations.back().incarnation > self.incarnation)
    report_violation(1, truth_[node].name + " has lowered its own incarnation", now);
  else if (record.incarnations.back().attributes != attributes_hash(self))
    report_violation(3, truth_[node].name + " changed its attributes without increasing its incarnation",
                     now);
  const auto version = registration_version_of(self);
  const auto previous_version = record.registrations.empty() ? 0 : record.registrations.back().first;
  if (version < previous_version)
    report_violation(3, truth_[node].name + " has lowered the version of its registration", now);
  if (version <= previous_version) {
    update_all_counts(node, now);
    return;
  }
  record.registrations.emplace_back(version, registration_hash(self));
  update_all_counts(node, now);
  if (!truth_[node].instances.empty() && record.registrations.size() > 1)
    start_propagation(propagation::kind::registration, node, now);
}

void invariant_checker::mark_anomalous(std::uint32_t node) {
  if (node < truth_.size()) truth_[node].anomalous = true;
}

void invariant_checker::set_isolated_since(std::uint32_t node, time_point since) {
  auto& isolated_since = truth_[node].isolated_since;
  if (since == never || isolated_since == never) isolated_since = since;
}

// --- Convergence -----------------------------------------------------------------------------------------

bool invariant_checker::matches_truth(const node_truth& subject, const view_entry& entry) const {
  if (!subject.running || !entry.is_known || entry.state != state::alive) return false;
  if (entry.instance + 1 != subject.instances.size()) return false;
  const auto& registrations = subject.instances.back().registrations;
  return entry.registration_version == (registrations.empty() ? 0 : registrations.back().first);
}

void invariant_checker::update_counts(std::uint32_t observer, std::uint32_t subject, view_entry& entry,
                                      time_point now) {
  auto& actual = truth_[subject];
  auto& observer_view = views_[observer];
  const bool is_correct = matches_truth(actual, entry);
  const bool is_stale =
      entry.is_known && !actual.running && (entry.state == state::alive || entry.state == state::suspect);
  const auto adjust = [&](bool& flag, bool new_value, std::uint32_t& view_count, std::uint32_t& subject_count,
                          std::uint64_t& total) {
    if (flag == new_value) return;
    const auto delta = new_value ? 1u : ~0u;
    view_count += delta;
    subject_count += delta;
    total += new_value ? 1 : ~std::uint64_t{0};
    flag = new_value;
  };
  adjust(entry.is_correct, is_correct, observer_view.correct_count, actual.correct_count, correct_count_);
  adjust(entry.is_stale, is_stale, observer_view.stale_count, actual.stale_count, stale_count_);
  if (actual.active_propagation != none) update_propagation(subject, now);
}

void invariant_checker::update_all_counts(std::uint32_t subject, time_point now) {
  for (const auto observer : observers_)
    if (observer != subject && views_[observer].find(subject) != nullptr)
      update_counts(observer, subject, views_[observer].at(subject), now);
}

std::uint64_t invariant_checker::disagreements() const {
  if (running_count_ == 0) return 0;
  return static_cast<std::uint64_t>(observer_count_) * (running_count_ - 1) - correct_count_ + stale_count_;
}

std::string invariant_checker::describe_disagreement() const {
  for (std::uint32_t observer = 0; observer < std::min<std::size_t>(views_.size(), max_tracked_views_);
       ++observer) {
    if (!truth_[observer].running) continue;
    for (std::uint32_t subject = 0; subject < truth_.size(); ++subject) {
      const auto* entry = views_[observer].find(subject);
      if (subject == observer || !truth_[subject].exists) continue;
      const bool is_wrong = truth_[subject].running ? entry == nullptr || !entry->is_correct
                                                    : entry != nullptr && entry->is_stale;
      if (!is_wrong) continue;
      std::string text = truth_[observer].name + " sees " + truth_[subject].name + " (";
      text += truth_[subject].running ? "running" : "stopped";
      text +=
          ") as " + (entry == nullptr || !entry->is_known ? "unknown" : std::string(to_string(entry->state)));
      if (entry != nullptr && entry->is_known && truth_[subject].running) {
        text += ", process instance " + std::to_string(entry->instance + 1) + " of " +
                std::to_string(truth_[subject].instances.size());
        const auto& registrations = truth_[subject].instances.back().registrations;
        text += ", registration version " + std::to_string(entry->registration_version) + " of " +
                std::to_string(registrations.empty() ? 0 : registrations.back().first);
      }
      return text + "; " + std::to_string(disagreements()) + " view entries are wrong in total";
    }
  }
  return "all views agree";
}

void invariant_checker::start_propagation(propagation::kind type, std::uint32_t subject, time_point now) {
  auto& actual = truth_[subject];
  actual.active_propagation = static_cast<std::uint32_t>(propagations_.size());
  propagations_.push_back({type, subject, now, never, never, never});
  update_propagation(subject, now);
}

/// Records how many nodes know the most recent change to the node `subject`. An earlier change that was still
/// spreading is no longer tracked.
void invariant_checker::update_propagation(std::uint32_t subject, time_point now) {
  auto& actual = truth_[subject];
  auto& change = propagations_[actual.active_propagation];
  const bool is_observer = actual.running && is_tracked(subject);
  const auto observer_count = observer_count_ - (is_observer ? 1 : 0);
  if (observer_count == 0) return;
  const bool is_gone = change.type == propagation::kind::gone;
  const auto informed = is_gone ? observer_count - actual.stale_count : actual.correct_count;
  const auto most_count = observer_count - observer_count / 1000;
  if (change.first_known == never && informed > 0) change.first_known = now;
  if (change.most_known == never && informed >= most_count) change.most_known = now;
  if (informed >= observer_count) {
    change.all_known = now;
    actual.active_propagation = none;
  }
}

// --- Views -----------------------------------------------------------------------------------------------

const invariant_checker::instance_record* invariant_checker::check_against_truth(
    std::uint32_t observer, std::uint32_t subject, const membership::event& event, time_point now) {
  auto& actual = truth_[subject];
  const auto& reported = event.subject;
  const auto prefix =
      truth_[observer].name + " about " + actual.name + " (" + std::string(to_string(event.kind)) + "): ";
  const auto record =
      std::find_if(actual.instances.rbegin(), actual.instances.rend(),
                   [&](const auto& candidate) { return candidate.epoch == reported.id.epoch; });
  if (record == actual.instances.rend()) {
    report_violation(
        3, prefix + "no run of this node had epoch (start time) " + std::to_string(reported.id.epoch.value),
        now);
    return nullptr;
  }
  const auto incarnation =
      std::find_if(record->incarnations.rbegin(), record->incarnations.rend(),
                   [&](const auto& candidate) { return candidate.incarnation == reported.incarnation; });
  if (reported.incarnation > record->incarnations.back().incarnation)
    report_violation(1,
                     prefix + "incarnation " + std::to_string(reported.incarnation) +
                         " is ahead of the node's own incarnation " +
                         std::to_string(record->incarnations.back().incarnation),
                     now);
  // Updates about dead or departed nodes carry no attributes, so only live ones are compared.
  else if (membership::is_live(reported.state) && incarnation != record->incarnations.rend() &&
           incarnation->attributes != attributes_hash(reported))
    report_violation(3,
                     prefix + "the attributes differ from those that the node had at incarnation " +
                         std::to_string(reported.incarnation),
                     now);
  const auto version = registration_version_of(reported);
  if (version == 0) return &*record;
  const auto registration = std::find_if(record->registrations.rbegin(), record->registrations.rend(),
                                         [&](const auto& candidate) { return candidate.first == version; });
  if (registration == record->registrations.rend() || registration->second != registration_hash(reported))
    report_violation(
        3,
        prefix + "registration version " + std::to_string(version) + " differs from what the node published",
        now);
  return &*record;
}

/// Returns true if the event shows a node withdrawing a suspicion by itself. If the suspected node had
/// refuted the suspicion instead, its incarnation number would have increased.
bool invariant_checker::is_retraction(const view_entry& entry, const membership::event& event) {
  return event.kind == event_kind::refuted && event.subject.incarnation == entry.incarnation;
}

void invariant_checker::check_transition(std::uint32_t observer, std::uint32_t subject,
                                         const view_entry& entry, std::uint32_t instance,
                                         const membership::event& event, arrival arrival_kind,
                                         const fault_context& faults, time_point now) {
  const auto& reported = event.subject;
  const auto prefix = truth_[observer].name + " about " + truth_[subject].name + " (" +
                      std::string(to_string(event.kind)) + "): ";
  const bool has_met = entry.instance != none;
  const bool is_same_instance = has_met && entry.instance == instance;
  if (has_met && instance < entry.instance)
    return report_violation(2, prefix + "an earlier process instance reappeared", now);
  if (is_same_instance && reported.incarnation < entry.incarnation)
    return report_violation(1,
                            prefix + "the incarnation decreased from " + std::to_string(entry.incarnation) +
                                " to " + std::to_string(reported.incarnation),
                            now);
  if (is_same_instance && entry.state == state::left && reported.state != state::left)
    return report_violation(2, prefix + "the process instance reappeared after it had left", now);
  if (is_same_instance && entry.state == state::dead && reported.state != state::dead &&
      reported.state != state::left && reported.incarnation <= entry.incarnation)
    return report_violation(2, prefix + "a dead node became live without increasing its incarnation", now);
  if (is_same_instance && entry.is_known && registration_version_of(reported) < entry.registration_version)
    return report_violation(3, prefix + "the registration version decreased", now);
  if (event.kind == event_kind::joined && is_same_instance && entry.is_known)
    return report_violation(9, prefix + "duplicate join event for a known member", now);
  if (event.kind != event_kind::joined && !entry.is_known)
    return report_violation(9, prefix + "event for a member that has not joined", now);
  // A replayed packet may legitimately have an effect in two cases:
  // - An isolated node retracts its suspicions when it receives any packet, and a replay may raise them
  //   again. In production, the encryption layer rejects such replays.
  // - If rate limiting made the node ignore a suspicion, the replay is the first copy that it acts on.
  const bool may_suspect_again =
      (entry.was_retracted && event.kind == event_kind::suspected) ||
      (faults.is_rate_limited && (event.kind == event_kind::suspected || event.kind == event_kind::died));
  if (arrival_kind == arrival::replay && event.kind != event_kind::forgotten &&
      !is_retraction(entry, event) && !may_suspect_again)
    return report_violation(
        10, prefix + "a replayed packet caused this event, but replays must have no effect", now);
}

void invariant_checker::check_death(std::uint32_t observer, std::uint32_t subject, const view_entry& entry,
                                    const membership::event& event, const fault_context& faults,
                                    time_point now) {
  auto& actual = truth_[subject];
  const auto& observer_truth = truth_[observer];
  if (!actual.running || actual.instances.back().epoch != event.subject.id.epoch) return;
  ++stats_.false_deaths;
  if (!actual.anomalous) {
    ++stats_.false_positives;
    if (!observer_truth.anomalous) ++stats_.false_positives_at_healthy;
  }
  const bool is_calm = !faults.ever_disturbed || (faults.disturbed_until != never &&
                                                  now > faults.disturbed_until + faults.grace_period);
  if (is_calm)
    report_violation(
        4, observer_truth.name + " declared " + actual.name + " dead although there was no fault", now);
  const bool is_isolated = observer_truth.isolated_since != never && actual.isolated_since == never &&
                           views_[observer].live_count > membership::probe_history::min_targets;
  const bool is_reporter = node_of(event.subject.reporter) == observer;
  if (is_isolated && is_reporter && entry.suspected_at > to_sim_millis(observer_truth.isolated_since) + 5000)
    report_violation(
        8,
        observer_truth.name + " is isolated but declared " + actual.name + " dead based on its own suspicion",
        now);
}

void invariant_checker::count_suspicion(std::uint32_t observer, std::uint32_t subject,
                                        const membership::event& event) {
  if (node_of(event.subject.reporter) != observer) return;
  ++stats_.own_suspicions;
  const auto& actual = truth_[subject];
  if (actual.running && !actual.anomalous && truth_[observer].anomalous) ++stats_.false_suspicions;
}

void invariant_checker::observe(std::uint32_t observer, const membership::event& event, arrival arrival_kind,
                                const fault_context& faults, time_point now) {
  const auto kind = static_cast<std::size_t>(event.kind);
  if (kind < stats_.events.size()) ++stats_.events[kind];
  const auto subject = node_of(event.subject.id.node);
  if (!subject) {
    if (arrival_kind != arrival::replay || event.kind == event_kind::joined)
      report_violation(3, truth_[observer].name + " reported an event about a node that never existed", now);
    return;
  }
  if (*subject == observer || !is_tracked(observer) || !truth_[observer].running) return;
  const auto* record = check_against_truth(observer, *subject, event, now);
  if (record == nullptr) return;
  auto& observer_view = views_[observer];
  auto& entry = observer_view.at(*subject);
  const auto instance = static_cast<std::uint32_t>(record - truth_[*subject].instances.data());
  check_transition(observer, *subject, entry, instance, event, arrival_kind, faults, now);

  if (event.kind == event_kind::suspected) {
    entry.suspected_at = to_sim_millis(now);
    count_suspicion(observer, *subject, event);
  }
  if (event.kind == event_kind::died) check_death(observer, *subject, entry, event, faults, now);
  if (event.kind == event_kind::died && !truth_[observer].anomalous &&
      (observer_view.batch_count == 0 || now - observer_view.batch_start > batch_window)) {
    ++observer_view.batch_count;
    observer_view.batch_start = now;
  }
  entry.was_retracted =
      is_retraction(entry, event) || (entry.was_retracted && event.subject.incarnation == entry.incarnation);
  const bool is_known = event.kind != event_kind::forgotten;
  const auto live_weight = [](bool is_member, state member_state) {
    return is_member && membership::is_live(member_state) ? 1u : 0u;
  };
  observer_view.known_count += (is_known ? 1u : 0u) - (entry.is_known ? 1u : 0u);
  observer_view.live_count +=
      live_weight(is_known, event.subject.state) - live_weight(entry.is_known, entry.state);
  entry.is_known = is_known;
  entry.instance = instance;
  entry.incarnation = static_cast<std::uint32_t>(event.subject.incarnation);
  entry.registration_version = static_cast<std::uint32_t>(registration_version_of(event.subject));
  entry.state = event.subject.state;
  entry.mode = event.subject.mode;
  update_counts(observer, *subject, entry, now);
}

void invariant_checker::verify_view(std::uint32_t observer, const membership::swim& protocol,
                                    time_point now) {
  if (!is_tracked(observer)) return;
  const auto& observer_view = views_[observer];
  std::uint32_t other_members = 0;
  for (const auto& record : protocol.members()) {
    const auto subject = node_of(record.id.node);
    if (!subject || *subject == observer) continue;
    ++other_members;
    const auto* entry = observer_view.find(*subject);
    if (entry != nullptr && entry->is_known && entry->state == record.state && entry->mode == record.mode &&
        entry->registration_version == registration_version_of(record))
      continue;
    return report_violation(9,
                            truth_[observer].name + " changed its view of " + truth_[*subject].name +
                                " without reporting a membership event",
                            now);
  }
  if (other_members != observer_view.known_count)
    report_violation(9, truth_[observer].name + " removed a member without reporting a membership event",
                     now);
}

std::uint32_t invariant_checker::max_death_batches() const {
  std::uint32_t max_count = 0;
  for (std::size_t node = 0; node < views_.size(); ++node)
    if (truth_[node].running && !truth_[node].anomalous)
      max_count = std::max(max_count, views_[node].batch_count);
  return max_count;
}

double invariant_checker::mean_death_batches() const {
  double sum = 0, count = 0;
  for (std::size_t node = 0; node < std::min<std::size_t>(views_.size(), max_tracked_views_); ++node)
    if (truth_[node].running && !truth_[node].anomalous) sum += views_[node].batch_count, ++count;
  return count > 0 ? sum / count : 0;
}

}  // namespace troupe::simulator
