#include "membership/join_handshake.hpp"

#include <utility>

namespace troupe::membership {

std::optional<membership::member> join_handshake::find_duplicate(const observer_view& view) {
  const auto found = view.members().find(shared_.self.node());
  if (found == view.members().end() || !membership::is_live(found->second.state) ||
      found->second.address == shared_.address)
    return std::nullopt;
  phase_ = phase::pinging;
  duplicate_address_ = found->second.address;
  return found->second;
}

error join_handshake::name_taken_error() const {
  return {code::already_exists, "a node named '" + shared_.name + "' is already running in cluster " +
                                    shared_.cluster + " at " + to_string(duplicate_address_) +
                                    "; choose another name, or stop that node first"};
}

bool join_handshake::fail(error reason) {
  if (failure_) return false;
  failure_ = std::move(reason);
  return true;
}

}  // namespace troupe::membership
