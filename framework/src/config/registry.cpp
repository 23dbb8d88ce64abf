#include "config/registry.hpp"

#include <algorithm>

#include "base/did_you_mean.hpp"
#include "config/environment.hpp"

namespace troupe {

namespace {

template <class Struct>
void append(std::vector<registered_option>& to, const option_list<Struct>& list,
            void* (*home)(node_options&)) {
  for (const auto& each : list.options) to.push_back({list.full_name(each), &each, home});
}

std::vector<registered_option> make_book() {
  std::vector<registered_option> book;
  for (const auto& each : node_options::list().options)
    book.push_back({std::string(each.name), &each, [](node_options& o) -> void* { return &o; }});
  append(book, membership::options::list(), [](node_options& o) -> void* {
    if (!o.membership) o.membership = effective_membership_options(o);
    return &*o.membership;
  });
  append(book, membership::discovery_options::list(), [](node_options& o) -> void* { return &o.discovery; });
  append(book, router::options::list(), [](node_options& o) -> void* { return &o.routing; });
  append(book, retry::options::list(), [](node_options& o) -> void* { return &o.routing.retry; });
  append(book, balancing::options::list(), [](node_options& o) -> void* { return &o.routing.balancing; });
  append(book, balancing::weights::list(),
         [](node_options& o) -> void* { return &o.routing.balancing.weight; });
  append(book, balancing::outlier_detection_options::list(),
         [](node_options& o) -> void* { return &o.routing.balancing.outlier_detection; });
  append(book, server::server_options::list(), [](node_options& o) -> void* { return &o.server; });
  append(book, net::connection_limits::list(), [](node_options& o) -> void* { return &o.connections; });
  append(book, wire::frame_limits::list(), [](node_options& o) -> void* { return &o.connections.frames; });
  append(book, net::keepalive_options::list(), [](node_options& o) -> void* { return &o.keepalive; });
  append(book, gateway::options::list(), [](node_options& o) -> void* { return &o.gateway; });
  for (auto& each : book) {
    if (each.name == "keyring") each.environment = keyring_variable;
    if (each.name == "cluster_key") each.environment = key_variable;
    if (each.name == "certificate") each.environment = certificate_variable;
    if (each.name == "certificate_key") each.environment = certificate_key_variable;
    if (each.name == "certificate_authority") each.environment = certificate_authority_variable;
  }
  return book;
}

result<void> apply_one(const said_option& what, node_options& options) {
  if (!what.service.empty()) return set_for_service(options, what.service, what.name, what.value);
  const auto* known = find_option(what.name);
  TROUPE_INVARIANT(known != nullptr);
  auto* const home = known->home(options);
  // Rules of several places add up: what one of them closes another one would open by being silent about it.
  const bool is_rule = known->name == "allow" || known->name == "roles" || known->name == "impersonate" ||
                       known->name == "served_by";
  const auto before = is_rule ? known->what->format_value(home) : std::string();
  return known->what->set(home, before.empty() ? what.value : before + "," + what.value, what.shown);
}

bool is_of_services(const std::string& name) {
  const auto names = service_option_names();
  return name.starts_with("weights.") || std::find(names.begin(), names.end(), name) != names.end();
}

error no_such_service_option(std::string_view name) {
  auto names = service_option_names();
  names.emplace_back("weights");
  return {code::invalid_argument,
          "'" + std::string(name) +
              "' means nothing of a service; there are policy, weights, aperture, and options of balancing, "
              "retry and hosting" +
              did_you_mean(normalize_option_name(name), {names.begin(), names.end()})};
}

int order_of(const said_option& what) {
  if (!what.service.empty()) return 2;
  return what.name.find('.') == std::string::npos ? 0 : 1;
}

}  // namespace

std::string_view registered_option::table() const {
  const auto dot = name.rfind('.');
  return dot == std::string::npos ? std::string_view("node") : std::string_view(name).substr(0, dot);
}

const std::vector<registered_option>& option_registry() {
  static const auto book = make_book();
  return book;
}

const registered_option* find_option(std::string_view written) {
  const auto name = normalize_option_name(written);
  for (const auto& each : option_registry())
    if (each.name == name) return &each;
  return nullptr;
}

result<void> apply(std::vector<said_option> said, node_options& options) {
  std::stable_sort(said.begin(), said.end(),
                   [](const auto& one, const auto& other) { return order_of(one) < order_of(other); });
  for (const auto& each : said)
    if (const auto done = apply_one(each, options); !done)
      return error{done.error().code, each.place + done.error().message};
  return {};
}

result<void> set_for_service(node_options& options, const std::string& service, std::string_view name,
                             std::string_view value) {
  if (const auto* known = service_config::list().find(normalize_option_name(name))) {
    service_config trial;
    if (auto done = known->set(&trial, value, normalize_option_name(name)); !done) return done;
    options.hosting[service].push_back({normalize_option_name(name), std::string(value)});
    return {};
  }
  if (!is_of_services(normalize_option_name(name))) return no_such_service_option(name);
  return options.routing.services[service].set(name, value);
}

std::vector<std::string> service_option_names() {
  auto names = router::settable_option_names();
  for (const auto& each : service_config::list().options)
    names.push_back(service_config::list().full_name(each));
  return names;
}

std::string spelled(std::string_view name, spelling how) {
  std::string text(name);
  if (how == spelling::in_file) return text;
  std::replace(text.begin(), text.end(), '_', '-');
  return "--" + text;
}

std::string no_such_option(std::string_view written, spelling how, const program_options* own) {
  const auto name = normalize_option_name(written);
  const auto text = "there is no option '" + spelled(written, how) + "'";
  std::vector<std::string_view> names = {"config", "service", "help"};
  if (how == spelling::in_file) names.clear();
  if (own != nullptr)
    for (const auto& each : own->entries()) names.push_back(each.spec.name);
  for (const auto& each : option_registry()) names.push_back(each.name);
  if (const auto meant = nearest_dotted_name(name, names); !meant.empty())
    return text + "; did you mean '" + spelled(meant, how) + "'?";
  for (const auto& each : service_option_names())
    if (each == name)
      return text +
             " of a node: it is said of one service, as [service.\"NAME\"] in a file, or by --service NAME:" +
             each + "=...";
  const auto dot = name.rfind('.');
  const auto table = dot == std::string::npos ? std::string("node") : name.substr(0, dot);
  std::string there;
  for (const auto& each : option_registry())
    if (each.table() == table) there.append(there.empty() ? "" : ", ").append(each.what->name);
  return there.empty() || how == spelling::on_line ? text : text + "; there are " + there;
}

}  // namespace troupe
