// One key's object in this node's memory, with the row that it stands on.
//
// Each save compares the version that was read or saved last. Where that fails, or nobody knows whether it
// did, this activation does not know the state any more, and has ended: the next call makes another.
#pragma once

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "virtual_actors/records.hpp"
#include "virtual_actors/runtime_context.hpp"
#include "virtual_actors/wait_list.hpp"

namespace troupe::virtual_actors {

class activation final : public activation_context {
 public:
  /// `in` and `counted` must outlive it.
  activation(const runtime_context& in, totals& counted, actor_key key, sharding::shard of,
             sharding::term during);
  activation(const activation&) = delete;
  ~activation();

  const actor_key& key() const { return key_; }
  sharding::shard shard() const { return shard_; }
  std::uint64_t version() const { return version_; }
  /// "bank.Account 'ann'"
  std::string name() const;
  std::string_view record() const { return record_.bytes(); }
  std::size_t state_bytes() const { return record_.bytes().size(); }
  /// Null until it is activated.
  virtual_actor* object() const { return object_.get(); }

  // --- In a turn ---------------------------------------------------------------------------------------

  /// Errors: unavailable, where the store is, or a later owner has saved; data_loss; failed_precondition.
  task<result<void>> load();
  /// Makes the object, and runs its hook. Throws what they do.
  task<> activate();
  /// One of the timers, reminders and spawned tasks that are due, if any is. Throws what that does.
  task<> fire();
  bool has_saved() const { return !superseded_.empty(); }
  bool has_unsaved_reminders() const { return cold_ && cold_->reminders_changed; }
  task<> save_reminders() {
    return save([](capnp::AnyPointer::Builder) {});
  }
  /// Last. What was not saved is forgotten.
  void end_turn();

  /// When there is something to fire.
  time_point next_alarm() const;
  /// Nothing is saved or answered any more. The first reason counts.
  void end(std::string why);
  /// Why it has ended; null while it has not.
  const std::string* ending() const { return ending_.get(); }

  capnp::AnyPointer::Reader state() const override { return record_.get().getState(); }
  task<> save(const std::function<void(capnp::AnyPointer::Builder)>& change) override;
  void set_timer(std::string_view name, std::optional<schedule> when) override;
  void set_reminder(std::string_view name, std::optional<schedule> when) override;
  void spawn(task<> what) override { cold_fields().spawned.push_back(std::move(what)); }

  /// The activation table's.
  struct entry {
    bool is_busy = false;
    bool is_held = false;    // it gets no further turn while its shard is closing
    bool is_listed = true;   // it counts as live, and `by_use` holds
    bool is_firing = false;  // a turn for its alarm waits, or is under way
    wait_list waiting;
    std::list<activation*>::iterator by_use;
    time_point used{};
    time_point moved{};  // `used`, when it got its place in `by_use`
    time_point turn_began{};
    time_point alarm = never;
    std::uint64_t calls = 0;
    std::size_t bytes = 0;  // as counted
  } notes;

 private:
  /// What most actors never have.
  struct extras {
    timer_set timers, reminders;
    bool reminders_changed = false;
    std::list<task<>> spawned;
  };

  extras& cold_fields();
  void require_turn(const char* what) const;
  task<> commit(actor_record next, std::uint64_t based_on);
  task<> fire_reminder(std::uint64_t wall);
  std::uint64_t timer_clock() const { return to_micros(in_.now().time_since_epoch()); }

  const runtime_context& in_;
  totals& counted_;
  actor_key key_;
  sharding::shard shard_;
  bool is_saving_ = false;
  bool is_active_ = false;  // its hook has ended
  sharding::term term_;
  std::uint64_t version_ = 0;
  actor_record record_;
  std::list<actor_record> superseded_;  // in this turn, which may still read them
  std::unique_ptr<std::string> ending_;
  std::unique_ptr<virtual_actor> object_;
  std::unique_ptr<extras> cold_;
};

}  // namespace troupe::virtual_actors
