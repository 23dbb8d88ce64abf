// The source of the dashboard's data. It polls `Admin.status` on every member, keeps the history, and renders
// the dashboard's views from it. It polls more often while a page is open, however many pages there are.
// The calls of one poll are spread over its interval, because a burst delays the nodes that share a core.
//
// The monitor has an event loop of its own. It thus neither delays the gateway's calls in a large cluster,
// nor depends on the worker pool, which a stuck service may be blocking.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/admin.troupe.hpp>
#include <troupe/result.hpp>
#include <troupe/task.hpp>
#include <troupe/timer.hpp>

#include "cluster_view/status_reader.hpp"
#include "dashboard/core/cluster_history.hpp"
#include "dashboard/core/problem.hpp"
#include "dashboard/core/views.hpp"
#include "dashboard/dashboard_assets.hpp"
#include "gateway/cancellable_call.hpp"
#include "gateway/dashboard_backend.hpp"
#include "http/port/executor.hpp"
#include "http/port/port_state.hpp"
#include "net/event_loop.hpp"
#include "node/admin/managed_node.hpp"
#include "router/outgoing_call.hpp"
#include "runtime/clock.hpp"

namespace troupe::dashboard {

namespace {

/// Gives the gateway's node time to join its cluster.
constexpr duration first_poll_delay = 1s;
/// Shorter than any poll interval.
constexpr duration poll_timeout = 1500ms;
constexpr std::size_t max_status_bytes = 4u << 20;

result<void> check_status_size(std::size_t bytes) {
  if (bytes <= max_status_bytes) return {};
  return error{code::resource_exhausted, "the status has " + std::to_string(bytes) +
                                             " bytes, but the limit is " + std::to_string(max_status_bytes)};
}

constexpr std::string_view dashboard_prefix = "/page/";

const char* content_type_of(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  return "application/octet-stream";
}

std::string describe_connectivity(const membership::gossip_actor::report& report) {
  if (report.isolated) return "most members do not respond to the gateway's pings";
  if (report.joined) return "";
  return report.join_error ? report.join_error->message : "the gateway has not joined the cluster yet";
}

class cluster_monitor final : public gateway::dashboard_backend {
 public:
  /// Starts polling. `node` must outlive this object. Throws `os::thread_error` if no thread or no file
  /// descriptor is available.
  explicit cluster_monitor(managed_node& node) : node_(node), cluster_(node.shared->cluster) {
    loop_.post([this] {
      tasks_ = std::make_unique<http::executor>(loop_, runtime::run_queue::make(loop_),
                                                http::make_throttled_log(node_.shared->log, "gateway"));
      tasks_->spawn(poll_forever());
    });
  }

  /// Blocks until the monitor's loop has stopped.
  ~cluster_monitor() override {
    loop_.post([this] { tasks_ = nullptr; });
    loop_.stop();
  }

  bool is_file_path(std::string_view path) const override {
    return path == "/" || path == "/favicon.ico" || path.starts_with(dashboard_prefix);
  }

  http::reply read_file(std::string_view path) const override {
    if (path == "/favicon.ico") return {204, ""};  // Browsers would log a 404 as an error.
    const auto name = path == "/" ? "index.html" : path.substr(dashboard_prefix.size());
    const auto assets = page_files();
    const auto found = std::ranges::find(assets, name, &page_file::name);
    if (found == assets.end())
      return http::error_reply(error{code::not_found, "unknown dashboard file '" + std::string(name) + "'"});
    return {200, std::string(found->text), content_type_of(name)};
  }

  task<result<std::string>> render(std::string view, std::map<std::string, std::string> parameters) override {
    // Skip the work if the client has gone meanwhile, so that cancelled requests cannot keep the loop busy.
    const auto is_awaited = std::make_shared<const bool>(true);
    co_return co_await http::await_callback<result<std::string>>([&](auto on_done) {
      loop_.post([this, view, parameters, on_done, awaited = std::weak_ptr(is_awaited)] {
        if (awaited.expired()) return;
        viewed_until_ = runtime::now() + idle_poll_interval;
        if (const auto paused = std::exchange(idle_pause_, std::nullopt)) paused->set(true);
        on_done(
            render_view({history_, problems_, runtime::now(), clock_offset_, cluster_, node_.shared->name},
                        view, parameters));
      });
    });
  }

  void record_drain(std::string name) override {
    loop_.post([this, name = std::move(name), time = runtime::now()] {
      history_.events().add_action(time, name, "", "requested a drain");
    });
  }

 private:
  task<> poll_forever() {
    co_await sleep(first_poll_delay);
    for (;;) co_await poll_cluster();
  }

  task<> poll_cluster() {
    std::map<std::string, oneshot<result<node_status>>> pending;
    const auto start_call = [&](const membership::member& member) {
      tasks_->spawn(deliver_status(member.id.node, pending.try_emplace(member.name).first->second));
    };
    auto members = co_await running_members();
    if (members.empty()) co_await pause(1);
    for (const auto& member : members) {
      co_await pause(members.size());
      start_call(member);
    }
    // The members that have joined meanwhile have served part of this interval's requests.
    members = co_await running_members();
    for (const auto& member : members) {
      if (pending.contains(member.name)) continue;
      co_await sleep(min_call_spacing);
      start_call(member);
    }
    std::map<std::string, result<node_status>> statuses;
    for (const auto& entry : pending) statuses.emplace(entry.first, co_await entry.second);
    auto poll = co_await read_membership();
    poll.statuses = std::move(statuses);

    // Follow only real changes of the wall clock, so that the page can identify an entry by its time.
    const auto offset = runtime::wall_time() - runtime::now().time_since_epoch();
    if (std::chrono::abs(offset - clock_offset_) > 1s) clock_offset_ = offset;
    history_.add_poll(std::move(poll));
    problems_.update(find_problems(history_), history_.now());
  }

  task<std::vector<membership::member>> running_members() const {
    auto report = co_await http::inspect_membership(node_);
    std::erase_if(report.members, has_departed);
    co_return std::move(report.members);
  }

  /// Waits for one member's share of the poll interval.
  task<> pause(std::size_t member_count) {
    const auto shares = static_cast<duration::rep>(member_count);
    const auto interval = history_.poll_interval();
    if (runtime::now() < viewed_until_ || history_.times().empty()) {
      co_await sleep(interval / shares);
      co_return;
    }
    const auto ended = idle_pause_.emplace();
    loop_.post_at(runtime::now() + std::max(interval, idle_poll_interval) / shares,
                  [ended] { ended.set(true); });
    co_await ended;
  }

  /// Returns the gateway's member list and its new membership events.
  task<poll_result> read_membership() {
    auto page = co_await http::await_callback<membership::gossip_actor::event_page>(
        [this](auto on_done) { node_.gossip().history(last_event_, std::move(on_done)); });
    last_event_ = page.last_sequence;
    auto report = co_await http::inspect_membership(node_);
    cluster_ = report.cluster;
    poll_result poll;
    poll.time = runtime::now();
    poll.events = std::move(page.events);
    poll.connectivity_problem = describe_connectivity(report);
    poll.gateway = node_.shared->name;
    poll.members = std::move(report.members);
    // The failure of a seed that is a member is out of date, or is reported as that member's.
    for (const auto& [address, failure] : report.seed_failures)
      if (std::ranges::find(poll.members, address, &membership::member::address) == poll.members.end())
        poll.unreachable_seeds.push_back(to_string(address) + ": " + failure.message);
    co_return poll;
  }

  task<result<node_status>> fetch_status(node_id node) const {
    // The call is built without the generated stub, which cannot set `is_recorded`.
    const auto& interface = admin::AdminService::descriptor();
    const auto& method = *std::ranges::find(interface.methods, "status", &method_descriptor::name);
    auto outgoing = router::outgoing_call::make();
    outgoing->init({interface.service, method.interface_id, method.ordinal}, method.name);
    outgoing->params().initAs<admin::Admin::StatusParams>();
    outgoing->spec.traits = method.traits;
    outgoing->spec.is_recorded = false;
    call<admin::Admin::StatusResults> request({std::move(outgoing), node_.port});
    gateway::cancellable_call sending(
        std::move(request).to_node(node).timeout(poll_timeout).limit_memory(check_status_size));
    const auto response = co_await sending;
    if (!response) {
      // Further sentences give advice for the application's own calls.
      auto reason = response.error().message.substr(0, response.error().message.find(". "));
      if (reason.ends_with('.')) reason.pop_back();
      co_return error{response.error().code, std::move(reason)};
    }
    co_return read_status(*response, runtime::now());
  }

  task<> deliver_status(node_id node, oneshot<result<node_status>> status) const {
    status.set(co_await fetch_status(node));
  }

  managed_node& node_;
  net::event_loop loop_;
  // The remaining members are used only on `loop_`.
  std::unique_ptr<http::executor> tasks_;
  cluster_history history_;
  problem_log problems_;
  std::string cluster_;
  duration clock_offset_{0};                 // see `view_source`
  time_point viewed_until_{};                // Until this time, a page counts as open.
  std::optional<oneshot<bool>> idle_pause_;  // ends early when a page opens
  std::uint64_t last_event_ = 0;
};

}  // namespace

}  // namespace troupe::dashboard

std::unique_ptr<troupe::gateway::dashboard_backend> troupe::gateway::start_dashboard(managed_node& node) {
  return std::make_unique<dashboard::cluster_monitor>(node);
}
