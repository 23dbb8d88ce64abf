#include "member_report.hpp"

#include <chrono>

#include "base/escape.hpp"
#include "wire/text.hpp"

namespace troupe::local {

using wire::text_of;

member_report::member_report(const node& observer, admin::Admin::MembersResults::Reader list) {
  constexpr auto fetch_time = std::chrono::seconds(1);
  message_.setRoot(list);
  auto copy = message_.getRoot<admin::Admin::MembersResults>();
  const auto client = observer.client<admin::Admin>();
  const auto deadline = std::chrono::steady_clock::now() + fetch_time;
  for (auto member : copy.getMembers()) {
    if (member.getUnreadyServices().size() == 0 || member.getState().asReader() != "alive") continue;
    if (std::chrono::steady_clock::now() >= deadline) break;
    const auto own_list =
        client.members().to_node(node_id{member.getId()}).timeout(fetch_time).result().wait();
    if (!own_list) continue;
    for (const auto entry : own_list->getMembers())
      if (entry.getId() == member.getId()) member.setUnreadyServices(entry.getUnreadyServices());
  }
  list_ = copy.asReader();
}

std::vector<std::string> describe_services(admin::Member::Reader member, std::string_view service) {
  std::vector<std::string> phrases;
  const auto add = [&](capnp::Text::Reader name, const std::string& condition) {
    if (service.empty() || wire::view_of(name) == service)
      phrases.push_back(text_of(name) + " is " + condition);
  };
  for (const auto name : member.getStuckServices()) add(name, "stuck");
  for (const auto unready : member.getUnreadyServices()) {
    const auto reason = text_of(unready.getReason());
    add(unready.getName(), text_of(unready.getState()) + (reason.empty() ? "" : " (" + reason + ")"));
  }
  return phrases;
}

std::string explain_unready(admin::Member::Reader member, std::string_view service) {
  auto reasons = describe_services(member, service);
  if (member.getState() != "alive")
    reasons = {"its state is " + text_of(member.getState())};
  else if (member.getMode() == "joining")
    reasons.emplace_back("its setup has not finished");
  else if (member.getMode() != "ready")
    reasons.push_back("it is " + text_of(member.getMode()));
  std::string lines;
  for (const auto& reason : reasons)
    lines += "\n  " + escape_control_characters(text_of(member.getName()) + ": " + reason);
  return lines;
}

}  // namespace troupe::local
