#include "gateway/schema_cache.hpp"

#include <utility>

#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

namespace {

constexpr auto asked_anew_after = 5 * kj::SECONDS;
/// Then a call goes by what was known: whoever is asked may be frozen.
constexpr auto renewed_within = 100 * kj::MILLISECONDS;
/// A node that has just joined hears a moment later who serves what.
constexpr auto complete_after = 2 * kj::SECONDS;
constexpr auto asked_again_after = 50 * kj::MILLISECONDS;

}  // namespace

interface_ptr schema_cache::current(const std::string& service) const {
  const auto place = known_.find(service);
  if (place == known_.end()) return nullptr;
  const auto& [known, asked, changes] = place->second;
  return changes == node_.changes() && timer_.now() - asked < asked_anew_after ? known : nullptr;
}

kj::Promise<found_interface> schema_cache::find(const std::string& service) {
  if (auto known = current(service)) return found_interface(std::move(known));
  const auto place = known_.find(service);
  if (place == known_.end()) return ask(service);
  auto& kept = place->second;
  auto renewed = ask(service).ignoreResult().fork();
  asking_.add(renewed.addBranch());
  kept.asked = timer_.now();
  if (kept.changes == node_.changes()) return found_interface(kept.known);
  kept.changes = node_.changes();
  return renewed.addBranch().exclusiveJoin(timer_.afterDelay(renewed_within)).then([&kept] {
    return found_interface(kept.known);
  });
}

kj::Promise<found_interface> schema_cache::ask(const std::string& service) {
  return promised<found_interface>([&](auto told) { node_.find_interface(service, std::move(told)); })
      .then([this, service, changes = node_.changes()](
                const std::shared_ptr<found_interface>& found) -> kj::Promise<found_interface> {
        if (*found)
          known_.insert_or_assign(service, entry{**found, timer_.now(), changes});
        else if (found->error().code == code::not_found && timer_.now() - begun_ < complete_after)
          return timer_.afterDelay(asked_again_after).then([this, service] { return ask(service); });
        return *found;
      });
}

kj::Promise<std::vector<std::string>> schema_cache::names() {
  using names = std::vector<std::string>;
  return promised<names>([&](auto told) { node_.services(std::move(told)); })
      .then([](const std::shared_ptr<names>& all) { return std::move(*all); });
}

kj::Promise<std::vector<interface_ptr>> schema_cache::all() {
  return names().then([this](const std::vector<std::string>& names) {
    auto asked = kj::heapArrayBuilder<kj::Promise<found_interface>>(names.size());
    for (const auto& each : names) asked.add(find(each));
    return kj::joinPromises(asked.finish()).then([](const kj::Array<found_interface>& found) {
      std::vector<interface_ptr> known;
      for (const auto& each : found)
        if (each) known.push_back(*each);
      return known;
    });
  });
}

}  // namespace troupe::gateway
