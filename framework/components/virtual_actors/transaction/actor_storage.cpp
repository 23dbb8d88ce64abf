#include "virtual_actors/transaction/actor_storage.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/escape.hpp"
#include "base/format_bytes.hpp"
#include "virtual_actors/ownership/receiver_directory.hpp"
#include "virtual_actors/ownership/shard_ownership.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::size_t max_turn_bytes = 64 << 20;
/// Turns pause while the batch that waits for the commit in progress is this large.
constexpr std::size_t max_waiting_bytes = 1 << 20;
constexpr const char* conflict_reason = "save conflict: another owner saved the actor's state first";

std::size_t size_of(const entry_changes& changes) {
  auto bytes =
      changes.own.bytes() + changes.inbox.bytes() +
      entry_overhead * (changes.own.puts().size() + changes.own.erased().size() + changes.sent.size());
  for (const auto& message : changes.sent) bytes += message.key.size() + message.bytes.size();
  return bytes;
}

/// Returns that an entry does not exist if `is_absent`, and otherwise that nothing is known about it.
std::optional<entry_cache::value> absent_if(bool is_absent) {
  return is_absent ? std::make_optional(entry_cache::value()) : std::nullopt;
}

/// Returns what `changes` have made of the entry `name`, or nothing if they have not touched it.
std::optional<entry_cache::value> look_up(const change_set& changes, const std::string& name) {
  if (const auto* const written = changes.find(name)) return entry_cache::value(written->bytes);
  return absent_if(changes.touches(name));
}

/// Makes `query` select the entries that follow `last`.
void continue_after(storage::entry_query& query, const storage::entry& last) {
  query.first_due = last.due;
  if (query.order == storage::entry_order::by_name_descending)
    query.range.end = last.name;
  else
    query.range.first = last.name + '\0';
}

}  // namespace

task<> wait_for_gate(gate_ptr gate) {
  struct awaiter : detail::lazy_resumable {
    explicit awaiter(runtime::output_gate* awaited_gate) : awaited(awaited_gate) {}
    bool await_ready() const { return awaited == nullptr || !awaited->is_pending(); }
    void await_suspend(detail::awaiting_coroutine waiter) {
      awaited->when_resolved(
          [queue = runtime::run_queue::current(), resume = suspend(waiter)] { queue->post(resume); });
    }
    void await_resume() const noexcept {}
    runtime::output_gate* awaited;
  };
  co_await detail::detach_from_cancellation();
  co_await awaiter(gate.get());
}

// The entry is written only if it must become earlier, so a sliding expiry does not write it in every turn.
void staged_changes::schedule_cleanup(std::uint64_t due) {
  due = earlier_of(head.cleanup_at, due);
  if (std::exchange(head.cleanup_at, due) != due) own.put(entry_name(entry_kind::cleanup), {due});
}

storage::row_update replace_head(const storage::row& row, actor_record head, sharding::shard shard,
                                 std::uint64_t now) {
  head.cleanup_at = head.saved_at = std::max(head.saved_at, now);
  return {.new_row = {row.service, row.key, row.version != 0 ? row.version + 1 : now, head.serialize()},
          .expected_version = row.version,
          .entries = {{row.service, row.key, entry_name(entry_kind::cleanup), shard, head.cleanup_at}}};
}

actor_storage::actor_storage(const runtime_context& runtime, listener& owner, actor_key key,
                             sharding::shard shard_id, sharding::term owner_term)
    : runtime_(runtime), listener_(owner), key_(std::move(key)), shard_(shard_id), term_(owner_term) {}

actor_storage::~actor_storage() {
  if (!failure_) abandon_commits();
}

void actor_storage::abandon_commits() {
  if (committing_) {
    auto& unsettled_at = runtime_.group->report_of(shard_).unsettled_at;
    unsettled_at = std::max({unsettled_at.load(), runtime_.store_time(), term_, head_.saved_at});
  }
  for (const auto& pending : {committing_, waiting_})
    if (pending) pending->gate.resolve(false);
}

std::string actor_storage::name() const {
  return runtime_.service + " '" + escape_control_characters(key_.text) + "'";
}

void actor_storage::fail(std::string reason) {
  if (failure_) return;
  failure_ = std::make_unique<std::string>(std::move(reason));
  listener_.before_gates();
  abandon_commits();
  listener_.after_gates();
}

void actor_storage::require_usable() const {
  if (failure_) throw framework_error(code::unavailable, *failure_);
}

// --- Reading -------------------------------------------------------------------------------------------

task<result<void>> actor_storage::load() {
  storage::row query{runtime_.service, key_.text};
  const auto stored_row = co_await runtime_.load(query, user_);
  if (!stored_row) co_return stored_row.error();
  auto parsed = actor_record::of(*stored_row);
  if (!parsed) co_return parsed.error();
  if (parsed->term > term_) {
    runtime_.ownership->report_newer_term(shard_, parsed->term);
    co_return error{code::unavailable,
                    "this node no longer owns the actor: a newer owner has already saved the actor's state"};
  }
  head_ = std::move(*parsed);
  head_bytes_ = head_.memory_bytes();
  version_ = stored_row->version;
  is_loaded_ = true;
  if (failure_) co_return error{code::unavailable, *failure_};
  if ((is_fence_waiting_ = needs_fence())) stage(), enqueue();
  review_suspects(*this);
  co_return result<void>();
}

// Only a row can record that it has been fenced. Without a limit, every read of an unknown key would write
// one.
bool actor_storage::needs_fence() const {
  const auto settled_term = runtime_.ownership->assignment_of(shard_).settled_term;
  const std::uint64_t unsettled_at = runtime_.group->report_of(shard_).unsettled_at;
  if (version_ != 0) return head_.term < settled_term || head_.saved_at <= unsettled_at;
  const auto latest = std::max(settled_term, unsettled_at);
  return latest != 0 && runtime_.store_time() < latest + to_micros(max_lateness);
}

std::optional<entry_cache::value> actor_storage::peek(const std::string& name, read_view view) const {
  for (const auto* const changes : pending_changes(view))
    if (auto found = changes != nullptr ? look_up(changes->own, name) : std::nullopt) return found;
  if (const auto* const cached = cache_ ? cache_->find(name) : nullptr) return *cached;
  return absent_if(version_ == 0);
}

task<entry_cache::value> actor_storage::get(std::string name, read_view view) {
  if (auto known = peek(name, view)) co_return std::move(*known);
  auto query = name_range::only(name).query(1);
  auto page = co_await read(std::move(query), 1, read_view::finished_turns);
  entry_cache::value found;
  if (!page.entries.empty()) found = std::move(page.entries.front().bytes);
  if (!cache_) cache_ = std::make_unique<entry_cache>();
  cache_->add(name, found);
  co_return peek(name, view).value_or(std::move(found));
}

// A page shows the entries as of some commit since the read began. Applying a change again has no effect, so
// the result is current once all changes since then have been applied.
task<storage::entry_page> actor_storage::read(storage::entry_query query, std::uint32_t wanted,
                                              read_view view) {
  batch_list batches;
  for (const auto& pending : {committing_, waiting_})
    if (pending) batches.push_back(pending);
  const auto registration = reads_.insert(reads_.end(), &batches);
  KJ_DEFER(reads_.erase(registration));
  query.range.service = runtime_.service;
  query.range.key = key_.text;
  const auto oldest = version_;
  if (query.order == storage::entry_order::count_by_name)
    co_return co_await fetch_page(query, oldest, batches);
  storage::entry_page merged{.is_full = true};
  for (auto next = query; merged.is_full && merged.entries.size() < wanted;) {
    const auto* const uncommitted = view == read_view::current_turn && staged_ ? &staged_->own : nullptr;
    while ((uncommitted != nullptr && uncommitted->skip_erased(next)) ||
           std::ranges::any_of(batches, [&](const auto& pending) { return pending->own.skip_erased(next); }))
      continue;
    auto page = co_await fetch_page(next, oldest, batches);
    merged.is_full = page.is_full;
    storage::entry last;
    if (page.is_full) last = {.name = page.entries.back().name, .due = page.entries.back().due};
    continue_after(next, last);
    next.limit =
        std::max(next.limit, std::min(4 * next.limit, 1024u));  // many entries may have been erased singly
    std::ranges::move(page.entries, std::back_inserter(merged.entries));
    const auto* const bound = page.is_full ? &last : nullptr;
    for (const auto& pending : batches) pending->own.apply(merged.entries, query, bound);
    if (view == read_view::current_turn && staged_) staged_->own.apply(merged.entries, query, bound);
  }
  std::ranges::sort(merged.entries,
                    [&](const auto& left, const auto& right) { return precedes(left, right, query.order); });
  merged.is_full = merged.is_full || merged.entries.size() > query.limit;
  merged.entries.resize(std::min<std::size_t>(merged.entries.size(), query.limit));
  co_return merged;
}

// The store counts the stretches without pending changes. From each such change on, one page is read instead.
task<std::uint64_t> actor_storage::count(name_range names, read_view view) {
  constexpr std::uint32_t counted_per_page = 16384;  // so that a large range does not delay other reads
  std::uint64_t total = 0;
  while (names.first < names.end) {
    auto stretch = names;
    for (const auto* const changes : pending_changes(view))
      if (changes != nullptr) changes->own.exclude_from(stretch);
    const bool is_unchanged = stretch.first < stretch.end;
    storage::entry_query query{.range = {.first = names.first, .end = is_unchanged ? stretch.end : names.end},
                               .limit = is_unchanged ? counted_per_page : detail::item_scan::max_page_items};
    if (is_unchanged) query.order = storage::entry_order::count_by_name;
    const auto page = co_await read(query, 1, view);
    total += is_unchanged ? page.count : page.entries.size();
    names.first = page.is_full ? page.entries.back().name + '\0' : query.range.end;
  }
  co_return total;
}

task<storage::entry_page> actor_storage::fetch_page(storage::entry_query query, std::uint64_t oldest,
                                                    const batch_list& batches) {
  auto page = co_await runtime_.read(query, user_);
  const auto is_shown = [&](const auto& pending) { return pending->version == page->version; };
  if (!page) {
    fail(page.error().message);
  } else if (page->version != oldest && std::ranges::none_of(batches, is_shown)) {
    co_await check_for_rollback();
    fail(conflict_reason);
  }
  require_usable();
  co_return std::move(*page);
}

task<storage::entry_page> actor_storage::read_inbox(storage::entry_query query) {
  query.range.service = runtime_.service + std::string(inbox_suffix);
  query.range.key = key_.text;
  auto page = co_await runtime_.read(query, user_);
  if (!page) fail(page.error().message);
  require_usable();
  co_return std::move(*page);
}

// --- Writing -------------------------------------------------------------------------------------------

staged_changes& actor_storage::stage() {
  if (!staged_) {
    staged_ = std::make_unique<staged_changes>();
    staged_->head = head_;
  }
  return *staged_;
}

void actor_storage::seal() {
  if (!staged_) return;
  require_usable();
  enqueue();
  start_commits();
}

void actor_storage::seal_apart(const std::function<void()>& stage_entries) {
  auto of_turn = std::move(staged_);
  KJ_DEFER(staged_ = std::move(of_turn));
  stage_entries();
  seal();
}

void actor_storage::start_commits() {
  is_fence_waiting_ = false;
  if (!committing_) (commits_ = commit_batches()).start();
  if (gates_) gates_->set(gate());
}

void actor_storage::enqueue() {
  using row_action = staged_changes::row_action;
  const auto bytes = size_of(*staged_);
  if (bytes > max_turn_bytes)
    throw framework_error(code::resource_exhausted, name() + " cannot commit " + format_bytes(bytes) +
                                                        " of entries in one turn; the limit is " +
                                                        format_bytes(max_turn_bytes) +
                                                        ", so spread the work over several turns");
  const auto changes = std::move(staged_);
  auto& head = changes->head;
  head.term = term_;
  if (head_.is_deleted()) head.state_version = runtime_.state_version;
  if (changes->action == row_action::save || head.saved_at == 0)
    head.saved_at = std::max(head.saved_at, runtime_.store_time());
  if (changes->action == row_action::remove)
    head = {};
  else
    changes->schedule_cleanup(
        earlier_of(head.next_cleanup(), changes->action != row_action::keep ? head.removal_time() : 0));
  listener_.on_sealed(*changes);
  head_ = std::move(head);
  head_bytes_ = head_.memory_bytes();
  if (!cache_ && head_.may_have_entries &&
      changes->own.puts().lower_bound(entry_name(entry_kind::item)) !=
          changes->own.puts().lower_bound(entry_name(entry_kind::waiting_message)))
    cache_ = std::make_unique<entry_cache>();
  if (cache_) cache_->apply(changes->own);

  if (!waiting_) {
    waiting_ = std::make_shared<batch>();
    for (auto* const batches : reads_) batches->push_back(waiting_);
  }
  waiting_->own.merge(std::move(changes->own));
  waiting_->inbox.merge(std::move(changes->inbox));
  std::ranges::move(changes->sent, std::back_inserter(waiting_->sent));
  std::ranges::move(changes->on_durable, std::back_inserter(waiting_->on_durable));
  waiting_->bytes += bytes;
  waiting_->removes_row = changes->action == row_action::remove;
}

storage::row_update actor_storage::prepare_update(batch& next) const {
  // The first version is the current time, so that it differs from every version of a deleted row.
  next.version = next.removes_row ? 0 : version_ != 0 ? version_ + 1 : head_.saved_at;
  storage::row_update update{{runtime_.service, key_.text, *next.version, head_.serialize()}, version_};
  update.entries = next.sent;
  if (!next.own.empty())
    next.own.write_to(update, {.service = runtime_.service, .key = key_.text, .shard = shard_});
  if (!next.inbox.empty())
    next.inbox.write_to(
        update, {.service = runtime_.service + std::string(inbox_suffix), .key = key_.text, .shard = shard_});
  return update;
}

task<> actor_storage::commit_batches() {
  while (waiting_ && !failure_) {
    committing_ = std::move(waiting_);
    auto update = prepare_update(*committing_);
    const auto outcome = co_await runtime_.save(update, user_);
    if (!outcome || *outcome == storage::save_result::conflict) {
      ++(outcome ? runtime_.counters.save_conflicts : runtime_.counters.failed_saves);
      if (outcome) co_await check_for_rollback();
      co_return fail(outcome ? conflict_reason : outcome.error().message);
    }
    const auto committed = std::move(committing_);
    version_ = *committed->version;
    ++runtime_.counters.saves;
    for (const auto& report : committed->on_durable) report();
    if (gates_) gates_->set(gate());
    listener_.before_gates();
    committed->gate.resolve(true);
    listener_.after_gates();
    runtime_.receivers->wake(committed->sent);
  }
}

// Versions only grow, so a stored version below one that the store has confirmed proves a loss of data. The
// heartbeats miss a loss that contains none of them.
task<> actor_storage::check_for_rollback() {
  const auto confirmed = version_;
  storage::row query{runtime_.service, key_.text};
  const auto stored_row = co_await runtime_.load(query, user_);
  if (!failure_ && stored_row && stored_row->version != 0 && stored_row->version < confirmed)
    runtime_.ownership->report_rollback("the row of " + name() +
                                        " is older than a version that the store had confirmed");
}

gate_ptr actor_storage::gate() {
  if (is_fence_waiting_) start_commits();
  const auto& newest = waiting_ ? waiting_ : committing_;
  return newest ? gate_ptr(newest, &newest->gate) : nullptr;
}

std::shared_ptr<runtime::gate_source> actor_storage::gates() {
  if (!gates_) gates_ = std::make_shared<runtime::gate_source>();
  gates_->set(gate());
  return gates_;
}

task<> actor_storage::wait_until_durable() {
  if (!is_fence_waiting_) co_await wait_for_gate(gate());
  require_usable();
}

gate_ptr actor_storage::backpressure() const {
  return committing_ && waiting_ && waiting_->bytes >= max_waiting_bytes
             ? gate_ptr(committing_, &committing_->gate)
             : nullptr;
}

void actor_storage::reap() {
  if (commits_.done()) commits_ = {};
}

}  // namespace troupe::virtual_actors
