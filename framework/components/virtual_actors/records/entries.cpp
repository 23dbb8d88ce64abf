#include "virtual_actors/records/entries.hpp"

#include "router/calls/shard_placement.hpp"
#include "virtual_actors/records/durable_message.hpp"
#include "virtual_actors/records/records.hpp"
#include "virtual_actors/records/scheduled_timer.hpp"
#include "virtual_actors/records/stored_row.hpp"

namespace troupe::virtual_actors {

name_range name_range::starting_with(const std::string& prefix) {
  auto end = prefix.substr(0, prefix.find_last_not_of('\xff') + 1);
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return {prefix, std::move(end)};
}

result<void> check_entry(const storage::entry& stored) {
  const auto status_of = [](const auto& parsed) { return parsed ? result<void>() : parsed.error(); };
  const auto corrupt = [](const std::string& reason) {
    return error{code::data_loss, "the stored entry is corrupt: " + reason};
  };
  if (is_internal_service(stored.service) && !stored.service.ends_with(inbox_suffix))
    return {};  // A later release has added this kind of row.
  if (stored.name.empty() || stored.shard >= sharding::shard_count)
    return corrupt("it has no name, or its shard is out of range");
  switch (kind_of_entry(stored.name)) {
    case entry_kind::dead_letter:
    case entry_kind::message:
    case entry_kind::waiting_message:
      return status_of(durable_message::parse(stored.bytes));
    case entry_kind::reminder:
      return status_of(scheduled_timer::parse(stored.bytes));
    case entry_kind::call:
    case entry_kind::keyed_call:
    case entry_kind::item:
      return status_of(parse_struct(stored.bytes));
    case entry_kind::hold:
    case entry_kind::usage:
      return stored.bytes.size() == 8 ? result<void>() : corrupt("it does not hold a number");
    case entry_kind::cleanup:
      return {};
  }
  return {};  // A later release has added this kind.
}

}  // namespace troupe::virtual_actors
