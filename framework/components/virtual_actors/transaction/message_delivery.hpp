// Delivers the durable messages of one virtual actor, one at a time. See guides/durable-messages.md.
//
// The owner runs a message by calling itself, so authorization, interceptors and metrics apply as to any
// call. The handler's commit deletes the message, which therefore takes effect once.
//
// A message that fails leaves the inbox and becomes an entry that is due at its next attempt. Until it is
// resolved, a *hold* diverts the later messages of its sender. They then return to the inbox in order.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "virtual_actors/records/durable_message.hpp"
#include "virtual_actors/transaction/actor_storage.hpp"

namespace troupe::virtual_actors {

/// A message and the place where it is stored.
struct located_message {
  durable_message message;
  std::string name;
  bool is_in_inbox = false;
};

/// Stages the removal of `found`, and lets the messages that wait behind it continue.
void remove_message(actor_storage& stored, const located_message& found);
/// Logs and counts a reminder or message, named by `subject`, once it is committed as a dead letter.
void report_dead_letter(actor_storage& stored, const std::string& subject, const retry_state& retry);

/// Except for the first group, the functions belong to a turn, and throw as those of `actor_storage` do.
class message_delivery {
 public:
  /// `stored` must outlive this object. `on_ready` is called if `has_work` may have changed outside a turn.
  message_delivery(actor_storage& stored, std::function<void()> on_ready)
      : stored_(stored), on_ready_(std::move(on_ready)) {}

  /// Records that the store may have new messages.
  void expect_messages() { may_have_messages_ = true; }
  void on_sealed(const staged_changes& changes);
  /// Returns true if `advance` has something to do.
  bool has_work() const;
  bool is_delivering() const { return delivery_ != nullptr; }
  /// Returns the size of the page of messages that was last read.
  std::size_t page_bytes() const { return page_bytes_; }
  /// Returns the gate for which the inbox is waiting before it reads more messages, or null.
  gate_ptr gate_before_next_page() const {
    return page_.empty() && may_have_messages_ ? last_change_ : nullptr;
  }

  /// Records the outcome of the delivery that has ended, or starts the next one.
  task<> advance();
  /// Acts on a due entry of the kind `message` or `hold`. REQUIRES: `!is_delivering()`.
  task<> run_due(storage::entry due);

  // The turn of a message's handler calls these functions.

  std::string describe_delivery() const { return delivery_->message.describe(); }
  /// Returns the time by which the handler must commit, or 0 if `token` does not belong to the current
  /// delivery.
  std::uint64_t accept(std::uint64_t token);
  /// Stages that the handler commits changes before it has finished.
  void record_early_commit();
  void record_success();
  /// Commits that the attempt has failed, or that it could not start.
  task<> record_failure(const error& failure);

 private:
  struct delivery : located_message {
    std::uint64_t token = 0, deadline = 0;
    bool has_started = false;  // the handler or `on_activate`
    bool is_removed = false;   // a sealed change has settled the attempt
    std::optional<error> failure;
    bool is_refused = false;   // the failure lies with this node, and uses up no attempt
    bool is_rejected = false;  // the handler has rejected the message itself, so it is not retried
    bool has_ended = false;
    task<> call;
  };

  task<> start_next();
  /// Returns false after diverting `message`, if its sender is held.
  task<bool> passes_hold(const located_message& found);
  task<> start(located_message found, std::uint64_t due_since);
  task<> run_call(delivery& current);
  void clear_suspicion();
  task<> settle();
  /// Stages that `found` is retried later, or that it is a dead letter.
  task<> set_aside(located_message found);
  task<> release_hold(const storage::entry& hold);
  void update_in_place(const located_message& found);
  /// Returns nothing after turning `stored` into a dead letter, if it is corrupt.
  std::optional<located_message> parse(storage::entry entry, bool is_in_inbox);

  actor_storage& stored_;
  std::function<void()> on_ready_;
  std::list<storage::entry> page_;
  std::uint64_t read_at_ = 0;  // when the next message was read from the store
  std::size_t page_bytes_ = 0;
  std::uint32_t pages_read_ = 0;
  bool may_have_messages_ = false;
  bool has_changed_ = false;  // the inbox has changed since `last_change_` was set
  gate_ptr last_change_;      // the store shows the inbox as it is once this gate has opened
  std::unique_ptr<delivery> delivery_;
};

}  // namespace troupe::virtual_actors
