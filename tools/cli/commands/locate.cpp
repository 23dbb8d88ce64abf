// locate: which node owns a virtual actor, and what the store has of it.
#include <nlohmann/json.hpp>

#include "../actor_args.hpp"
#include "../admin_json.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "base/format_bytes.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

void find_owner(const common_options& common, const actor_args& wanted) {
  const connection to(common);
  const auto replicas = to.serving(wanted.service);
  const auto ask = [&](const membership::member& one) {
    return to.admin().locate(wanted.service, wanted.key).to_node(one.id.node);
  };
  auto told = need(first_success(replicas, ask));
  bool is_owners_word = false;  // no other node knows whether it is live
  for (const auto& one : replicas)
    if (one.name == wire::view_of(told->getActor().getOwner()))
      if (auto own = ask(one).timeout(ask_within).wait()) told = std::move(own), is_owners_word = true;
  const auto it = told->getActor();
  if (common.format == format::json) return print_json(to_json(it));
  const auto or_none = [](capnp::Text::Reader name) { return name.size() > 0 ? wire::text_of(name) : "-"; };
  table shown({{"OWNER"}, {"SINCE"}, {"FROM"}, {"LIVE"}, {"VERSION"}, {"SIZE"}, {"SAVED"}, {"REMINDERS"}});
  shown.add({or_none(it.getOwner()), duration_text(it.getSinceMicros()), or_none(it.getPreviousOwner()),
             is_owners_word ? cell(it.getLive() ? "yes" : "no") : cell("no answer", colour::yellow),
             std::to_string(it.getVersion()), format_bytes(it.getBytes()),
             it.getVersion() > 0 ? duration_text(it.getSavedAgoMicros()) + " ago" : "never",
             std::to_string(it.getReminders())});
  shown.print();
  if (is_owners_word && it.getError().size() > 0)
    print_line("its owner may not serve it: " + wire::text_of(it.getError()));
  if (it.getBusyMicros() > 0)
    print_line("its turn began " + duration_text(it.getBusyMicros()) +
               " ago; waiting: " + std::to_string(it.getQueuedCalls()));
}

}  // namespace

void add_locate_command(command_line& to) {
  add_actor_command(to, "locate", "Says which node owns a virtual actor, since when, and what it has saved.",
                    find_owner);
}

}  // namespace troupe::command
