// One virtual actor's view of the store: its head row, its entries, and the changes on their way there.
//
// A change passes through three steps:
// 1. A turn *stages* it. Only that turn sees it, and a failure of the turn discards it.
// 2. The turn *seals* it. Later turns see it, and it joins the batch that is waiting to be committed.
// 3. The batch is *committed* with a compare-and-set of the head row, as soon as the previous batch is
//    durable. Its gate (output_gate.hpp) then opens.
//
// If a commit conflicts or its outcome is unknown, the data in memory may be stale. The storage then fails
// for good, no further gate opens, and the next call creates a new activation.
//
// Such a commit, or one of an evicted owner, may still reach the store later. The next activation therefore
// *fences* it: it saves the row before it reveals anything, so that one of the two commits conflicts.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/output_gate.hpp"
#include "virtual_actors/instance/runtime_context.hpp"
#include "virtual_actors/records/actor_record.hpp"
#include "virtual_actors/records/change_set.hpp"
#include "virtual_actors/records/entry_cache.hpp"
#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/transaction/call_log.hpp"
#include "virtual_actors/transaction/suspects.hpp"

namespace troupe::virtual_actors {

/// What an entry costs the store apart from its bytes.
inline constexpr std::size_t entry_overhead = 256;

inline std::size_t size_of(const storage::entry_page& page) {
  std::size_t bytes = 0;
  for (const auto& entry : page.entries) bytes += entry.bytes.size();
  return bytes;
}

using gate_ptr = std::shared_ptr<runtime::output_gate>;
/// Whether a read includes the changes of the turn that is running.
enum class read_view : bool { finished_turns, current_turn };

/// Waits until `gate`, which may be null, is resolved. A cancellation does not interrupt the wait.
task<> wait_for_gate(gate_ptr gate);

struct entry_changes {
  change_set own, inbox;
  std::vector<storage::entry> sent;               // messages for the receivers' entries
  std::vector<std::function<void()>> on_durable;  // they count and log what has been committed
};

struct staged_changes : entry_changes {
  enum class row_action : std::uint8_t {
    save,
    tidy,    // saves the row, but does not count as a use of the actor
    keep,    // like `tidy`, for a row that cannot be removed because the actor has entries
    remove,  // REQUIRES: all earlier changes are durable
  };

  /// Makes the cleanup entry due at `due` or earlier. 0 means never.
  void schedule_cleanup(std::uint64_t due);

  actor_record head;
  row_action action = row_action::save;
};

/// Returns the update that replaces `row` without an activation, and makes the actor's owner load it.
storage::row_update replace_head(const storage::row& row, actor_record head, sharding::shard shard,
                                 std::uint64_t now);

/// Functions that read the store throw `application_error` if the storage has failed or fails meanwhile.
class actor_storage {
 public:
  class listener {
   public:
    virtual void on_sealed(const staged_changes& changes) = 0;
    /// These two are called after a commit and when the storage fails: one before the gates are resolved, and
    /// the other afterwards.
    virtual void before_gates() = 0;
    virtual void after_gates() = 0;

   protected:
    ~listener() = default;
  };

  /// The references must outlive this object.
  actor_storage(const runtime_context& runtime, listener& owner, actor_key key, sharding::shard shard_id,
                sharding::term owner_term);
  actor_storage(const actor_storage&) = delete;
  ~actor_storage();

  const runtime_context& runtime() const { return runtime_; }
  actor_totals& counters() const { return runtime_.counters; }
  const actor_key& key() const { return key_; }
  sharding::shard shard() const { return shard_; }
  /// Sets the user of the next store operations.
  void set_user(store_user user) { user_ = user; }
  /// Returns a name for messages, such as "bank.Account 'ann'".
  std::string name() const;
  std::size_t memory_bytes() const { return head_bytes_ + (cache_ ? cache_->bytes() : 0); }

  // --- Reading ---------------------------------------------------------------------------------------

  /// Loads the head row. Fails with `unavailable` if the store is unavailable, or if a replica that has since
  /// taken over the actor has saved it. Fails with `data_loss` if the row is corrupt.
  task<result<void>> load();
  bool is_loaded() const { return is_loaded_; }
  /// Returns true if the actor has no row, and none is being written.
  bool is_new() const { return version_ == 0 && !committing_; }
  const actor_record& head(read_view view = read_view::finished_turns) const {
    return view == read_view::current_turn && staged_ ? staged_->head : head_;
  }
  /// Returns what `get` would, or nothing if that needs a read of the store.
  std::optional<entry_cache::value> peek(const std::string& name, read_view view) const;
  /// Returns the bytes of an entry, or nothing if it does not exist. Not for messages, which others write.
  task<entry_cache::value> get(std::string name, read_view view = read_view::current_turn);
  /// Reads up to `query.limit` entries, and at least `wanted` unless there are fewer. Ignores the service and
  /// the key in `query`.
  task<storage::entry_page> read(storage::entry_query query, std::uint32_t wanted,
                                 read_view view = read_view::current_turn);
  task<std::uint64_t> count(name_range names, read_view view);
  /// Reads one page of the inbox as the store has it, without the changes that are not durable yet.
  task<storage::entry_page> read_inbox(storage::entry_query query);

  // --- Writing ---------------------------------------------------------------------------------------

  /// Returns the current turn's changes, and starts with a copy of the head if there are none yet.
  staged_changes& stage();
  /// Returns the current turn's changes, or null.
  const staged_changes* staged() const { return staged_.get(); }
  void discard() { staged_.reset(); }
  /// Seals the staged changes, if there are any, and starts a commit unless one is in progress. Throws
  /// `application_error` if the storage has failed, or if the changes are too large.
  void seal();
  /// Seals only the entries that `stage_entries` stages. The turn's other changes stay staged.
  void seal_apart(const std::function<void()>& stage_entries);

  /// Returns the gate that opens when all sealed changes are durable, or null if they are.
  gate_ptr gate();
  std::shared_ptr<runtime::gate_source> gates();
  /// Waits until the changes of the turns are durable. Throws `application_error` if the storage fails.
  task<> wait_until_durable();
  /// Returns the gate that a turn must wait for because too much is waiting to be committed, or null.
  gate_ptr backpressure() const;
  /// Frees the memory of finished commits. Must not be called by a `listener`.
  void reap();

  /// Makes the storage fail. If this is called more than once, the first `reason` is kept.
  void fail(std::string reason);
  /// Returns why the storage has failed, or null if it has not.
  const std::string* failure() const { return failure_.get(); }
  /// Throws `application_error` if the storage has failed.
  void require_usable() const;

 private:
  struct batch : entry_changes {
    runtime::output_gate gate;
    std::size_t bytes = 0;
    bool removes_row = false;
    std::optional<std::uint64_t> version;  // set when the commit starts
  };
  using batch_list = std::vector<std::shared_ptr<const batch>>;

  /// Returns the changes that the store may not have, newest first. Any may be null.
  std::array<const entry_changes*, 3> pending_changes(read_view view) const {
    return {view == read_view::current_turn ? staged_.get() : nullptr, waiting_.get(), committing_.get()};
  }
  bool needs_fence() const;
  void abandon_commits();
  /// Moves the staged changes to the waiting batch.
  void enqueue();
  void start_commits();
  storage::row_update prepare_update(batch& next) const;
  task<> commit_batches();
  task<> check_for_rollback();
  /// Reads one page, and checks that it shows the row at version `oldest` or after one of `batches`.
  task<storage::entry_page> fetch_page(storage::entry_query query, std::uint64_t oldest,
                                       const batch_list& batches);

  const runtime_context& runtime_;
  listener& listener_;
  actor_key key_;
  sharding::shard shard_;
  store_user user_ = store_user::call;
  bool is_loaded_ = false;
  bool is_fence_waiting_ = false;  // for the first change or the first use of `gate`, to save a commit
  sharding::term term_;
  std::uint64_t version_ = 0;  // of the last row that was loaded or committed
  actor_record head_;          // includes all sealed changes
  std::size_t head_bytes_ = 0;
  std::unique_ptr<staged_changes> staged_;
  std::shared_ptr<batch> committing_, waiting_;
  /// For each read in progress, the batches that its pages may or may not show.
  std::list<batch_list*> reads_;
  std::shared_ptr<runtime::gate_source> gates_;
  std::unique_ptr<entry_cache> cache_;
  std::unique_ptr<std::string> failure_;
  task<> commits_;
};

}  // namespace troupe::virtual_actors
