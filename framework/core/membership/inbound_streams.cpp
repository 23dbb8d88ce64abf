#include "membership/inbound_streams.hpp"

#include <algorithm>
#include <utility>

#include "membership/codec/gossip_codec.hpp"

namespace troupe::membership {

namespace {

constexpr std::size_t max_inbound_syncs = 1024;
constexpr std::size_t max_address_checks = 64;

/// Checks a message of a sync against the sender's certificate. Errors: permission_denied.
result<void> authorize_sync(const principal& sender, const sync_message& message) {
  if (sender.kind != principal_kind::node)
    return {code::permission_denied,
            to_string(sender) + " is not a node, so it may only subscribe to the member list"};
  if (message.from.node != node_id_of(sender.cluster, sender.name))
    return {code::permission_denied,
            to_string(sender) + " may not send membership messages on behalf of another node"};
  return {};
}

}  // namespace

void inbound_streams::on_message(std::uint64_t stream_id, const std::optional<principal>& peer,
                                 std::span<const std::byte> message, responder respond, time_point now,
                                 actions& out) {
  auto& stream = streams_[stream_id];
  stream.respond = std::move(respond);
  stream.encryption.is_certified_client = peer && peer->kind != principal_kind::node;
  std::vector<std::byte> final_message;
  const auto plaintext = encryption_.decrypt(stream.encryption, message, final_message);
  const auto request = plaintext ? decode_sync(*plaintext, cluster_hash_) : plaintext.error();
  const auto status = !request ? result<void>(request.error())
                      : request->kind == sync_kind::subscribe
                          ? subscribe(stream_id, *request, now)
                          : receive_sync(stream_id, peer, *request, now, out);
  if (status) return;
  ++malformed_count_;
  close(stream_id, status.error().message, std::move(final_message));
}

result<void> inbound_streams::subscribe(std::uint64_t stream_id, const sync_message& message,
                                        time_point now) {
  if (message != sync_message{.kind = sync_kind::subscribe} || syncs_.contains(stream_id))
    return {code::invalid_argument, "a request for the member list must be empty, and not part of a sync"};
  feed_.request(stream_id, now);
  return {};
}

result<void> inbound_streams::receive_sync(std::uint64_t stream_id, const std::optional<principal>& peer,
                                           const sync_message& message, time_point now, actions& out) {
  if (peer)
    if (auto authorized = authorize_sync(*peer, message); !authorized) return authorized;
  if (feed_.contains(stream_id))
    return {code::permission_denied, "a subscription can only read the member list"};
  if (waiting_.contains(stream_id))
    return {code::failed_precondition, "received a membership sync message before the response to the first"};
  if (!syncs_.contains(stream_id)) {
    if (syncs_.size() >= max_inbound_syncs) {
      ++rejected_count_;
      close(stream_id, "the limit of " + std::to_string(max_inbound_syncs) +
                           " concurrent inbound membership exchanges is reached");
      return {};
    }
    syncs_.emplace(stream_id, open_sync{swim_.serve_sync(), now + sync_timeout});
    if (const auto ping = swim_.address_check_for(message))
      return check_address(stream_id, message, *ping, now, out), result<void>();
  }
  return continue_sync(stream_id, message, now, out);
}

void inbound_streams::check_address(std::uint64_t stream_id, const sync_message& opening,
                                    const actions::tcp_ping& ping, time_point now, actions& out) {
  // This node could reach the address if it is on the same machine, but the other members could not.
  if (ping.address.is_loopback() && !swim_.self().attributes->address.is_loopback())
    return reject_as_unreachable(stream_id);
  if (waiting_.size() >= max_address_checks)
    return send(stream_id, swim_.reject_as_busy(syncs_.at(stream_id).session, now, out));
  if (std::ranges::none_of(waiting_, [&](const auto& entry) { return entry.second.from == ping.target; }))
    out.address_checks.push_back(ping);
  waiting_.emplace(stream_id, opening);
}

void inbound_streams::reject_as_unreachable(std::uint64_t stream_id) {
  syncs_.at(stream_id).session.reject();
  send(stream_id, {.kind = sync_kind::unreachable, .from = swim_.self().id});
}

void inbound_streams::on_address_checked(identity joiner, bool is_reachable, time_point now, actions& out) {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    const auto entry = next++;
    if (entry->second.from != joiner) continue;
    const auto checked = waiting_.extract(entry);
    const auto stream_id = checked.key();
    if (!syncs_.contains(stream_id)) continue;
    if (!is_reachable) {
      reject_as_unreachable(stream_id);
    } else if (const auto status = continue_sync(stream_id, checked.mapped(), now, out); !status) {
      ++malformed_count_;
      close(stream_id, status.error().message);
    }
  }
}

void inbound_streams::on_key_missing(identity joiner) {
  std::erase_if(waiting_, [&](const auto& entry) {
    if (entry.second.from != joiner) return false;
    if (syncs_.contains(entry.first)) close(entry.first, "the joining node lacks the primary cluster key");
    return true;
  });
}

result<void> inbound_streams::continue_sync(std::uint64_t stream_id, const sync_message& message,
                                            time_point now, actions& out) {
  auto response = swim_.receive_sync(syncs_.at(stream_id).session, message, now, out);
  if (!response) return response.error();
  if (!*response) return {};
  if (has_joined_ && (*response)->kind == sync_kind::turn)
    (*response)->member_count = static_cast<std::uint32_t>(swim_.members().live_count());
  send(stream_id, **response);
  return {};
}

void inbound_streams::send(std::uint64_t stream_id, const sync_message& message) {
  auto& stream = streams_.at(stream_id);
  auto bytes = encryption_.encrypt(stream.encryption, encode(message, cluster_hash_));
  if (bytes.empty()) return close(stream_id, "the peer's cluster key has been erased");
  stream.respond(std::move(bytes), {});
}

void inbound_streams::close(std::uint64_t stream_id, std::string reason,
                            std::vector<std::byte> final_message) {
  streams_.at(stream_id).respond(std::move(final_message), std::move(reason));
  on_closed(stream_id);
}

void inbound_streams::on_closed(std::uint64_t stream_id) {
  if (auto ended = syncs_.extract(stream_id)) swim_.end_sync(ended.mapped().session);
  feed_.remove(stream_id);
  streams_.erase(stream_id);
}

void inbound_streams::flush(bool has_joined, time_point now) {
  has_joined_ = has_joined;
  while (const auto response = feed_.take_due(has_joined, now)) send(response->receiver, response->message);
  for (auto next = syncs_.begin(); next != syncs_.end();)
    if (const auto entry = next++; entry->second.deadline <= now) on_closed(entry->first);
}

time_point inbound_streams::next_deadline() const {
  auto next = feed_.next_deadline();
  for (const auto& [stream_id, sync] : syncs_) next = std::min(next, sync.deadline);
  return next;
}

}  // namespace troupe::membership
