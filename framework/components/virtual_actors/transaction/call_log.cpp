#include "virtual_actors/transaction/call_log.hpp"

#include <algorithm>
#include <utility>

#include <troupe/ids.hpp>

#include "virtual_actors/records/stored_row.hpp"
#include "virtual_actors/transaction/actor_storage.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::size_t max_head_bytes = 1024;

bool is_same_call(const call_identity& left, const call_identity& right) {
  return left.sequence == right.sequence && left.caller == right.caller;
}

/// Returns true if `logged` is no longer needed once `attempt` has been logged.
bool is_superseded(const call_identity& logged, const call_identity& attempt) {
  return (logged.sequence == attempt.sequence || logged.sequence < attempt.oldest_open) &&
         logged.caller == attempt.caller;
}

/// Returns true if `logged` can be dropped although no other call takes its place.
bool can_forget(const call_identity& logged, const settled_calls& settled) {
  return !logged.follows_loss && settled.contains(logged.caller, logged.sequence);
}

error outdated_error() {
  return {code::aborted, "this attempt arrived after its caller had stopped waiting for it"};
}

/// Rounds up to a minute, so that most calls leave their caller's due time unchanged, and share their
/// removal.
std::uint64_t removal_due(std::uint64_t keep_until) {
  return (keep_until / to_micros(1min) + 1) * to_micros(1min);
}

// --- Entries -------------------------------------------------------------------------------------------

/// See `Caller` in stored.capnp.
struct caller_summary {
  static caller_summary read(stored::Caller::Reader source) {
    KJ_REQUIRE(source.getWindow().size() == window_size / 8, "a caller has no window");
    return {source.getOldestOpen(),    source.getHighestSequence(),
            source.getKeepUntil(),     source.getAccount(),
            source.getBytes(),         source.getOlderBytes(),
            source.getOlderSequence(), std::string(wire::bytes_of(source.getWindow()))};
  }
  void write(stored::Caller::Builder target) const {
    target.setOldestOpen(oldest_open);
    target.setHighestSequence(highest_sequence);
    target.setKeepUntil(keep_until);
    target.setAccount(account);
    target.setBytes(bytes);
    target.setOlderBytes(older_bytes);
    target.setOlderSequence(older_sequence);
    target.setWindow(wire::data_of(window));
  }
  /// Retries arrive in any order. The sliding window, as in RFC 6479, saves each of them a read of the store.
  bool may_have(std::uint64_t sequence) const {
    return sequence <= highest_sequence && (highest_sequence - sequence >= window_size ||
                                            (window[sequence % window_size / 8] >> sequence % 8 & 1) != 0);
  }
  void add(std::uint64_t sequence) {
    for (auto skipped = sequence; skipped > highest_sequence && sequence - skipped < window_size; --skipped)
      window[skipped % window_size / 8] &= static_cast<char>(~(1 << skipped % 8));
    window[sequence % window_size / 8] |= static_cast<char>(1 << sequence % 8);
    highest_sequence = std::max(highest_sequence, sequence);
  }
  /// Stops charging the calls below `first_open`, as far as the two groups of calls reveal their size.
  void acknowledge(std::uint64_t first_open) {
    oldest_open = std::max(oldest_open, first_open);
    if (oldest_open <= older_sequence) return;
    older_bytes = bytes = oldest_open > highest_sequence ? 0 : bytes - older_bytes;
    older_sequence = highest_sequence;
  }

  std::uint64_t oldest_open = 0, highest_sequence = 0, keep_until = 0;
  std::uint64_t account = 0, bytes = 0, older_bytes = 0, older_sequence = 0;
  static constexpr std::uint64_t window_size = 512;
  std::string window = std::string(window_size / 8, '\0');
};

std::string caller_name(const call_identity& identity) {
  return entry_name(entry_kind::call, identity.caller);
}
std::string call_name(const call_identity& identity, std::uint64_t sequence) {
  return caller_name(identity) + encode_number(sequence);
}
std::string key_name(const call_identity& identity) {
  const auto& key = identity.idempotency_key;
  return entry_name(entry_kind::keyed_call, encode_number(hash_of(key)) + encode_number(hash_of(key, 1)));
}
std::string usage_name(std::uint64_t account) {
  return entry_name(entry_kind::usage, encode_number(account));
}

/// Throws `application_error` if the entry is corrupt.
template <class Value, class Root>
task<std::optional<Value>> get(actor_storage& stored, std::string name) {
  const auto bytes = co_await stored.get(std::move(name));
  if (!bytes) co_return std::nullopt;
  auto parsed = read_stored_row<Root>(*bytes, Value::read);
  if (!parsed) throw framework_error(code::data_loss, stored.name() + ": a stored result is corrupt");
  co_return std::move(*parsed);
}
auto get_call(actor_storage& stored, std::string name) {
  return get<logged_call, stored::LoggedCall>(stored, std::move(name));
}
auto get_caller(actor_storage& stored, const call_identity& identity) {
  return get<caller_summary, stored::Caller>(stored, caller_name(identity));
}

void put_call(actor_storage& stored, std::string name, std::uint64_t due, const logged_call& call) {
  auto bytes = serialize_struct<stored::LoggedCall>(call.bytes(), [&](auto target) { call.write(target); });
  stored.stage().own.put(std::move(name), {due, std::move(bytes)});
}

task<std::uint64_t> usage_of(actor_storage& stored, std::uint64_t account) {
  const auto bytes = co_await stored.get(usage_name(account));
  co_return bytes ? decode_number(*bytes) : 0;
}

task<> charge(actor_storage& stored, std::uint64_t account, std::uint64_t added, std::uint64_t removed) {
  if (account == 0 || added == removed) co_return;
  const auto before = co_await usage_of(stored, account);
  if (before + added > removed)
    stored.stage().own.put(usage_name(account), {0, encode_number(before + added - removed)});
  else
    stored.stage().own.erase(name_range::only(usage_name(account)));
}

// --- Checking ------------------------------------------------------------------------------------------

struct call_history {
  std::optional<logged_call> earlier;  // the latest attempt that was recorded
  bool is_outdated = false;
  std::uint64_t released_bytes = 0;  // what the attempt's acknowledgement takes off its account
};

task<call_history> find_history(actor_storage& stored, const call_identity& attempt, bool has_entries) {
  call_history history;
  for (const auto& call : stored.head().calls) {
    if (is_same_call(call->identity, attempt)) history.earlier = *call;
    history.is_outdated |=
        attempt.sequence < call->identity.oldest_open && attempt.caller == call->identity.caller;
  }
  std::optional<caller_summary> caller;
  if (has_entries) caller = co_await get_caller(stored, attempt);
  if (caller) {
    history.is_outdated |= attempt.sequence < caller->oldest_open;
    if (!history.earlier && caller->may_have(attempt.sequence))
      history.earlier = co_await get_call(stored, call_name(attempt, attempt.sequence));
    const auto charged = caller->bytes;
    caller->acknowledge(attempt.oldest_open);
    if (caller->account == attempt.account) history.released_bytes = charged - caller->bytes;
  }
  history.is_outdated |= history.earlier && attempt.lost_attempts < history.earlier->identity.lost_attempts;
  co_return history;
}

// --- Recording -----------------------------------------------------------------------------------------

task<> record_keyed_call(actor_storage& stored, const logged_call& call) {
  auto name = key_name(call.identity);
  const auto replaced = co_await get_call(stored, name);
  put_call(stored, std::move(name), removal_due(call.identity.keep_until), call);
  co_await charge(stored, call.identity.account, call.bytes(),
                  replaced && replaced->identity.account != 0 ? replaced->bytes() : 0);
}

/// Drops the caller's entries that `call` acknowledges, and adds one for `call` unless it `is_in_head`.
task<> update_caller(actor_storage& stored, const logged_call& call, bool is_in_head) {
  const auto& identity = call.identity;
  const auto found = co_await get_caller(stored, identity);
  const auto before =
      found.value_or(caller_summary{.oldest_open = identity.oldest_open, .account = identity.account});
  const bool had_calls = before.oldest_open <= before.highest_sequence;
  if (is_in_head && !had_calls) co_return;
  auto caller = before;
  caller.acknowledge(identity.oldest_open);
  caller.keep_until = std::max(caller.keep_until, identity.keep_until);
  auto& changes = stored.stage();
  if (had_calls)
    changes.own.erase({call_name(identity, before.oldest_open), call_name(identity, caller.oldest_open)});
  if (!is_in_head) {
    put_call(stored, call_name(identity, identity.sequence), 0, call);
    caller.add(identity.sequence);
    caller.bytes += call.bytes();
  }
  changes.head.call_entries_until = std::max(changes.head.call_entries_until, caller.keep_until);
  changes.own.put(caller_name(identity),
                  {removal_due(caller.keep_until),
                   serialize_struct<stored::Caller>(0, [&](auto target) { caller.write(target); })});
  co_await charge(stored, caller.account, caller.bytes, before.bytes);
}

}  // namespace

task<result<std::optional<logged_call>>> check_call(actor_storage& stored, const call_identity& attempt) {
  const auto now = stored.runtime().store_time();
  const bool has_entries = now <= stored.head().call_entries_until,
             has_key = !attempt.idempotency_key.empty();
  auto history = co_await find_history(stored, attempt, has_entries);
  if (history.is_outdated) co_return outdated_error();
  if (has_key) {
    auto keyed = co_await get_call(stored, key_name(attempt));
    if (keyed && now <= keyed->identity.keep_until) {
      if (keyed->identity.fingerprint != attempt.fingerprint ||
          (keyed->identity.credentials && keyed->identity.credentials != attempt.credentials) ||
          keyed->identity.idempotency_key != attempt.idempotency_key)
        co_return error{code::failed_precondition,
                        "the idempotency key was already used for a different request, or with other "
                        "metadata or credentials; use a new key"};
      history.earlier = std::move(keyed);
    }
  }
  const auto outcome = history.earlier ? history.earlier->outcome : call_outcome::NO_EFFECT;
  if (outcome == call_outcome::COMPLETED) co_return std::move(history.earlier);
  if (outcome != call_outcome::NO_EFFECT)
    co_return error{code::aborted,
                    "an earlier attempt of this call committed changes or made other calls, but did not "
                    "succeed, so the call is not executed again; check its effects before you repeat it"};
  if (attempt.account != 0 && (has_key || has_entries)) {
    const auto used = co_await usage_of(stored, attempt.account);
    if (used - std::min(used, history.released_bytes) >= stored.runtime().max_result_bytes)
      co_return error{code::resource_exhausted,
                      "the actor already stores " + format_bytes(used) +
                          " of this caller's results in order to recognize its retries; try again later"};
  }
  co_return std::optional<logged_call>();
}

task<> record_call(actor_storage& stored, logged_call call) {
  auto& identity = call.identity;
  // A call that had no effect leaves its key unused, so that the client can repeat it.
  if (call.outcome == call_outcome::NO_EFFECT) identity.idempotency_key.clear();
  if (!identity.idempotency_key.empty()) co_return co_await record_keyed_call(stored, call);
  const auto now = stored.runtime().store_time();
  auto& head = stored.stage().head;
  auto bytes = call.bytes();
  std::erase_if(head.calls, [&](const auto& logged) {
    if (logged->identity.keep_until < now) return true;
    if (!is_superseded(logged->identity, identity)) {
      if (can_forget(logged->identity, stored.runtime().settled)) return true;
      return bytes += logged->bytes(), false;
    }
    // The new call takes over the task of rejecting the late attempts of the dropped one.
    identity.keep_until = std::max(identity.keep_until, logged->identity.keep_until);
    identity.oldest_open = std::max(identity.oldest_open, logged->identity.oldest_open);
    return true;
  });
  const bool fits = bytes <= max_head_bytes;
  if (!fits || now <= head.call_entries_until) co_await update_caller(stored, call, fits);
  if (fits) stored.stage().head.calls.push_back(std::make_shared<const logged_call>(std::move(call)));
}

void record_interrupted_call(actor_storage& stored, const call_identity& call) {
  logged_call interrupted{call, call_outcome::PARTIAL};
  interrupted.identity.account = 0;  // it has no results to charge
  put_call(stored, key_name(call), removal_due(call.keep_until), interrupted);
}

task<> forget_calls(actor_storage& stored, const storage::entry& expired) {
  stored.stage().own.erase(name_range::starting_with(expired.name));
  if (kind_of_entry(expired.name) == entry_kind::keyed_call) {
    const auto call = read_stored_row<stored::LoggedCall>(expired.bytes, logged_call::read);
    if (call) co_await charge(stored, call->identity.account, 0, call->bytes());
  } else {
    const auto caller = read_stored_row<stored::Caller>(expired.bytes, caller_summary::read);
    if (caller) co_await charge(stored, caller->account, 0, caller->bytes);
  }
}

// --- Results in memory ---------------------------------------------------------------------------------

const logged_call* unsaved_results::find(const call_identity& attempt) const {
  const auto found =
      std::ranges::find_if(calls_, [&](const auto& call) { return is_same_call(call.identity, attempt); });
  return found != calls_.end() ? &*found : nullptr;
}

void unsaved_results::add(logged_call added) {
  constexpr std::size_t max_calls = 256, max_bytes = 1 << 20;
  std::erase_if(calls_, [&](const logged_call& call) {
    return is_superseded(call.identity, added.identity) && (bytes_ -= call.bytes(), true);
  });
  for (; calls_.size() >= max_calls || bytes_ > max_bytes; calls_.erase(calls_.begin()))
    bytes_ -= calls_.front().bytes();
  bytes_ += calls_.emplace_back(std::move(added)).bytes();
}

}  // namespace troupe::virtual_actors
