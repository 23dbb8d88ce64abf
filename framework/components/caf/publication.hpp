// The CAF actor that is currently published for one service of a node.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <troupe/caf.hpp>

#include "node/node_impl.hpp"

namespace troupe::detail {

inline bool is_alive(const caf::actor& actor) {
  return actor && !actor->getf(caf::abstract_actor::is_terminated_flag);
}

/// Thread-safe.
class publication : public std::enable_shared_from_this<publication> {
 public:
  /// `spawn` is null unless Troupe replaces an actor that has exited.
  explicit publication(actor_factory spawn) : spawn_(std::move(spawn)) {}

  bool is_supervised() const { return spawn_ != nullptr; }
  /// Returns null if the actor has exited.
  caf::actor actor() const;
  /// Also returns an actor that has exited, whose monitors still learn the reason. Null after `release`.
  caf::actor latest_actor() const;
  /// Returns false, and does nothing, if the previous actor is still alive.
  bool try_set_actor(const caf::actor& actor);
  /// Spawns an actor unless one is alive. REQUIRES: `is_supervised()`.
  void ensure_actor();
  /// Lets the actor exit if nothing else refers to it.
  void release();
  /// Returns why there is no actor, or an empty string. Sets `changed` when that changes.
  std::string watch(const oneshot<bool>& changed);

 private:
  void on_exit(const caf::actor_addr& exited, const caf::error& reason);
  void set_problem(std::string problem);

  const actor_factory spawn_;
  std::mutex spawn_mutex_;
  mutable std::mutex mutex_;  // guards the remaining members
  caf::actor actor_;
  std::string problem_;
  std::vector<oneshot<bool>> watchers_;
};

/// Returns null unless `host` has published an actor as `service`.
publication_ptr find_publication(const managed_node& host, const std::string& service);

}  // namespace troupe::detail
