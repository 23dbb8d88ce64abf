#include "python/connection.hpp"

#include <array>
#include <utility>

#include <unistd.h>

#include "node/admin/managed_node.hpp"
#include "node/node_access.hpp"

namespace troupe::python {

namespace {

node_options make_options(const std::map<std::string, std::string>& settings) {
  node_options options;
  if (settings.contains("config"))
    if (const auto status = read_options_file(settings.at("config"), options); !status)
      throw start_error(status.error());
  const std::map<std::string, std::string*> targets = {
      {"certificate", &options.trust.certificate},
      {"certificate_authority", &options.trust.certificate_authority},
      {"certificate_key", &options.trust.certificate_key},
      {"cluster_key", &options.cluster_key},
      {"keyring", &options.keyring},
      {"log_level", &options.log.level},
      {"zone", &options.zone}};
  for (const auto& [name, value] : settings)
    if (name != "config") *targets.at(name) = value;
  // The workers of a web server share one file, but each node needs a name of its own.
  if (!options.name.empty()) options.name += "-" + std::to_string(::getpid());
  options.event_loops = 1;   // One interpreter cannot keep more busy.
  options.pool_threads = 1;  // It only fetches schemas.
  return options;
}

}  // namespace

connection::connection(std::vector<std::string> seeds, const std::map<std::string, std::string>& settings) {
  auto options = make_options(settings);
  options.log.sink = logs_;
  options.join.insert(options.join.end(), seeds.begin(), seeds.end() - 1);
  // A node aborts the process if its event loop cannot create its timers, so fail here instead.
  (void)std::array<notifier, 32>();
  run_without_gil(
      [&] { start_between_forks(*this, [&] { node_.emplace(connect(seeds.back(), std::move(options))); }); });
}

void connection::require_same_process() const {
  if (!is_in_this_process())
    raise(error{code::failed_precondition,
                "this call was started before the process forked; start a new one in the child"});
}

node& connection::running_node() {
  require_same_process();
  if (is_stopped_)
    throw start_error({code::failed_precondition, "the connection to the cluster has been closed"});
  return *node_;
}

std::vector<std::string> connection::service_names() {
  return node_access(running_node()).managed().replicas.service_names();
}

std::shared_ptr<schema> connection::find_schema(const std::string& service) {
  auto& managed = node_access(running_node()).managed();
  auto followed = services_.find(service);
  if (followed == services_.end()) {
    if (managed.replicas.versions_of(service).empty()) return nullptr;
    followed = services_.insert({service, {reflection::schema_resolver::create(managed, service, {})}}).first;
  }
  auto& [resolver, latest] = followed->second;
  const auto current = resolver->current();
  if (!current) return nullptr;
  if (!*current) throw start_error(current->error());
  if (!latest || &latest->view() != (*current)->get()) latest = std::make_shared<schema>(**current);
  return latest;
}

void connection::pause() {
  constexpr std::size_t max_addresses = 8;
  addresses_at_fork_.clear();
  for (const auto& member : node_access(*node_).members())
    if (member.state == membership::state::alive && addresses_at_fork_.size() < max_addresses)
      addresses_at_fork_.push_back(to_string(member.address));
  auto paused = std::make_shared<std::promise<void>>();
  const auto has_paused = paused->get_future();
  node_access(*node_).channel()->post(
      [paused = std::move(paused), resumed = resumed_.emplace().get_future().share()] {
        paused->set_value();
        resumed.wait();
      });
  has_paused.wait();
}

void connection::stop() {
  if (!is_in_this_process()) return;
  is_stopped_ = true;
  run_without_gil([this] { stop_node(); });
}

void connection::stop_node() {
  stop_between_forks(*this, [this] { node_->stop(); });
  logs_->close();
}

}  // namespace troupe::python
