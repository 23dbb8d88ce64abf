#include "reflection/stored_schema.hpp"

#include <algorithm>
#include <utility>

#include <capnp/message.h>
#include <capnp/schema-loader.h>

#include <troupe/stored.capnp.h>
#include <troupe/values.hpp>

#include "reflection/schema_text.hpp"
#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/schemas/schema_validation.hpp"
#include "wire/schemas/type_changes.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

stored_schema load_release(stored::SchemaHistory::Release::Reader source) {
  stored_schema release{.key_type = wire::text_of(source.getKeyType())};
  if (source.getNodes().size() == 0) return release;
  const auto loader = std::make_shared<capnp::SchemaLoader>();
  release.root = load_validated(*loader, source.getNodes()[0].getId(), source.getNodes()).asStruct();
  release.owner = loader;
  return release;
}

}  // namespace

stored_schema stored_schema::of_actors(capnp::Type key, std::optional<capnp::StructSchema> state) {
  if (!key.isEnum()) return {state, type_name(key)};
  std::string names = "an enum of";  // An appended enumerant only extends this text.
  for (const auto enumerant : key.asEnum().getEnumerants())
    names += " '" + wire::text_of(enumerant.getProto().getName()) + "'";
  return {state, names};
}

std::vector<idl_check::change> stored_changes(const std::string& service, const stored_schema& before,
                                              const stored_schema& after) {
  using namespace idl_check;
  std::vector<change> changes;
  const auto add = [&](party affects, std::string location, std::string description) {
    changes.push_back({affects != no_party ? breaks::wire : breaks::nothing, affects, std::move(location),
                       std::move(description)});
  };
  if (before.key_type != after.key_type)
    add(after.key_type.starts_with(before.key_type) ? no_party : stored_data, service,
        "the type of the key " + describe_change(before.key_type, after.key_type));
  if (before.root && !after.root)
    add(stored_data, path_of(*before.root), "removed or renamed; keep the struct and its name");
  if (!after.root) return changes;
  if (before.root)
    type_changes(changes).compare_stored(*before.root, *after.root);
  else
    add(no_party, path_of(*after.root), "added");
  // Only the service's own code uses these types, so a new name or order breaks no other program.
  for (auto& found : changes)
    if (found.breaks == breaks::source) found.breaks = breaks::nothing;
  const auto old_version = wire::state_version(before.root), new_version = wire::state_version(after.root);
  const auto description =
      "$Troupe.version " + describe_change(std::to_string(old_version), std::to_string(new_version));
  if (new_version < old_version)
    add(stored_data, path_of(*after.root), description + "; it can only increase");
  if (new_version > old_version) add(no_party, path_of(*after.root), description);
  const auto old_min = wire::min_state_version(before.root), new_min = wire::min_state_version(after.root);
  if (new_min <= old_min) return changes;
  // One step that both adds the new fields and gives up the old ones could not be rolled back.
  const bool skips_step = new_min > old_version;
  add(skips_step ? stored_data : no_party, path_of(*after.root),
      "$Troupe.minVersion " + describe_change(std::to_string(old_min), std::to_string(new_min)) +
          (skips_step ? "; first roll out the new $Troupe.version without it, so that you can roll back"
                      : "; programs with a lower $Troupe.version will be refused"));
  return changes;
}

result<schema_history> schema_history::parse(std::string_view bytes) {
  schema_history history;
  const auto corrupt = [](const std::string& reason) {
    return error{code::data_loss, "the stored schema is corrupt: " + reason};
  };
  try {
    detail::decode_message(bytes, [&](capnp::AnyPointer::Reader source, auto&) {
      const auto root = source.getAs<stored::SchemaHistory>();
      history = {root.getInterfaceId(), root.getFileId(), {}, root.getMinVersion()};
      // Validation reads the nodes many times, so each release is copied out of the traversal limit.
      for (const auto release : root.getReleases())
        history.releases.push_back(load_release(*capnp::clone(release)));
    });
  } catch (const invalid_schema& failure) {
    return corrupt(failure.reason);
  } catch (const kj::Exception& failure) {
    return corrupt(wire::describe_exception(failure));
  }
  if (history.releases.empty()) return corrupt("it is empty");
  return history;
}

std::string schema_history::serialize() const {
  return detail::encode_message([this](capnp::AnyPointer::Builder target) {
    auto root = target.initAs<stored::SchemaHistory>();
    root.setInterfaceId(interface_id);
    root.setFileId(file_id);
    root.setMinVersion(min_version);
    auto list = root.initReleases(static_cast<capnp::uint>(releases.size()));
    for (capnp::uint i = 0; i < list.size(); ++i) {
      list[i].setKeyType(releases[i].key_type);
      if (!releases[i].root) continue;
      const auto types = schema_nodes(*releases[i].root);
      auto nodes = list[i].initNodes(static_cast<capnp::uint>(types.size()));
      for (capnp::uint j = 0; j < nodes.size(); ++j) nodes.setWithCaveats(j, types[j].getProto());
    }
  });
}

std::vector<idl_check::change> schema_history::changes_to(const std::string& service,
                                                          const stored_schema& candidate) const {
  if (const auto version = wire::state_version(candidate.root); version < min_version)
    return {{idl_check::breaks::wire, idl_check::stored_data, service,
             "$Troupe.version is " + std::to_string(version) + ", but a release with $Troupe.minVersion " +
                 std::to_string(min_version) +
                 " has given up the old fields; deploy that version or a later one"}};
  std::vector<idl_check::change> changes;
  for (const auto& release : releases)
    if ((changes = stored_changes(service, release, candidate)).empty()) break;
  return changes;
}

result<void> schema_history::admit(const std::string& service, const stored_schema& candidate) {
  constexpr std::size_t max_releases = 16;
  const auto changes = changes_to(service, candidate);
  for (const auto& found : changes)
    if (found.affects != idl_check::no_party)
      return error{code::failed_precondition, "this program cannot use the stored data of " + service + ": " +
                                                  found.location + ": " + found.description};
  if (releases.empty() || !changes.empty()) releases.push_back(candidate);
  // A rollback becomes the newest release if it could also be an upgrade. The next release is then compared
  // with the retention that is in effect.
  const auto is_compatible = [](const auto& found) { return found.affects == idl_check::no_party; };
  if (changes.empty() &&
      std::ranges::all_of(stored_changes(service, releases.back(), candidate), is_compatible))
    std::stable_partition(releases.begin(), releases.end(), [&](const stored_schema& release) {
      return !stored_changes(service, release, candidate).empty();
    });
  if (releases.size() > max_releases) releases.erase(releases.begin());
  return {};
}

bool schema_history::is_renamed_by(std::uint64_t interface, std::uint64_t file,
                                   const std::vector<std::uint64_t>& file_interfaces) const {
  return interface_id == interface ||
         (file_id == file && std::ranges::count(file_interfaces, interface_id) == 0);
}

std::string describe_orphaned_actors(const std::string& old_name) {
  return "the store keeps the actors under the name " + old_name +
         "; keep that name in $Troupe.service, or delete them with `troupe actor store drop`";
}

}  // namespace troupe::reflection
