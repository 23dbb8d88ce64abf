#include "virtual_actors/activation_stats.hpp"

#include <algorithm>
#include <charconv>

#include <kj/encoding.h>

#include <troupe/affinity.hpp>

#include "wire/affinity_key.hpp"

namespace troupe::virtual_actors {

namespace {

void rank(std::vector<activation_stats::entry>& among, const activation_stats::entry& one,
          std::uint64_t activation_stats::entry::*by, std::size_t most) {
  const auto place =
      std::partition_point(among.begin(), among.end(), [&](const auto& each) { return each.*by >= one.*by; });
  if (place == among.end() && among.size() == most) return;
  among.insert(place, one);
  if (among.size() > most) among.pop_back();
}

capnp::Type key_type(const interface_descriptor& of) {
  const std::string any(of.methods.front().name);
  const auto params = of.schema().getMethodByName(any.c_str()).getParamType();
  return wire::affinity_search().in(params).front().path.back().getType();
}

using placed_key = std::pair<std::string, sharding::shard>;
placed_key place_key(auto value) {
  return {actor_key_of(value).text, sharding::shard_of(affinity_of(value))};
}

template <class Number>
result<placed_key> read_number(const std::string& written) {
  Number number = 0;
  std::from_chars(written.data(), written.data() + written.size(), number);
  if (actor_key_of(number).text == written) return place_key(number);
  return error{code::invalid_argument, "the keys of this service are numbers, and '" + written + "' is none"};
}

result<placed_key> read_key(const std::string& written, capnp::Type type) {
  const capnp::Text::Reader text(written.c_str(), written.size());
  if (type.isText()) return place_key(text);
  if (type.isData()) {
    const auto bytes = kj::decodeBase64(text);
    if (bytes.hadErrors)
      return error{code::invalid_argument, "the keys of this service are written in base64"};
    return place_key(capnp::Data::Reader(bytes.asPtr()));
  }
  if (type.isBool() && (written == "true" || written == "false")) return place_key(written == "true");
  if (type.isEnum())
    for (const auto each : type.asEnum().getEnumerants())
      if (each.getProto().getName() == text) return place_key(each.getOrdinal());
  return written.starts_with('-') ? read_number<std::int64_t>(written) : read_number<std::uint64_t>(written);
}

}  // namespace

task<activation_stats> collect_activation_stats(const activation_manager& of,
                                                const interface_descriptor& interface, std::size_t most) {
  activation_stats found;
  for (sharding::shard which = 0; which < of.in().shards; ++which) {
    for (const auto& each : of.table().all_of(which)) {
      const activation_stats::entry one{each->key().text, each->notes.calls, each->state_bytes()};
      rank(found.busiest, one, &activation_stats::entry::calls, most);
      rank(found.largest, one, &activation_stats::entry::bytes, most);
    }
    if (of.table().has_any(which)) co_await ask<bool>([](auto next_turn) { next_turn(true); });
  }
  if (key_type(interface).isData())
    for (auto* const ranked : {&found.busiest, &found.largest})
      for (auto& each : *ranked)
        each.key = kj::encodeBase64(kj::arrayPtr(each.key.data(), each.key.size()).asBytes()).cStr();
  co_return found;
}

task<result<whereabouts>> locate(activation_manager& in, const interface_descriptor& interface,
                                 std::string written) {
  const auto placed = read_key(written, key_type(interface));
  if (!placed) co_return placed.error();
  const auto& [key, shard] = *placed;
  co_await in.admit(shard);  // for what the directory says now
  storage::row wanted{in.in().service, key};
  const auto found = co_await in.in().load(wanted);
  if (!found) co_return found.error();
  auto saved = found->version != 0 ? actor_record::read(found->bytes) : actor_record();
  if (!saved) co_return saved.error();
  const auto& held = in.leases().known().shards[shard];
  const auto live = in.table().find(shard, key);
  co_return whereabouts{.shard = shard,
                        .owner = in.leases().name_of(held.holder),
                        .former = in.leases().name_of(held.former),
                        .since = held.term,
                        .is_live = live != nullptr,
                        .busy = live && live->notes.is_busy ? in.in().now() - live->notes.turn_began : 0s,
                        .waiting = live ? live->notes.waiting.size() : 0,
                        .version = found->version,
                        .saved = std::make_shared<actor_record>(std::move(*saved)),
                        .type = in.in().actors.state};
}

}  // namespace troupe::virtual_actors
