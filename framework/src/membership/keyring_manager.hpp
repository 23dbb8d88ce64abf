// Keeps the keys that gossip is sealed with: the rules are security::gossip_encryption's, here is what they
// need of the world. What happens to the ring is logged, and written to a file, by a thread of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "membership/gossip_options.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"
#include "security/gossip_encryption.hpp"

namespace troupe::membership {

class keyring_manager final : private security::gossip_encryption::owner {
 public:
  /// `later` posts to the owner.
  keyring_manager(const runtime::node_context& shared, const gossip_options& options, runtime::poster later);
  /// Waits for the file that is being written.
  ~keyring_manager() override;

  security::gossip_encryption& seal() { return seal_; }
  const security::gossip_encryption& seal() const { return seal_; }
  /// Says in the log what is protected, and loudly what is not.
  void announce() const;
  /// See security::gossip_encryption.
  result<std::string> obey(security::bytes_view order);
  /// Forgets keys when it is time: to be called now and then.
  void look_at_age();

  struct report {
    std::vector<security::ring_entry> keys;  // without their bytes
    std::optional<security::key_id> primary;
    std::string kept;     // where; empty: in memory only
    std::string problem;  // of the last attempt to keep them
  };
  report inspect() const;

 private:
  void on_notice(severity how, const std::string& text) override;
  void on_ring_changed(const security::keyring& now) override;
  void keep();

  const runtime::node_context& shared_;
  runtime::poster later_;
  std::string file_;  // empty: none is written
  std::function<void(const security::keyring&)> changed_;
  security::gossip_encryption seal_;
  std::thread writer_;
  enum class writing : std::uint8_t { idle, busy, busy_and_outdated } writing_ = writing::idle;
  std::string write_problem_;
};

}  // namespace troupe::membership
