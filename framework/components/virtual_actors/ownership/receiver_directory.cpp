#include "virtual_actors/ownership/receiver_directory.hpp"

#include <utility>

#include "virtual_actors/ownership/due_scanner.hpp"
#include "virtual_actors/records/entries.hpp"
#include "virtual_actors/records/records.hpp"

namespace troupe::virtual_actors {

task<result<bool>> receiver_directory::shares_store(std::string service) {
  if (service == runtime_.service || services_[service].shares_store) co_return true;
  const storage::scan_range heartbeats{.service = service + std::string(heartbeat_suffix), .limit = 1};
  const auto rows = co_await runtime_.scan(heartbeats, store_user::call);
  if (!rows) co_return rows.error();
  co_return services_[service].shares_store = !rows->empty();
}

void receiver_directory::wake(const std::vector<storage::entry>& messages) {
  if (messages.empty()) return;
  const auto next_scan =
      runtime_.store_time() + to_micros(due_scanner::idle_interval + due_scanner::interval);
  for (const auto& message : messages) {
    const auto suffix = message.service.find(inbox_suffix);
    const auto due = suffix != std::string::npos ? 0 : message.due;
    if (due <= next_scan)
      services_[message.service.substr(0, suffix)].unsent.insert({message.key, message.shard, due});
  }
  for (auto& [name, service] : services_)
    if (!service.unsent.empty() && service.sending.done())
      (service.sending = send_wakeups(name, service)).start();
}

task<> receiver_directory::send_wakeups(const std::string& name, receiver_service& service) {
  if (runtime_.now() >= service.next_refresh) {
    storage::row query{.service = name + std::string(directory_suffix), .version = service.version};
    const auto stored_row = co_await runtime_.load(query);
    service.next_refresh = runtime_.now() + due_scanner::interval;
    if (stored_row && std::exchange(service.version, stored_row->version) != stored_row->version) {
      service.owners.clear();
      if (const auto directory = parse_directory(stored_row->bytes, runtime_.shards))
        for (const auto& assignment : directory->shards) service.owners.push_back(assignment.owner);
    }
  } else {
    co_await yield_to_queue();  // lets commits that finish together share a call
  }
  std::map<node_id, std::vector<wakeup>> by_owner;
  for (const auto& actor : std::exchange(service.unsent, {}))
    by_owner[actor.shard < service.owners.size() ? service.owners[actor.shard] : runtime_.self].push_back(
        actor);
  for (auto& [owner, actors] : by_owner)
    if (owner) runtime_.send_wakeups(owner, name, std::move(actors));
}

}  // namespace troupe::virtual_actors
