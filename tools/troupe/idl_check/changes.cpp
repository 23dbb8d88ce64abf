#include "changes.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include <troupe/ids.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "base/rpc/annotation_table.hpp"
#include "proto_layout/layout.hpp"
#include "protobuf_changes.hpp"
#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/schemas/type_changes.hpp"

namespace troupe::idl_check {

namespace {

using reflection::interface_view;
using reflection::method_view;

std::uint64_t id_of(const interface_view& service) { return service.schema().getProto().getId(); }

/// Given a `service` of the release `own`, returns the same service in the release `other`, or null. Services
/// are matched by name. Failing that, a service with the same interface id is taken to be `service` renamed,
/// provided that no service in `own` has its name.
const interface_view* find_counterpart(const interface_view& service, const release& own,
                                       const release& other) {
  const auto find_by_name = [](const release& source, const std::string& name) -> const interface_view* {
    for (const auto& candidate : source.services)
      if (candidate.service() == name) return &candidate;
    return nullptr;
  };
  if (const auto* same_name = find_by_name(other, service.service())) return same_name;
  for (const auto& candidate : other.services)
    if (id_of(candidate) == id_of(service) && find_by_name(own, candidate.service()) == nullptr)
      return &candidate;
  return nullptr;
}

/// Finds `method`, which belongs to the interface version `own`, in the version `other`. Methods are matched
/// by name. Failing that, the method with the same ordinal in `other` counts as a renamed `method`, unless
/// its name also exists in `own`. Returns null if there is no match.
const method_view* find_counterpart(const method_view& method, const interface_view& own,
                                    const interface_view& other) {
  const auto* same_ordinal = other.find(method.info.interface_id, method.info.ordinal);
  if (same_ordinal != nullptr && same_ordinal->info.name == method.info.name)
    return same_ordinal;  // Prefer this match, because a derived interface may reuse a method name.
  if (const auto* same_name = other.find(method.info.name)) return same_name;
  return same_ordinal != nullptr && own.find(same_ordinal->info.name) == nullptr ? same_ordinal : nullptr;
}

std::string allow_annotation_of(const method_view& method, const interface_view& service) {
  const auto declared = service.schema().getMethodByName(method.info.name);
  for (const auto annotations :
       {declared.getProto().getAnnotations(), declared.getContainingInterface().getProto().getAnnotations()})
    if (const auto names = wire::text_annotation(annotations, wire::allow_annotation.id))
      return std::string(*names);
  return "";
}

/// Returns the type and offset of each field, so that fields can be compared regardless of their names.
std::vector<std::pair<capnp::schema::Type::Which, std::uint32_t>> layout_of(
    const std::vector<capnp::StructSchema::Field>& fields) {
  std::vector<std::pair<capnp::schema::Type::Which, std::uint32_t>> layout;
  for (const auto& field : fields)
    if (field.getProto().isSlot())
      layout.emplace_back(field.getType().which(), field.getProto().getSlot().getOffset());
  return layout;
}

/// Returns the severity and the affected callers of a change to the method annotation `trait`, such as
/// "timeout". Annotations are compiled into callers, so old callers keep using the old value. The result's
/// `description` states only the consequence, and is meant to be appended to a description of the change.
change effect_of(std::string_view trait, const rpc::method_traits& before, const rpc::method_traits& after) {
  const auto timeout_change = [](bool has_grown) {
    return change{breaks::behaviour, has_grown ? old_callers : new_callers, "",
                  ": callers built with the shorter timeout give up earlier than replicas expect"};
  };
  if (trait == "timeout") return timeout_change(after.timeout > before.timeout);
  if (trait == "streamIdleTimeout")
    return timeout_change(
        before.stream_idle_timeout.count() > 0 &&
        (after.stream_idle_timeout.count() == 0 || after.stream_idle_timeout > before.stream_idle_timeout));
  if (trait != "idempotency") return {};
  if (before.idempotency == rpc::idempotency::none || after.idempotency == rpc::idempotency::none)
    return {breaks::behaviour, after.idempotency == rpc::idempotency::none ? old_callers : new_callers, "",
            ": callers retry calls that replicas treat as non-idempotent"};
  return before.idempotency == rpc::idempotency::read_only
             ? change{breaks::source, no_party, "",
                      ": the gateway now rejects HTTP GET, which requires a readOnly method"}
             : change{};
}

class service_changes {
 public:
  service_changes(const interface_view& before, const interface_view& after, type_changes& types,
                  std::vector<change>& changes)
      : before_(before), after_(after), types_(types), changes_(changes) {}

  void compare() {
    compare_service();
    protobuf_changes mappings(before_, after_, changes_);
    for (const auto& old_method : before_.methods()) {
      const auto* const new_method = find_counterpart(old_method, before_, after_);
      if (new_method == nullptr) {
        add(breaks::wire, old_callers, old_method,
            "removed; remove all calls to the method first, and do not reuse its ordinal");
        continue;
      }
      compare_ordinals(old_method, *new_method);
      compare_annotations(old_method, *new_method);
      compare_error_ids(old_method, *new_method);
      compare_layouts(old_method, *new_method);
      types_.compare_method(name_of(old_method), {old_method.params, old_method.results},
                            {new_method->params, new_method->results});
      mappings.compare_method(name_of(old_method), old_method, *new_method);
    }
    for (const auto& new_method : after_.methods()) {
      if (find_counterpart(new_method, after_, before_) != nullptr) continue;
      add(breaks::nothing, no_party, new_method,
          "added; safe because calls go only to replicas that have the method");
    }
  }

 private:
  std::string name_of(const method_view& method) const { return before_.service() + "." + method.info.name; }
  void add(breaks severity, party affects, const method_view& method, std::string description) {
    changes_.push_back({severity, affects, name_of(method), std::move(description)});
  }

  void compare_service() {
    const auto& name = before_.service();
    if (name != after_.service() && before_.policy() != rpc::owner_policy)
      changes_.push_back(
          {breaks::wire, all_callers, name,
           "renamed to " + after_.service() +
               "; host the service under both names during the upgrade (service_config::name)"});
    types_.compare_names(name, before_.schema(), after_.schema());
    if (before_.policy() != after_.policy())
      changes_.push_back({breaks::behaviour, all_callers, name,
                          "load-balancing policy " + describe_change(before_.policy(), after_.policy()) +
                              ": old and new callers pick different replicas"});
  }

  void compare_ordinals(const method_view& old_method, const method_view& new_method) {
    if (old_method.info.interface_id != new_method.info.interface_id)
      add(breaks::wire, all_callers, old_method,
          "interface id changed; keep the method in an interface with the id @0x" +
              to_hex(old_method.info.interface_id));
    else if (old_method.info.ordinal != new_method.info.ordinal)
      add(breaks::wire, all_callers, old_method,
          describe_renumbering(old_method.info.ordinal, new_method.info.ordinal));
    else if (old_method.info.name != new_method.info.name)
      add(breaks::source, no_party, old_method, "renamed to " + new_method.info.name);
  }

  void compare_layouts(const method_view& old_method, const method_view& new_method) {
    const auto &old_layout = old_method.info.layout, &new_layout = new_method.info.layout;
    if (!old_layout.empty() && !new_layout.empty() && !proto_layout::layouts_agree(old_layout, new_layout))
      add(breaks::wire, all_callers, old_method,
          "imported with another layout, so stored values would be misread; run troupe idl import on the old "
          ".proto file, then on the new one, and keep the schema");
  }

  // Unlike other types, an error type is identified by its id on the wire.
  void compare_error_ids(const method_view& old_method, const method_view& new_method) {
    if (!old_method.error_type || !new_method.error_type) return;
    const auto old_id = old_method.error_type->getProto().getId();
    if (old_id != new_method.error_type->getProto().getId())
      add(breaks::wire, all_callers, old_method,
          "error type id changed, so callers no longer recognize the error; give the struct the id @0x" +
              to_hex(old_id));
  }

  void compare_annotations(const method_view& old_method, const method_view& new_method) {
    for (const auto& trait : rpc::declared_traits()) {
      const auto &old_traits = old_method.info.traits, &new_traits = new_method.info.traits;
      if (trait.expression(old_traits) == trait.expression(new_traits) ||
          (trait.name == "hedgeOnStall" && old_traits.hedges_on_stall() == new_traits.hedges_on_stall()))
        continue;
      const auto effect = effect_of(trait.name, old_traits, new_traits);
      add(effect.breaks, effect.affects, old_method,
          std::string(trait.name) + " " +
              describe_change(trait.format(old_traits), trait.format(new_traits)) + effect.description);
    }
    if (affinity_name(old_method) != affinity_name(new_method) &&
        layout_of(old_method.affinity) != layout_of(new_method.affinity))
      add(breaks::behaviour, all_callers, old_method,
          "affinity key " + describe_change(affinity_name(old_method), affinity_name(new_method)) +
              ": old and new callers send the same call to different replicas");
    const auto resume_layout = [](const method_view& method) {
      return method.resume_fields ? layout_of({method.resume_fields->first, method.resume_fields->second})
                                  : layout_of({});
    };
    if (resume_layout(old_method) != resume_layout(new_method))
      add(breaks::behaviour,
          !new_method.resume_fields   ? old_callers
          : !old_method.resume_fields ? new_callers
                                      : all_callers,
          old_method, "stream resumption changed: items may be lost or duplicated");
    if (const auto old_allowed = allow_annotation_of(old_method, before_),
        new_allowed = allow_annotation_of(new_method, after_);
        old_allowed != new_allowed)
      add(breaks::behaviour, all_callers, old_method,
          "$Troupe.allow " + describe_change(old_allowed, new_allowed) +
              ": old and new replicas admit different callers");
  }

  const interface_view& before_;
  const interface_view& after_;
  type_changes& types_;
  std::vector<change>& changes_;
};

/// Compares the data of the virtual actors. Returns the structs of `before` that no actor stores.
std::vector<capnp::StructSchema> compare_actors(const release& before, const release& after,
                                                std::vector<change>& changes) {
  auto others = before.structs;
  for (const auto& [name, data] : before.actors) {
    if (const auto found = after.actors.find(name); found != after.actors.end())
      std::ranges::move(reflection::stored_changes(name, data.schema, found->second.schema),
                        std::back_inserter(changes));
    else
      changes.push_back(orphaned_actors(name));
    if (!data.schema.root) continue;
    for (const auto stored : reflection::schema_nodes(*data.schema.root))
      std::erase_if(others, [&](auto type) { return type.getProto().getId() == stored.getProto().getId(); });
  }
  return others;
}

/// Removes the `protobuf` changes at the locations of `wire` changes, which break all kinds of callers.
void remove_implied_changes(std::vector<change>& changes) {
  std::set<std::string> broken;
  for (const auto& candidate : changes)
    if (candidate.breaks == breaks::wire) broken.insert(candidate.location);
  std::erase_if(changes, [&](const change& candidate) {
    return candidate.breaks == breaks::protobuf && broken.contains(candidate.location);
  });
}

/// Merges duplicates and sorts by severity. Duplicates arise because a struct can be used by several methods,
/// and in both requests and responses.
std::vector<change> merge_duplicates(const std::vector<change>& changes) {
  std::vector<change> merged;
  for (const auto& candidate : changes) {
    const auto duplicate = std::find_if(merged.begin(), merged.end(), [&](const change& existing) {
      return existing.location == candidate.location && existing.description == candidate.description;
    });
    if (duplicate == merged.end())
      merged.push_back(candidate);
    else
      duplicate->affects = static_cast<party>(duplicate->affects | candidate.affects);
  }
  std::stable_sort(merged.begin(), merged.end(),
                   [](const auto& a, const auto& b) { return a.breaks < b.breaks; });
  return merged;
}

}  // namespace

change orphaned_actors(const std::string& service) {
  return {breaks::wire, static_cast<party>(old_callers | stored_data), service,
          "renamed or removed, but " + reflection::describe_orphaned_actors(service)};
}

std::vector<change> changes_to_store(const std::string& name, const reflection::schema_history& history,
                                     const release& after) {
  if (const auto found = after.actors.find(name); found != after.actors.end()) {
    auto changes = history.changes_to(name, found->second.schema);
    if (!changes.empty()) return changes;
    // The store accepts any rollback, but a rollback can still do harm, as with a lower retention.
    changes = reflection::stored_changes(name, history.releases.back(), found->second.schema);
    std::erase_if(changes, [](const change& candidate) {
      return candidate.breaks != breaks::behaviour || candidate.affects != no_party;
    });
    return changes;
  }
  for (const auto type : after.structs) {
    const auto& root = history.releases.back().root;
    // A topic's message, or the state of a service that is hosted under another name.
    if (root && root->getProto().getId() == type.getProto().getId())
      return history.changes_to(name, {type, history.releases.back().key_type});
  }
  return {};
}

result<std::vector<change>> changes_between(const release& before, const release& after) {
  std::vector<change> changes;
  const auto compared = wire::catch_kj_errors("cannot compare the schemas", [&] {
    type_changes types(changes);
    for (const auto& old_service : before.services) {
      if (const auto* new_service = find_counterpart(old_service, before, after))
        service_changes(old_service, *new_service, types, changes).compare();
      else
        changes.push_back({breaks::wire, old_callers, old_service.service(),
                           "removed; remove all calls to the service first"});
    }
    for (const auto& new_service : after.services)
      if (find_counterpart(new_service, after, before) == nullptr)
        changes.push_back({breaks::nothing, no_party, new_service.service(), "added"});
    types.compare_unused_structs(compare_actors(before, after, changes), after.structs);
  });
  if (!compared) return compared.error();
  remove_implied_changes(changes);
  return merge_duplicates(changes);
}

}  // namespace troupe::idl_check
