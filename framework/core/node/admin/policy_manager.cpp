#include "node/admin/policy_manager.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include <fmt/ranges.h>

#include "net/security/private_file.hpp"
#include "node/admin/managed_node.hpp"
#include "node/config/traffic_policy_file.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

constexpr duration policy_poll_interval = 500ms;
/// Nodes do not reload a shared file at the same instant, so a shorter disagreement is not reported.
constexpr duration policy_report_delay = 3s;
constexpr const char* saved_file_description = "the state_directory's file";
constexpr const char* policy_topic = "traffic policies";

std::shared_ptr<const rpc::traffic_policy> load_revision(const policy_revision& revision,
                                                         spdlog::logger& log) {
  auto table = parse_service_policy(revision.service, revision.text, "its text", unknown_keys::ignored);
  if (!table) {
    log.error(
        "version {} of the traffic policy of {} is invalid, so this node uses none: {}; apply a valid policy "
        "or run 'troupe policy rollback {}'",
        revision.version, revision.service, table.error().message, revision.service);
    return nullptr;
  }
  const bool is_from_file = revision.author == policy_file_author;
  const auto settings = policy_settings_of(table->text);
  log.info("audit: the traffic policy of {} is now {}: [{}]", revision.service,
           is_from_file ? "from a file" : fmt::format("version {} by {}", revision.version, revision.author),
           fmt::join(settings, "; "));
  if (settings.empty()) return nullptr;
  table->policy.version = is_from_file ? 0 : revision.version;
  return std::make_shared<const rpc::traffic_policy>(std::move(table->policy));
}

/// An invalid policy has no shares.
rpc::traffic_shares shares_in(const std::string& service, const std::string& text) {
  if (text.empty()) return {};
  const auto table = parse_service_policy(service, text, "", unknown_keys::ignored);
  return table ? table->policy.shares : rpc::traffic_shares();
}

}  // namespace

policy_manager::policy_manager(managed_node& node, std::shared_ptr<spdlog::logger> log)
    : node_(node),
      log_(std::move(log)),
      log_rejection_(log_, "traffic policy", spdlog::level::err),
      store_(std::make_shared<policy_store>()) {
  store_->on_rejected = [this](const error& reason) {
    ++rejected_count_;
    log_rejection_("ignored a revision from another node: " + summarize_message(reason.message));
  };
}

result<std::unique_ptr<policy_manager>> policy_manager::create(
    managed_node& node, std::shared_ptr<spdlog::logger> log,
    const std::optional<security::credentials>& credentials) {
  std::unique_ptr<policy_manager> manager(new policy_manager(node, std::move(log)));
  if (credentials && node.options.trust.tls == tls_mode::strict)
    manager->store_->check_origin = [&verifier = manager->verifier_.emplace(credentials->roots),
                                     cluster = credentials->subject.cluster](const auto& revision) {
      return check_policy_signature(revision, cluster, verifier);
    };
  if (const auto status = manager->read_file(); !status) return status.error();
  if (const auto status = manager->restore(); !status) return status.error();
  return manager;
}

void policy_manager::start(std::function<result<void>(const texts_by_service&)> announce) {
  timer_ = std::make_unique<net::timer>(node_.shared->engine.loop(), [this] {
    poll_file();
    report_disagreements();
  });
  timer_->start();
  store_->on_changed = [this] { save(), publish(); };
  announce_ = std::move(announce);
  if (!policies_in_effect().empty()) publish();
  poll_file();
}

void policy_manager::stop() {
  timer_->stop();
  node_.shared->engine.loop().dispose(std::move(timer_));
}

// --- Revisions -----------------------------------------------------------------------------------------

result<void> check_policy_signature(const policy_revision& revision, const std::string& cluster,
                                    security::signature_verifier& verifier) {
  // A policy outlives its operator's certificate, which therefore only had to be valid when it signed.
  const auto signer = verifier.verify(signed_bytes_of(revision), revision.signature,
                                      static_cast<std::int64_t>(revision.wall_micros / 1'000'000));
  if (signer && signer->kind == principal_kind::human_operator && signer->cluster == cluster &&
      short_name(*signer) == revision.author)
    return {};
  return error{code::failed_precondition,
               "version " + std::to_string(revision.version) + " of the traffic policy of " +
                   revision.service + " is not signed by an operator (" +
                   (signer ? "its signer is " + to_string(*signer) : signer.error().message) +
                   "); apply it with 'troupe policy' and an operator's certificate"};
}

void policy_manager::set_trust_anchors(std::vector<security::certificate> roots) {
  if (!verifier_) return;
  const auto is_kept = [pem = security::to_pem(nullptr, roots)](const security::certificate& root) {
    return pem.find(security::to_pem(nullptr, {root})) != std::string::npos;
  };
  const bool has_lost_root = !std::ranges::all_of(verifier_->roots(), is_kept);
  *verifier_ = security::signature_verifier(std::move(roots));
  store_->forget_rejections();
  const auto is_untrusted = [this](const auto& revision) { return store_->is_untrusted(revision.service); };
  if (has_lost_root || std::ranges::any_of(store_->current(), is_untrusted))
    (void)store_->restore(store_->serialize());
}

void policy_manager::add(std::vector<policy_revision> revisions, std::function<void(result<void>)> on_done) {
  for (const auto& revision : revisions)
    if (revision.wall_micros > runtime::wall_micros() + to_micros(1min))
      return on_done(error{code::failed_precondition,
                           "your clock is more than a minute ahead of that of node " + node_.shared->name +
                               ", so this change would block later ones; correct it"});
  node_.gossip().change_value([this, revisions = std::move(revisions)] { return store_->add(revisions); },
                              std::move(on_done));
}

void policy_manager::list(std::string service, std::function<void(report)> on_result) {
  node_.shared->engine.loop().post([this, service = std::move(service), on_result = std::move(on_result)] {
    report listed{.revisions = service.empty() ? store_->current() : store_->history(service),
                  .is_saving = writer_.is_busy(),
                  .is_saved = is_saved_};
    for (const auto& revision : policies_in_effect())
      if (revision.service == service) listed.in_effect = revision;
    on_result(std::move(listed));
  });
}

// --- Files ---------------------------------------------------------------------------------------------

result<void> policy_manager::restore() {
  const auto& options = node_.options;
  if (options.state_directory.empty() || options.role != node_role::member) return {};
  std::error_code ignored;  // The write below reports the problem.
  std::filesystem::create_directories(options.state_directory, ignored);
  saved_path_ = options.state_directory + "/" + options.cluster + ".policies";
  is_saved_ = true;
  if (!std::filesystem::exists(saved_path_, ignored))
    return security::write_private_file(saved_file_description, saved_path_, store_->serialize());
  std::ostringstream saved;
  saved << std::ifstream(saved_path_, std::ios::binary).rdbuf();
  if (store_->restore(saved.str())) return {};
  return error{code::data_loss,
               "the traffic policies in " + saved_path_ +
                   " are unreadable or damaged; delete the file to get them from other nodes"};
}

void policy_manager::save() {
  if (saved_path_.empty()) return;
  writer_.submit([this, bytes = store_->serialize()] {
    const auto status = security::write_private_file(saved_file_description, saved_path_, bytes);
    if (is_saved_.exchange(static_cast<bool>(status)) && !status)
      log_->error("{}; until a retry succeeds, a restart restores outdated traffic policies",
                  status.error().message);
  });
}

result<void> policy_manager::read_file() {
  const auto& path = node_.options.traffic_policy;
  if (path.empty()) return {};
  loaded_file_version_ = security::file_version(path);
  const auto tables = read_traffic_policy_file(path);
  if (!tables) return tables.error();
  texts_by_service texts;
  for (const auto& table : *tables)
    if (!table.text.empty()) texts[table.service] = table.text;
  if (announce_)
    if (auto status = announce_(texts); !status) return status;
  file_texts_ = std::move(texts);
  return {};
}

void policy_manager::poll_file() {
  const auto& path = node_.options.traffic_policy;
  if (path.empty()) return;
  timer_->fire_by(runtime::now() + policy_poll_interval);
  // A file that has changed since the last poll may be only partly written.
  const auto version = security::file_version(path);
  if (std::exchange(polled_file_version_, version) != version || version == loaded_file_version_) return;
  const auto status = read_file();
  file_error_ = status ? ""
                       : "this node keeps its old policy file, because the new one is invalid: " +
                             status.error().message;
  if (!status) log_->error("{}", file_error_);
  publish();
}

std::string policy_file_for_callers(const replica_table& replicas, const std::string& service) {
  // The files themselves say which versions are canaries. A file can demote its own version, but only that of
  // an unlabelled version can demote another. Otherwise a new release could declare the stable one a canary.
  rpc::traffic_shares demoted;
  auto ordered = replicas.versions_of(service, demoted);
  if (ordered.size() > 1) {
    for (const auto& version : ordered)
      for (const auto& [label, percent] : shares_in(service, version.id.policy_file).canaries)
        if (version.is_serving() && (version.id.label.empty() || version.id.label == label))
          demoted.canaries[label] = 1;
    ordered = versions::best_versions(replicas.versions_of(service, demoted));
  }
  return ordered.empty() ? "" : ordered.front().id.policy_file;
}

void policy_manager::on_replicas_changed(const std::set<std::string>& services) {
  bool has_changed = false;
  for (const auto& service : services) {
    const replica_file file{policy_file_for_callers(node_.replicas, service),
                            node_.replicas.has_replica(service, node_.shared->self.node())};
    has_changed |= file.text.empty() ? replica_files_.erase(service) > 0
                                     : std::exchange(replica_files_[service], file) != file;
    if (file_texts_.contains(service)) report_soon();
  }
  if (has_changed) publish();
}

// --- The policies in effect ----------------------------------------------------------------------------

std::vector<policy_revision> policy_manager::policies_in_effect() const {
  std::map<std::string, policy_revision> by_service;
  for (const auto& revision : store_->current()) by_service[revision.service] = revision;
  const auto fall_back_on = [&](const std::string& service, const std::string& text) {
    if (auto& revision = by_service[service]; revision.text.empty())
      revision = {service, revision.version, revision.wall_micros, policy_file_author, text};
  };
  for (const auto& [service, text] : file_texts_) fall_back_on(service, text);
  for (const auto& [service, file] : replica_files_)
    if (!file.includes_this_node) fall_back_on(service, file.text);
  std::vector<policy_revision> revisions;
  for (auto& entry : by_service) revisions.push_back(std::move(entry.second));
  return revisions;
}

void policy_manager::publish() {
  if (!timer_) return;  // The node has stopped.
  // A client's log is not part of the cluster's audit trail.
  const auto log = node_.options.role == node_role::member ? make_audit_log(*log_) : log_;
  const auto policies = loader_.update(policies_in_effect(), *log);
  // This node's own file must not change which versions it believes to be serving.
  replica_table::shares_by_service shares;
  for (const auto& [service, file] : replica_files_) shares[service] = shares_in(service, file.text);
  for (const auto& revision : store_->current())
    if (!revision.text.empty()) shares[revision.service] = shares_in(revision.service, revision.text);
  node_.replicas.set_shares(std::move(shares));
  node_.router().set_traffic_policies(policies);
  node_.server().set_traffic_policies(policies);
  report_soon();
}

void policy_manager::report_soon() {
  report_at_ = std::min(report_at_, runtime::now() + policy_report_delay);
  if (timer_) timer_->fire_by(report_at_);
}

std::string policy_manager::find_disagreement(const std::string& service) const {
  if (store_->is_untrusted(service) && !store_->history(service).front().text.empty())
    return "this node uses a policy that no trusted operator has signed, so new nodes and clients do not get "
           "it; review the output of 'troupe policy show', and apply it again";
  const auto own = file_texts_.find(service);
  if (own != file_texts_.end() && !file_error_.empty()) return file_error_;
  const auto applied = store_->history(service);
  const bool is_applied = !applied.empty() && !applied.front().text.empty();
  const auto source =
      is_applied ? "version " + std::to_string(applied.front().version) + " by " + applied.front().author
                 : node_.options.traffic_policy;
  const auto text = is_applied ? applied.front().text : own != file_texts_.end() ? own->second : "";
  const auto* const interface = node_.interface_of(service);
  if (const auto table = parse_service_policy(service, text, "", unknown_keys::ignored);
      table && interface != nullptr)
    if (const auto messages = find_ineffective_keys(table->policy, *interface); !messages.empty())
      return "in " + source + ", " + messages.begin()->second;
  if (is_applied)
    return own == file_texts_.end() ? ""
                                    : source + " overrides " + node_.options.traffic_policy +
                                          "; to use the file again, pass it to 'troupe policy apply'";
  const bool has_replicas = !node_.replicas.versions_of(service).empty();
  if (own != file_texts_.end() && !has_replicas && interface == nullptr)
    return source + " names this service, but this node sees no replica of it; start one, or check the name";
  const auto used = replica_files_.contains(service) ? replica_files_.at(service) : replica_file();
  const bool differs =
      own == file_texts_.end() ? used.includes_this_node : has_replicas && own->second != used.text;
  return differs
             ? "this node's policy file differs from that of the service's replicas, so it applies only to "
               "this node; give all of them the same entry, or run 'troupe policy apply'"
             : "";
}

void policy_manager::report_disagreements() {
  if (runtime::now() < report_at_) return timer_->fire_by(report_at_);
  report_at_ = never;
  if (!saved_path_.empty() && (writer_.is_busy() || !is_saved_)) save(), report_soon();
  std::set<std::string> services;
  for (const auto& revision : policies_in_effect()) services.insert(revision.service);
  for (const auto& entry : replica_files_) services.insert(entry.first);
  for (const auto& entry : node_.disagreements.list()) services.insert(entry.first.first);
  for (const auto& service : services)
    node_.disagreements.set({service, policy_topic}, find_disagreement(service), *log_);
}

std::shared_ptr<const rpc::traffic_policies> traffic_policy_loader::update(
    const std::vector<policy_revision>& current, spdlog::logger& log) {
  auto previous = std::exchange(loaded_, {});
  auto policies = std::make_shared<rpc::traffic_policies>();
  for (const auto& revision : current) {
    auto& loaded = loaded_[revision.service];
    const auto known = previous.extract(revision.service);
    if (known && known.mapped().revision.version == revision.version &&
        known.mapped().revision.text == revision.text) {
      loaded = std::move(known.mapped());
    } else {
      loaded = {revision, load_revision(revision, log)};
    }
    if (loaded.policy) policies->emplace(revision.service, loaded.policy);
  }
  for (const auto& [service, loaded] : previous)
    log.info("audit: {} no longer has a traffic policy", service);
  return policies;
}

}  // namespace troupe
