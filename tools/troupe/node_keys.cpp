#include "node_keys.hpp"

#include <algorithm>

#include "wire/text.hpp"

namespace troupe::command {

using wire::text_of;

const key_status* node_keys::find(const std::string& id) const {
  const auto found = std::find_if(keys.begin(), keys.end(), [&](const auto& key) { return key.id == id; });
  return found == keys.end() ? nullptr : &*found;
}

std::vector<node_keys> fetch_node_keys(const connection& cluster) {
  std::vector<node_keys> keyrings;
  for (const auto& member : cluster.live_members()) {
    auto& entry = keyrings.emplace_back();
    entry.node = member.name;
    entry.process = member.id;
    const auto reply =
        cluster.admin().keyring().to_node(member.id.node).timeout(admin_call_timeout).result().wait();
    if (!reply) continue;
    entry.reachable = true;
    entry.encrypted = reply->getEncrypted();
    entry.file = text_of(reply->getFile());
    entry.file_error = text_of(reply->getError());
    for (const auto key : reply->getKeys())
      entry.keys.push_back({text_of(key.getId()), text_of(key.getState()), key.getPrimary()});
  }
  std::sort(keyrings.begin(), keyrings.end(), [](const auto& a, const auto& b) { return a.node < b.node; });
  return keyrings;
}

}  // namespace troupe::command
