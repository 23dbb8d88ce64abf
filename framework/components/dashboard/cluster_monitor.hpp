// The source of the dashboard's data. It polls `Admin.status` on every member, keeps the history, and renders
// the dashboard's views from it. It polls more often while a page is open, however many pages there are.
// The calls of one poll are spread over its interval, because a burst delays the nodes that share a core.
//
// The monitor has an event loop of its own. It thus neither delays the gateway's calls in a large cluster,
// nor depends on the worker pool, which a stuck service may be blocking.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/task.hpp>

#include "dashboard/core/cluster_history.hpp"
#include "dashboard/core/problem.hpp"
#include "gateway/dashboard_backend.hpp"
#include "http/port/executor.hpp"
#include "net/event_loop.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe::dashboard {

class cluster_monitor final : public gateway::dashboard_backend {
 public:
  /// Starts polling. `node` must outlive this object. Throws `os::thread_error` if no thread or no file
  /// descriptor is available.
  explicit cluster_monitor(managed_node& node);
  /// Blocks until the monitor's loop has stopped.
  ~cluster_monitor() override;

  bool is_file_path(std::string_view path) const override;
  http::reply read_file(std::string_view path) const override;
  task<result<std::string>> render(std::string view, std::map<std::string, std::string> parameters) override;
  void record_drain(std::string name) override;

 private:
  task<> poll_forever();
  task<> poll_cluster();
  task<std::vector<membership::member>> running_members() const;
  /// Waits for one member's share of the poll interval.
  task<> pause(std::size_t member_count);
  /// Returns the gateway's member list and its new membership events.
  task<poll_result> read_membership();
  task<result<node_status>> fetch_status(node_id node) const;
  task<> deliver_status(node_id node, oneshot<result<node_status>> status) const;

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

}  // namespace troupe::dashboard
