#include "virtual_actors/transaction/suspects.hpp"

#include <algorithm>
#include <utility>

#include <troupe/ids.hpp>

#include "api/handler_host.hpp"
#include "api/idempotency_keys.hpp"
#include "virtual_actors/ownership/shard_ownership.hpp"
#include "virtual_actors/records/records.hpp"
#include "virtual_actors/transaction/actor_storage.hpp"

namespace troupe::virtual_actors {

namespace {

using work_phase = stored::Actor::Suspect::Phase;

constexpr std::uint32_t max_strikes = 2;  // One crash may come from memory that other work has corrupted.

const suspect* find_suspect(const actor_record& head, const std::string& work) {
  const auto found = std::ranges::find(head.suspects, work, &suspect::work);
  return found != head.suspects.end() ? &*found : nullptr;
}

suspect& add_suspect(actor_record& head, const std::string& work) {
  constexpr std::size_t max_suspects = 16;
  auto& suspects = head.suspects;
  if (const auto found = std::ranges::find(suspects, work, &suspect::work); found != suspects.end())
    return *found;
  if (suspects.size() >= max_suspects) suspects.erase(suspects.begin());
  return suspects.emplace_back(suspect{work});
}

/// A `crash_recorder` that changes one row. It uses the store directly, because the actor's thread has
/// crashed.
struct row_editor {
  void operator()(const std::function<void()>& on_done) const {
    store->load(query, [*this, on_done](const result<storage::row>& row) {
      auto update = row ? edit(*row) : row.error();
      if (!update) return;
      store->save(std::move(*update), [*this, on_done](auto saved) {
        if (!saved) return;
        if (*saved == storage::save_result::conflict) return (*this)(on_done);
        next ? next(on_done) : on_done();
      });
    });
  }

  std::shared_ptr<storage::store> store;
  storage::row query;
  std::function<result<storage::row_update>(const storage::row&)> edit;
  crash_recorder next;
};

void count_death(actor_storage& stored, suspect& accused) {
  const bool is_strike = accused.phase == work_phase::CRASHED || accused.limit == 1;
  ++accused.deaths;
  accused.strikes += is_strike;
  accused.updated_at = stored.runtime().store_time();
  const bool is_quarantined = is_strike && accused.strikes >= max_strikes;
  auto message = accused.work + " of " + stored.name() +
                 (accused.phase == work_phase::CRASHED ? " has crashed its node"
                  : is_strike ? " was the only suspect on a node that died, possibly for lack of memory"
                              : " was running on a node that died") +
                 (is_quarantined ? "; it is quarantined" : "");
  stored.stage().on_durable.emplace_back([&stored, is_strike, is_quarantined, message = std::move(message)] {
    stored.counters().quarantined_calls += is_quarantined;
    (is_strike ? stored.runtime().log_incident : stored.runtime().log_error)(message);
  });
}

/// Returns true at every third start of work that is older than a failed commit of its shard. Its own commits
/// may be the ones that fail, and it would then block the actor's other work.
bool keeps_losing_commits(const actor_storage& stored, const std::string& work, std::uint64_t since) {
  constexpr std::size_t max_counters = 4096;
  if (since > stored.runtime().group->report_of(stored.shard()).unsettled_at) return false;
  auto& restarts = stored.runtime().restarts;
  if (restarts.size() >= max_counters) restarts.clear();
  return ++restarts[hash_of(work, hash_of(stored.key().text, since))] % 3 == 0;
}

}  // namespace

std::string name_of_call(const context& ctx) {
  const auto label = detail::context_access::host(ctx).label_of(detail::context_access::request(ctx));
  return "request " + to_hex(fingerprint_of(ctx)) + " to " + std::string(label.method) + "()";
}

crash_recorder crash_recorder_for(const actor_storage& stored, std::string work) {
  const auto& runtime = stored.runtime();
  auto accuse = [work = std::move(work), shard = stored.shard(),
                 now = runtime.store_time()](const storage::row& row) -> result<storage::row_update> {
    auto head = actor_record::of(row);
    if (!head) return head.error();
    add_suspect(*head, work).phase = work_phase::CRASHED;
    return replace_head(row, std::move(*head), shard, now);
  };
  return row_editor{
      runtime.store, {runtime.service, stored.key().text}, std::move(accuse), runtime.excuse_node};
}

crash_recorder excuse_replica(const runtime_context& runtime, crash_recorder next) {
  const auto leave = [self = runtime.self,
                      shards = runtime.shards](const storage::row& row) -> result<storage::row_update> {
    auto directory = parse_directory(row.bytes, shards);
    if (!directory) return directory.error();
    for (auto& listed : directory->replicas)
      if (listed.id.node == self) listed.weight = 0;
    return storage::row_update{{row.service, "", row.version + 1, serialize_directory(*directory)},
                               row.version};
  };
  return row_editor{runtime.store, {runtime.service + std::string(directory_suffix)}, leave, std::move(next)};
}

void review_suspects(actor_storage& stored) {
  if (std::ranges::all_of(stored.head().suspects, &suspect::is_idle)) return;
  const auto shard = stored.runtime().ownership->assignment_of(stored.shard());
  auto& suspects = stored.stage().head.suspects;
  for (auto& known : suspects) {
    const bool has_died = shard.previous_death != 0 && shard.previous_death <= known.updated_at &&
                          known.updated_at < shard.last_death;
    if (known.phase == work_phase::CRASHED || (known.phase == work_phase::RUNNING && has_died))
      count_death(stored, known);
    known.phase = work_phase::IDLE;
  }
  std::erase_if(suspects, [](const suspect& known) { return known.deaths == 0; });
  stored.seal();
}

result<void> check_quarantine(const actor_storage& stored, const std::string& work) {
  for (const auto& known : stored.head().suspects)
    if (known.is_idle() && known.strikes >= max_strikes &&
        (known.work == work || known.work == name_of_callback(work)) &&
        stored.runtime().store_time() < known.updated_at + to_micros(suspect::quarantine_time))
      return error{code::failed_precondition, "it is quarantined, because at least " +
                                                  std::to_string(known.deaths) +
                                                  " nodes crashed while they ran it; look for a crash report "
                                                  "in their logs, or for an out-of-memory kill"};
  return {};
}

task<result<void>> screen_work(actor_storage& stored, std::string work, std::uint64_t since) {
  const auto& runtime = stored.runtime();
  const auto now = runtime.store_time();
  if (auto admitted = check_quarantine(stored, work); !admitted) co_return admitted;
  suspect_limiter::permit permit;
  if (const auto* const known = find_suspect(stored.head(), work)) {
    runtime.suspects->enlist(stored.name(), runtime.now());
    if (now >= known->updated_at + (to_micros(1s) << std::min(known->deaths, 3u)))
      permit = runtime.suspects->try_start(known->limit);
    if (!permit)
      co_return error{code::unavailable,
                      "a node died while it ran this work, so it waits to run with fewer others"};
  } else if (since >= runtime.ownership->assignment_of(stored.shard()).previous_death) {
    co_return result<void>();
  }
  auto& noted = add_suspect(stored.stage().head, work);
  noted = {std::move(work), work_phase::RUNNING, noted.deaths, noted.strikes, permit ? *permit : 0, now,
           permit};
  stored.stage().schedule_cleanup(now + to_micros(2s));  // makes the next owner load the actor and report it
  stored.seal();
  co_await stored.wait_until_durable();
  co_return result<void>();
}

void clear_suspect(actor_storage& stored, const std::string& work) {
  if (find_suspect(stored.head(), work) != nullptr)
    std::erase_if(stored.stage().head.suspects, [&](const suspect& known) { return known.work == work; });
}

task<bool> begin_retry(actor_storage& stored, retry_state& retry, std::string work, std::uint64_t since) {
  const auto now = stored.runtime().store_time();
  if (retry.has_committed) co_return retry.give_up("an attempt committed changes, but did not finish"), false;
  if (keeps_losing_commits(stored, work, since))
    co_return retry.postpone("its attempts keep being interrupted, probably because their commits fail", now,
                             2s),
        false;
  const auto admitted = co_await screen_work(stored, work, since);
  if (admitted) co_return ++retry.attempts, true;
  if (admitted.error().code == code::unavailable) {
    retry.postpone(admitted.error().message, now, 1s);
  } else if (stored.runtime().options.max_attempts == 0) {
    retry.postpone(admitted.error().message, now, suspect::quarantine_time);
  } else {
    retry.give_up(admitted.error().message);
    clear_suspect(stored, work);  // so that an operator can retry it
    clear_suspect(stored, name_of_callback(work));
  }
  co_return false;
}

}  // namespace troupe::virtual_actors
