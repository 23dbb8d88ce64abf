// One replica's hold on its shards: for which it may answer now, which it should hand over, and what it wants
// the directory to say.
//
// A replica enrols itself. A holder lets go of a shard that should be another's, once no actor of it is left;
// or the holder is evicted, by a replica whose view says that it is dead. So membership decides only when
// something is tried, and the store what is so.
//
//   open --its time to move--> closing --no turn under way--> emptying --no actor left--> released
//     ^-----a turn takes long-----'
//
// Leases (Gray and Cheriton 1989) are renewed by reading: a replica that has begun to read the directory at
// t, and found a shard its own, answers until t + lease. The next holder after an eviction waits a tenth
// longer, from when it has read of that. No two clocks are compared.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/virtual_actors/sharding/options.hpp>

#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/sharding/membership_snapshot.hpp"
#include "virtual_actors/sharding/split_brain_resolver.hpp"

namespace troupe::sharding {

enum class shard_status : std::uint8_t {
  serving,
  waiting,    // it is this replica's, but is being handed over, or a lease is in the way
  elsewhere,  // by the directory as it was read last
  unsure,     // `doubt` says why
};

enum class access_mode : bool { read, save };
enum class phase : std::uint8_t { open, closing, emptying, released };

class shard_lease_manager {
 public:
  /// `life` as replica::life.
  shard_lease_manager(node_id self, std::uint64_t life, const options& settings,
                      std::uint32_t shards = shard_count);

  // --- What it learns ------------------------------------------------------------------------------

  void see(membership_snapshot latest, time_point now);
  /// The store has had this directory at some time since `asked`, by a read or by a write of this replica's.
  /// Gives the shards whose term here is over: their actors must end at once.
  /// REQUIRES: it has as many shards as this, and is not older than the last one.
  std::vector<shard> learn(directory stored, time_point asked, time_point now);
  /// The same, of the one that it has.
  void confirm(time_point asked) { lease_ends_ = std::max(lease_ends_, asked + settings_.lease); }
  /// It hands over all that it has, and takes nothing any more.
  void leave();

  // --- What it wants -------------------------------------------------------------------------------

  /// What should be written in place of `known()`, if anything. With consistency::none it is to be learnt
  /// without that. `wall`: microseconds since 1970.
  std::optional<directory> proposal(time_point now, std::uint64_t wall) const;
  /// Closes the shards whose time to move has come, those without actors at once, and opens those again that
  /// have not become quiet. Gives whether any has yet to move.
  bool pace(time_point now, const std::function<bool(shard)>& has_actors);
  /// To its next phase. REQUIRES: it is closing or emptying.
  void advance(shard which);
  /// Whether a closing shard is served all the same, for now.
  void allow_turns_while_closing(shard which, bool is) { seats_[which].allows_turns = is; }

  // --- Seeing --------------------------------------------------------------------------------------

  shard_status standing_of(shard which, time_point now) const;
  /// Whether the answer of a turn may leave. Of a save that the next owner may not have loaded, none does.
  bool may_answer(access_mode of, time_point now) const { return !needs_lease(of) || now < lease_ends_; }
  bool needs_lease(access_mode of) const {
    return settings_.consistency >= (of == access_mode::save ? consistency::fence : consistency::lease);
  }
  phase phase_of(shard which) const { return seats_[which].phase; }
  /// 0 where it is not held here.
  term term_of(shard which) const { return seats_[which].term; }
  /// Why it answers for no key, as the end of a sentence.
  std::string doubt(time_point now) const;
  /// What somebody should see to if it lasts, the same way; empty: nothing.
  std::string trouble(time_point now) const;
  bool is_enrolled() const { return is_enrolled_in(known_); }
  /// It is in a minority, and refuses for that.
  bool is_outnumbered(time_point now) const;
  bool has_left() const;
  const directory& known() const { return known_; }
  /// Empty for nobody; its id where no name is known.
  std::string name_of(node_id node) const;

 private:
  struct seat {
    sharding::term term = 0;
    sharding::phase phase = phase::open;
    bool allows_turns = false;
    std::uint8_t reopened = 0;
    time_point usable{};  // from then on no former holder answers
    time_point next{};    // open: it is not closed before; closing: it is opened again then
  };

  bool is_enrolled_in(const directory& that) const;
  bool may_enrol(time_point now) const;
  bool may_evict(time_point now) const;
  bool is_gone(const replica& other, time_point now) const;
  /// A replica in the view that is not in the directory; null where there is none.
  const peer* unenrolled() const;
  bool should_move(shard which) const;
  void note_strangers(time_point now);
  void amend(directory& next, time_point now) const;
  void follow_view(directory& next) const;

  node_id self_;
  std::uint64_t life_;
  options settings_;
  membership_snapshot view_;
  split_brain_resolver majority_;
  directory known_;
  std::vector<node_id> placed_;  // among the bidders of `known_`
  std::vector<seat> seats_;
  std::map<identity, time_point> strangers_;  // enrolled, and not in the view since then
  time_point lease_ends_{};
  std::optional<time_point> evicted_;
  time_point on_probation_until_{};
  duration move_every_{0};
  time_point next_move_{};
  bool is_leaving_ = false;
};

}  // namespace troupe::sharding
