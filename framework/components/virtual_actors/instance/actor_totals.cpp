#include "virtual_actors/instance/actor_totals.hpp"

#include <string_view>
#include <utility>

namespace troupe::virtual_actors {

namespace {

/// Unlike a `metric`, this names the member, so that the totals of several instances can be merged too.
struct actor_metric {
  metric_kind kind;
  std::string_view name;
  std::uint64_t actor_totals::*member;
  std::string_view help;
  double scale = 1;
};

constexpr auto actor_metrics = [] {
  using enum metric_kind;
  return std::to_array<actor_metric>(
      {{gauge, "actors", &actor_totals::live, "Active virtual actors on this node"},
       {gauge, "actor_bytes", &actor_totals::bytes,
        "Memory used by the objects, keys and state of active actors"},
       {gauge, "actor_shards", &actor_totals::shards, "Shards that this node owns, out of 1024"},
       {gauge, "actor_store_ready", &actor_totals::store_ready,
        "1 while this replica can use the actor store"},
       {gauge, "actor_inbox_messages", &actor_totals::inbox_messages, "Durable messages waiting in inboxes"},
       {max_gauge, "actor_inbox_age_seconds", &actor_totals::inbox_age_micros,
        "Age of the oldest message in the actors' inboxes", 1e-6},
       {counter, "actor_activations", &actor_totals::activations, "Virtual actors loaded into memory"},
       {counter, "actor_saves", &actor_totals::saves, "Actor states saved to the store"},
       {counter, "actor_save_conflicts", &actor_totals::save_conflicts,
        "Saves rejected because another owner had saved the actor's state"},
       {counter, "actor_failed_saves", &actor_totals::failed_saves, "Saves that failed with a store error"},
       {counter, "actor_reminders", &actor_totals::reminders, "Reminders (persistent actor timers) fired"},
       {counter, "actor_handoffs", &actor_totals::handoffs, "Virtual actors handed off to another replica"},
       {counter, "actor_redirected_requests", &actor_totals::redirected,
        "Requests redirected because this node did not own the actor"},
       {counter, "actor_dead_letters", &actor_totals::dead_letters,
        "Reminders and messages that have used up their attempts"},
       {counter, "actor_duplicate_calls", &actor_totals::duplicate_calls,
        "Retries that received the stored result of an earlier attempt"},
       {counter, "actor_messages_sent", &actor_totals::messages_delivered,
        "Durable messages that their receivers on this node have applied"},
       {counter, "actor_quarantined_calls", &actor_totals::quarantined_calls,
        "Calls, messages, reminders and hooks quarantined because they crash nodes"},
       {counter, "actor_store_rollbacks", &actor_totals::store_rollbacks,
        "Times that the actor store was found to have lost data"},
       {counter, "actor_store_foreign_writes", &actor_totals::store_foreign_writes,
        "Noticed writes to the actor store by another cluster"}});
}();

constexpr std::pair<const char*, store_operation_totals actor_totals::*> store_operations[] = {
    {"load", &actor_totals::store_loads},
    {"save", &actor_totals::store_saves},
    {"scan", &actor_totals::store_scans}};

}  // namespace

void actor_totals::add_gauges(const actor_totals& other) {
  for (const auto& row : actor_metrics)
    if (row.kind != metric_kind::counter)
      this->*row.member = merge_values(row.kind, this->*row.member, other.*row.member);
  health_problem += other.health_problem;
  store_error += other.store_error;
}

void actor_totals::add_counts(const actor_totals& other) {
  for (const auto& row : actor_metrics)
    if (row.kind == metric_kind::counter) this->*row.member += other.*row.member;
  reminder_lateness.add(other.reminder_lateness);
  for (const auto& [name, operation] : store_operations) {
    (this->*operation).latency.add((other.*operation).latency);
    (this->*operation).errors += (other.*operation).errors;
    (this->*operation).login_failures += (other.*operation).login_failures;
  }
}

void actor_totals::collect(metric_set& metrics, const std::string& service) const {
  using enum metric_kind;
  metric_list rows = {{histogram, "actor_reminder_lateness_seconds", reminder_lateness,
                       "Time from when a reminder was due until it fired"}};
  for (const auto& row : actor_metrics)
    rows.emplace_back(row.kind, row.name, row.scale * static_cast<double>(this->*row.member), row.help);
  add_metrics(metrics, {{"service", service}}, rows);
  for (const auto& [name, operation] : store_operations)
    add_metrics(metrics, {{"service", service}, {"operation", name}},
                {{histogram, "actor_store_duration_seconds", (this->*operation).latency,
                  "Latency of store operations, including failed ones"},
                 {counter, "actor_store_errors", (this->*operation).errors, "Store operations that failed"},
                 {counter, "actor_store_login_failures", (this->*operation).login_failures,
                  "Store operations that failed because the node could not log in to the database"}});
}

}  // namespace troupe::virtual_actors
