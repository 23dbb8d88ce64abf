// Changes the cluster keys of running nodes, as `troupe keyring` does.
#pragma once

#include <string>

#include <troupe/admin.troupe.hpp>
#include <troupe/node.hpp>

#include "core/net/security/keys_fixture.hpp"
#include "membership/encryption/packet_aead.hpp"

namespace troupe::test {

/// Encrypts `command` with the primary key of `keys`, sends it to `target`, and returns the status code.
inline code send_key_command(const node& sender, const node& target, const security::keyring& keys,
                             const std::string& command) {
  security::packet_aead aead(target.cluster(), security::generate_salt(), 1);
  const auto encrypted = aead.seal(*keys.primary(), security::content_type::command,
                                   security::recipient::for_node(target.self()), 0,
                                   {reinterpret_cast<const std::byte*>(command.data()), command.size()});
  const auto reply =
      sender.client<admin::Admin>()
          .updateKeyring([&](auto params) {
            params.setCommand({reinterpret_cast<const kj::byte*>(encrypted.data()), encrypted.size()});
          })
          .to_node(target.self().node)
          .result()
          .wait();
  return reply ? code::ok : reply.error().code;
}

/// Installs `key_of(number)` on all `members`, and then makes it their primary key. They must hold
/// `key_of(1)`.
inline void use_new_key(std::initializer_list<const node*> members, std::uint8_t number) {
  for (const auto& command : {"install " + key_of(number).to_text(), "use " + id_of(number)})
    for (const auto* const member : members) {
      const auto status = send_key_command(*member, *member, keyring_of({1}), command);
      REQUIRE((status == code::ok || status == code::already_exists));  // Gossip may have been faster.
    }
}

}  // namespace troupe::test
