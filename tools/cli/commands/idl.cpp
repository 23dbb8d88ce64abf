// idl check: what a change of an interface breaks, and for whom.
#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "idl_check/changes.hpp"
#include "idl_check/git_revision.hpp"
#include "wire/annotations.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct idl_options {
  std::vector<std::string> files;
  std::vector<std::string> against;
  bool running = false;
  std::vector<std::string> import_folders;
  std::vector<std::string> allowed;
};

struct found_change : idl_check::change {
  std::vector<std::string> nodes;  // that run the old release; none where that is a file's

  std::string kind() const {
    return std::array{"wire", "behaviour", "source", "nothing"}[static_cast<std::size_t>(breaks)];
  }
  std::vector<std::string> parties() const {
    std::vector<std::string> all;
    if (whom & idl_check::old_callers) all.emplace_back("old callers");
    if (whom & idl_check::new_callers) all.emplace_back("new callers");
    if (whom & idl_check::stored_data) all.emplace_back("stored data");
    if (breaks == idl_check::breaks::source) all.emplace_back("code");
    return all;
  }
};

std::vector<std::filesystem::path> schema_paths(const std::vector<std::string>& names) {
  return {names.begin(), names.end()};
}

std::vector<found_change> against_files(const idl_options& wanted, const idl_check::release& after) {
  constexpr std::string_view git = "git:";
  const idl_check::schema_source source{schema_paths(wanted.import_folders)};
  const auto before = take(wanted.against.size() == 1 && wanted.against[0].starts_with(git)
                               ? idl_check::read_release_at(wanted.against[0].substr(git.size()),
                                                            schema_paths(wanted.files), source)
                               : idl_check::read_release(schema_paths(wanted.against), source),
                           usage_error);
  std::vector<found_change> all;
  for (auto& each : take(changes_between(before, after))) all.push_back({std::move(each)});
  return all;
}

/// Under the name in its schema, which is what a file has: it may be hosted under another one.
reflection::interface_view as_declared(const std::string& hosted_as,
                                       admin::Admin::DescribeResults::Reader told) {
  const auto view = take(reflection::interface_view::load(hosted_as, told.getInterfaceId(), told.getNodes()));
  const auto name =
      wire::text_annotation(view.schema().getProto().getAnnotations(), wire::service_annotation.id);
  return take(reflection::interface_view::load(std::string(name.value_or(hosted_as)), view.schema()));
}

/// Against every replica, as they may be of several releases. False where there is none.
bool against_replicas(const connection& to, const idl_check::release& one_service,
                      std::vector<found_change>& all) {
  const auto& after = one_service.services.front();
  const auto name_at = [&](const membership::member& one) {
    std::string name;
    for (const auto& offered : one.registration.services) {
      if (offered.name == after.service()) return offered.name;
      if (offered.interface_id == after.schema().getProto().getId()) name = offered.name;
    }
    return name;
  };
  auto asked = to.answering();
  std::erase_if(asked, [&](const auto& one) { return name_at(one).empty(); });
  const auto told =
      fan_out(asked, [&](const auto& one) { return to.admin().describe(name_at(one)).to_node(one.id.node); });
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (!told[i])
      throw stopped(failed, asked[i].name + " does not tell what it runs: " + told[i].error().message);
    idl_check::release before;
    before.services.push_back(as_declared(name_at(asked[i]), *told[i]));
    for (const auto& one : take(changes_between(before, one_service))) {
      auto same = std::find(all.begin(), all.end(), one);
      if (same == all.end()) same = all.insert(same, {one});
      if (std::count(same->nodes.begin(), same->nodes.end(), asked[i].name) == 0)
        same->nodes.push_back(asked[i].name);
    }
  }
  return !asked.empty();
}

/// What a verdict says nothing of.
void say_unchecked(const connection& to, const idl_check::release& after) {
  std::set<std::string> services, dead;
  for (const auto& one : to.members()) {
    if (one.state == membership::state::dead) dead.insert(one.name);
    if (one.state != membership::state::alive) continue;
    for (const auto& offered : one.registration.services)
      if (offered.name != admin_name &&
          std::none_of(after.services.begin(), after.services.end(), [&](const auto& each) {
            return each.service() == offered.name || each.schema().getProto().getId() == offered.interface_id;
          }))
        services.insert(offered.name);
  }
  for (const auto& [why, names] :
       {std::pair{"running, and in none of these files", services}, {"held for dead", dead}})
    if (!names.empty())
      std::fprintf(stderr, "troupe: not compared, as %s: %s\n", why,
                   joined({names.begin(), names.end()}).c_str());
}

std::vector<found_change> against_cluster(const common_options& common, idl_check::release after) {
  const connection to(common);
  say_unchecked(to, after);
  std::vector<found_change> all;
  bool any_runs = false;
  for (auto& each : after.services) {
    idl_check::release one;
    const auto& service = one.services.emplace_back(std::move(each));
    if (against_replicas(to, one, all))
      any_runs = true;
    else
      all.push_back({{.where = service.service(), .what = "runs nowhere"}});
  }
  if (!any_runs)
    throw stopped(nothing_there,
                  "cluster " + to.cluster() + " runs no service of these files: see troupe services");
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.breaks < b.breaks; });
  return all;
}

void check_idl(const common_options& common, idl_options wanted) {
  if (std::erase(wanted.against, "--running") > 0) wanted.running = true;  // --against --running
  if (wanted.running != wanted.against.empty())
    throw stopped(usage_error, "idl check wants one of --against FILE, --against git:REV and --running");
  auto after =
      take(idl_check::read_release(schema_paths(wanted.files), {schema_paths(wanted.import_folders)}),
           usage_error);
  const auto found =
      wanted.running ? against_cluster(common, std::move(after)) : against_files(wanted, after);
  json all = json::array();
  table shown({{"BREAKS"}, {"FOR"}, {"LOCATION"}, {"WHAT"}});
  std::size_t breaking = 0;
  for (const auto& one : found) {
    const bool passes = one.breaks == idl_check::breaks::nothing ||
                        std::any_of(wanted.allowed.begin(), wanted.allowed.end(), [&](const auto& each) {
                          return each == one.kind() || each == one.where;
                        });
    breaking += passes ? 0 : 1;
    all.push_back(json::object({{"breaks", one.kind()},
                                {"affects", one.parties()},
                                {"location", one.where},
                                {"description", one.what},
                                {"nodes", one.nodes},
                                {"passed", passes}}));
    shown.add({{one.kind(), passes ? colour::faint : colour::red},
               one.parties().empty() ? "-" : joined(one.parties()),
               one.where,
               one.what + (one.nodes.empty() ? "" : " (against " + joined(one.nodes) + ")")});
  }
  if (common.format == format::json)
    print_json(json::object({{"changes", std::move(all)}, {"breaking", breaking}}));
  else
    found.empty() ? print_line("nothing has changed") : shown.print();
  std::fflush(stdout);
  if (breaking > 0)
    throw stopped(failed, "changes that break something: " + std::to_string(breaking) +
                              "; what is meant passes by --allow LOCATION");
}

}  // namespace

void add_idl_command(command_line& to) {
  const auto wanted = std::make_shared<idl_options>();
  const std::string examples =
      "  troupe idl check cart.capnp --against old/cart.capnp\n"
      "  troupe idl check *.capnp --against git:origin/main --allow source\n"
      "  troupe idl check cart.capnp --running\n";
  auto* idl = to.app.add_subcommand("idl", "Tells what a change of an interface breaks, and for whom.");
  idl->require_subcommand(1);
  idl->footer("Examples:\n" + examples);
  command_line within{*idl, to.common, to.chosen};
  auto* command = within.add_command(
      "check", "Compares schemas with an earlier release. Exits with 1 where something breaks.", examples,
      [&common = to.common, wanted] { check_idl(common, *wanted); });
  command->add_option("FILE", wanted->files, "the new schemas")->required();
  command->add_option("--against", wanted->against, "the old schemas, or the same files in a commit")
      ->type_name("FILE|git:REV");
  command->add_flag("--running", wanted->running, "against what every replica in the cluster runs");
  command->add_option("-I,--import-path", wanted->import_folders, "where import \"/...\" looks")
      ->type_name("DIR")
      ->allow_extra_args(false);
  command
      ->add_option("--allow", wanted->allowed,
                   "what may break: source, behaviour, wire, or a place as it is shown")
      ->type_name("KIND|LOCATION")
      ->delimiter(',')
      ->allow_extra_args(false);
}

}  // namespace troupe::command
