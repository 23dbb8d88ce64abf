#include "membership/join_handshake.hpp"

#include <utility>

namespace troupe::membership {

std::optional<membership::member> join_handshake::find_namesake() {
  const auto found = seen.members().find(shared_.self.node());
  if (found == seen.members().end() || !membership::is_live(found->second.state) ||
      found->second.address == shared_.address)
    return std::nullopt;
  phase_ = phase::asking;
  return found->second;
}

error join_handshake::taken() const {
  return {code::already_exists, "a process named '" + shared_.name + "' lives in cluster " + shared_.cluster +
                                    " already, at " +
                                    to_string(seen.members().at(shared_.self.node()).address) +
                                    ": give this one another name, or stop that one first"};
}

bool join_handshake::bar(error why) {
  if (barred_) return false;
  barred_ = std::move(why);
  return true;
}

}  // namespace troupe::membership
