// The commands with which an operator lists and changes the virtual actors of one service. None of them
// activates an actor, so they also work if its constructor or `on_activate` fails. Keys are formatted as
// activation_stats.hpp describes. See guides/managing-actors.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "virtual_actors/activation_manager.hpp"

namespace troupe::virtual_actors {

struct listed_actor {
  std::string key;
  std::size_t bytes = 0;  // size of the stored row
  std::uint64_t saved_at = 0;
  std::optional<error> damage;
};

struct actor_page {
  std::vector<listed_actor> actors;
  std::string cursor;     // selects the next page; empty if this is the last one
  std::uint64_t now = 0;  // the time of the reminder clock
};

/// Reads one page of actors from the store, and omits those that have been deleted. An empty `cursor` selects
/// the first page. Fails with the store's error.
task<result<actor_page>> list_actors(const runtime_context& runtime, const interface_descriptor& interface,
                                     std::string cursor);

/// A reminder, or a message that its receiver has not applied yet. See `PendingItem` in actor_admin.capnp.
struct pending_item {
  std::string key;
  std::string reminder;
  std::uint64_t message = 0;
  std::string target, sender;
  std::uint64_t due = 0;
  retry_state retry;
};

struct pending_page {
  std::vector<pending_item> items;
  std::string cursor;     // selects the next page; empty if this is the last one
  std::uint64_t now = 0;  // the time of the reminder clock
};

struct pending_query {
  std::optional<std::string> only_key;
  bool is_dead_only = false;
  std::string cursor;
};

/// Reads one page of pending items from the store. Fails with `invalid_argument` if the key is invalid, or
/// with the store's error.
task<result<pending_page>> list_pending(const runtime_context& runtime, const interface_descriptor& interface,
                                        pending_query query);

struct operator_command {
  enum class kind : std::uint8_t { deactivate, delete_actor, cancel, retry };

  kind action = kind::deactivate;
  std::string key_text;
  // For `cancel` and `retry`: the id of a message, or 0 and the name of a reminder.
  std::uint64_t message = 0;
  std::string reminder;
  time_point deadline = never;  // the command does not start after this time
};

/// Runs `command` as a turn of the actor. idl/troupe/actor_admin.capnp documents effects and errors.
task<result<void>> run_operator_command(activation_manager& manager, const interface_descriptor& interface,
                                        operator_command command);

}  // namespace troupe::virtual_actors
