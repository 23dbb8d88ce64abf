// What others say, and what becomes of it here.
//
// Which of two claims holds is precedence.hpp's. Here are the consequences: what is put into the table, what
// is told on, what the owner of this node hears, and what the other parts have to do with it (a `lesson`).
#pragma once

#include <cstdint>

#include <troupe/base/ids.hpp>
#include <troupe/membership/swim/message.hpp>
#include <troupe/membership/swim/options.hpp>

#include "membership/swim/failure_detector.hpp"
#include "membership/swim/member_table.hpp"
#include "membership/swim/update_source.hpp"

namespace troupe::membership {

struct swim_context;

/// No clock shows it, in 146,000 years: beyond it there would be none left for the next life.
inline constexpr std::uint64_t epoch_max = std::uint64_t{1} << 62;

/// True when what is said is within its bounds.
bool is_plausible(const update& fact, const options& settings);

/// What a fact means to others than the table.
struct lesson {
  enum class ending : std::uint8_t {
    none,
    superseded,  // another process has this node's name
  };
  /// It is over with this node.
  ending end = ending::none;
  endpoint successor;  // superseded: where the other process listens
  epoch outlived;      // of this node, though it lives: this life needs a later one
  node_id suspected;   // newly, by a packet: this node may be a witness
  node_id unjust;      // cleared of a suspicion that was this node's own: packets to or from it may get lost
  node_id gone;        // dead or left now
};

class state_merger {
 public:
  lesson learn(const update& fact, const update_source& how, failure_detector& judged,
               const swim_context& at);
  /// That somebody is dead or has left, and no more than that.
  lesson learn_tombstone(const sync_digest& stone, const update_source& how, failure_detector& judged,
                         const swim_context& at);

 private:
  struct transition;

  lesson learn_of_self(const update& fact, const swim_context& at);
  void refute(std::uint64_t incarnation, const swim_context& at);
  void learn_of_stranger(const update& fact, const update_source& how, const swim_context& at);
  bool has_room_for(const update& fact, const swim_context& at);
  bool is_rather_a_suspicion(const known_node& known, const update& fact, const update_source& how,
                             const swim_context& at) const;
  lesson suspect_the_dead(known_node& known, const update& fact, const update_source& how,
                          failure_detector& judged, const swim_context& at);
  lesson replace(known_node& held, const update& fact, const update_source& how, failure_detector& judged,
                 const swim_context& at);
  static void overwrite(known_node& held, const update& fact, const swim_context& at);
  static void report(const known_node& known, const update& fact, const transition& from,
                     const swim_context& at);
  static void learn_document(known_node& known, const update& fact, const update_source& how,
                             const swim_context& at);
  static bool adopt_document(known_node& known, const update& fact, const swim_context& at);

  bool told_full_ = false;  // the note about max_members is written once
};

}  // namespace troupe::membership
