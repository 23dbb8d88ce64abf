#include "fixture.hpp"

#include <array>
#include <cstdlib>
#include <local_cluster/cluster_file.hpp>
#include <local_cluster/gateway_node.hpp>
#include <local_cluster/readiness.hpp>
#include <local_cluster/secrets.hpp>
#include <utility>

#include <troupe/admin.troupe.hpp>

#include "cluster_view/status_reader.hpp"
#include "search.troupe.hpp"

namespace troupe::demo {

namespace {

// Typical queries for license texts and manuals, with a mix of common and rare words.
constexpr std::array<const char*, 16> query_texts = {
    "warranty liability",    "copyright notice",      "free software foundation",
    "patent license grant",  "source code",           "modified version",
    "public domain",         "permission granted",    "trademark",
    "derivative work",       "network protocol",      "memory allocation",
    "terms and conditions",  "contributor agreement", "without restriction",
    "security vulnerability"};

constexpr std::array<const char*, 4> clicked_paths = {
    "/usr/share/common-licenses/GPL-3", "/usr/share/common-licenses/BSD",
    "/usr/share/common-licenses/Apache-2.0", "/usr/share/common-licenses/LGPL-2.1"};

constexpr duration cluster_ready_timeout = std::chrono::seconds(60);
constexpr duration admin_call_timeout = std::chrono::milliseconds(200);

std::filesystem::path make_temporary_directory() {
  auto pattern = (std::filesystem::temp_directory_path() / "troupe-demo-XXXXXX").string();
  return ::mkdtemp(pattern.data()) == nullptr ? std::filesystem::path{} : std::filesystem::path(pattern);
}

}  // namespace

result<std::unique_ptr<fixture>> fixture::start(const settings& config) {
  auto file = local::read_cluster_file(config.cluster_file);
  if (!file) return file.error();
  const auto gateway_program = local::find_program("troupe-gateway");
  if (config.dashboard && !gateway_program)
    return error{code::not_found,
                 "cannot find the program troupe-gateway; run tools/demo --dashboard to build it"};
  const auto directory = make_temporary_directory();
  if (directory.empty())
    return error{code::internal,
                 "cannot create a temporary directory; check that TMPDIR or /tmp is writable"};
  // Make each shard replica write the clicks that it executes to a journal file, so that the final check for
  // duplicates also covers replicas that were killed.
  for (auto& group : file->groups) {
    if (group.name.starts_with("shard"))
      group.arguments.insert(group.arguments.end(), {"--journal", directory.string()});
    // With four replicas, a caller that has lost half of them must find out which are left.
    if (group.name == "shard1") group.replicas = 4;
  }
  file->groups.push_back(
      {.name = "ticker",
       .program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "feed_ticker",
       .replicas = 2});
  const auto gateway_address = config.dashboard ? to_string(local::add_gateway(*file, *gateway_program)) : "";
  auto cluster = local::local_cluster::up(
      *file, {.directory = directory / "cluster", .lifetime = local::lifetime::bound});
  if (!cluster) return cluster.error();
  if (const auto ready = local::wait_until_ready(*cluster, {}, cluster_ready_timeout); !ready)
    return ready.error();
  auto observer = local::observe(*cluster);
  if (!observer) return observer.error();
  std::unique_ptr<fixture> env(new fixture(std::move(*cluster), std::move(*observer), directory));
  if (config.dashboard)
    env->dashboard_url_ =
        "http://" + gateway_address + "/#token=" + local::operator_token(env->cluster().directory());
  env->start_load(config);
  return env;
}

fixture::fixture(local::local_cluster cluster, node observer, std::filesystem::path directory)
    : directory_(std::move(directory)), observer_(std::move(observer)) {
  cluster_.emplace(std::move(cluster));
}

fixture::~fixture() {
  ticks_.reset();
  queries_.reset();
  clicks_.reset();
  (void)observer_.stop();
  (void)cluster_->down();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

void fixture::start_load(const settings& config) {
  ticks_ = std::make_unique<tick_reader>(observer_);
  const auto front = observer_.client<search::Front>();
  queries_ = std::make_unique<load::generator>(
      load::steady_rate(config.queries_per_second), [front](auto number, auto on_done) {
        front.query(query_texts[number % query_texts.size()])
            .then([on_done = std::move(on_done)](auto reply) {
              // A partial result means that a call to a shard failed, so count it as a failure.
              if (reply && reply->partial)
                return on_done(code::unavailable, "partial result: a shard did not respond");
              on_done(reply);
            });
      });
  clicks_ = std::make_unique<load::generator>(
      load::steady_rate(config.clicks_per_second), [front](auto number, auto on_done) {
        front.recordClick(clicked_paths[number % clicked_paths.size()]).then(on_done);
      });
}

std::optional<node_id> fixture::id_of(const std::string& node) const {
  for (const auto& member : observer_.members())
    if (member.name == node) return member.id.node;
  return std::nullopt;
}

std::vector<node_id> fixture::fronts() const {
  std::vector<node_id> ids;
  for (const auto& member : observer_.members())
    if (member.name.starts_with("front-")) ids.push_back(member.id.node);
  return ids;
}

std::vector<std::string> fixture::members() const {
  std::vector<std::string> names;
  for (const auto& member : observer_.members())
    if (member.state == member_state::alive) names.push_back(member.name);
  return names;
}

std::string fixture::member_state(const std::string& node) const {
  const auto reply = observer_.client<admin::Admin>()
                         .members()
                         .to_node(fronts().front())
                         .timeout(admin_call_timeout)
                         .result()
                         .wait();
  if (!reply) return "unknown";
  for (const auto member : reply->getMembers())
    if (node == member.getName().cStr()) return member.getState().cStr();
  return "unknown";
}

replica_view fixture::view_from_fronts(const std::string& service, const std::string& node) const {
  replica_view view;
  for (const auto front : fronts()) {
    const auto reply = observer_.client<admin::Admin>()
                           .explain(service, admin::ANY_METHOD, false, 0)
                           .to_node(front)
                           .timeout(admin_call_timeout)
                           .result()
                           .wait();
    if (!reply) continue;
    for (const auto candidate : reply->getExplanation().getCandidates()) {
      if (node != candidate.getNode().cStr()) continue;
      view.known = true;
      view.state = candidate.getState().cStr();
      view.avoided = view.avoided && view.state != "healthy";
    }
  }
  return view;
}

std::uint64_t fixture::bytes_sent_to(const std::string& node) const {
  std::uint64_t sum = 0;
  for (const auto front : fronts()) {
    const auto reply = observer_.client<admin::Admin>()
                           .connections()
                           .to_node(front)
                           .timeout(admin_call_timeout)
                           .result()
                           .wait();
    if (!reply) continue;
    for (const auto connection : reply->getConnections())
      if (node == connection.getNode().cStr() && std::string_view("out") == connection.getDirection().cStr())
        sum += connection.getSentBytes();
  }
  return sum;
}

std::map<std::string, std::uint64_t> fixture::request_counts() const {
  std::map<std::string, std::uint64_t> counts;
  std::vector<std::pair<std::string, node_id>> shards;
  for (const auto& member : observer_.members())
    if (member.name.starts_with("shard") && member.state == member_state::alive)
      shards.emplace_back(member.name, member.id.node);
  for (const auto& [name, id] : shards) {
    const auto reply =
        observer_.client<admin::Admin>().status().to_node(id).timeout(admin_call_timeout).result().wait();
    if (!reply) continue;
    const auto status = read_status(*reply, time_point{});
    if (!status) continue;
    for (const auto& [service, hosted] : status->hosted)
      if (service.starts_with("search.")) counts[name] = hosted.count("server_admitted_requests");
  }
  return counts;
}

result<void> fixture::inject_delay(const std::string& node, const std::string& service,
                                   duration delay) const {
  const auto id = id_of(node);
  if (!id) return error{code::not_found, node + " is not a member of the cluster"};
  const auto micros =
      static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(delay).count());
  const auto reply =
      observer_.client<admin::Admin>().fault(service, micros, 0, 0).to_node(*id).result().wait();
  if (!reply) return error{reply.error().code, reply.error().message};
  return {};
}

result<std::uint64_t> fixture::stop_and_count_duplicates() {
  clicks_->stop();
  queries_->finish(std::chrono::seconds(5));
  clicks_->finish(std::chrono::seconds(5));
  const auto reply = observer_.client<search::Front>().clickReport().result().wait();
  if (!reply) return error{reply.error().code, reply.error().explain()};
  return reply->executed_twice;
}

}  // namespace troupe::demo
