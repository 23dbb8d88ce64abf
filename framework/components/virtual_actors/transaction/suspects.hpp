// Finds and quarantines work that crashes nodes. Times are in Unix microseconds. See decision record 13.
//
// Work is identified within its actor by a name such as "reminder 'daily'". It is quarantined after two
// *strikes*, for each of which there must be evidence:
// - The crash handler names the running work in the actor's head row.
// - SIGKILL leaves no report. Work that has outlived two owners therefore commits a note before it starts.
//   After each further death, it backs off and runs with half as many suspects. Dying alone is a strike.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/result.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>

#include "api/running_call.hpp"
#include "virtual_actors/records/retry_state.hpp"
#include "virtual_actors/records/suspect.hpp"

namespace troupe::virtual_actors {

class actor_storage;
struct runtime_context;

/// Names a call by its method and parameters, so that it is recognized if a client repeats it.
std::string name_of_call(const context& ctx);
/// The success of `work` does not clear this suspect, whose quarantine also applies to `work`.
inline std::string name_of_callback(const std::string& work) { return "a callback of " + work; }

crash_recorder crash_recorder_for(const actor_storage& stored, std::string work);
/// Returns a recorder that marks this replica as leaving, so that a crash whose cause is known counts against
/// no other work. It then runs `next`, if that is set.
crash_recorder excuse_replica(const runtime_context& runtime, crash_recorder next);
/// Seals what became of the attempts of earlier activations. Call it when the actor has been loaded.
void review_suspects(actor_storage& stored);
/// Fails with `failed_precondition` if `work` is quarantined.
result<void> check_quarantine(const actor_storage& stored, const std::string& work);
/// Commits a note if `work`, which has been pending `since` then, is a suspect. Fails with `unavailable` if
/// it must wait, or as `check_quarantine` does. It belongs to a turn.
task<result<void>> screen_work(actor_storage& stored, std::string work, std::uint64_t since);
/// Counts an attempt of a reminder or message in `retry`; see `screen_work`. Returns false instead if the
/// work has become a dead letter, or must wait until `retry.not_before`.
task<bool> begin_retry(actor_storage& stored, retry_state& retry, std::string work, std::uint64_t since);
/// Stages that `work` is no longer a suspect, because an attempt has ended and the node is alive.
void clear_suspect(actor_storage& stored, const std::string& work);

}  // namespace troupe::virtual_actors
