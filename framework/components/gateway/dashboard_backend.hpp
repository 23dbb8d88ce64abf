// The interface through which the gateway's routes reach the dashboard, which is a separate library.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/task.hpp>

#include "http/port/reply.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe::gateway {

/// All functions are thread-safe.
class dashboard_backend {
 public:
  virtual ~dashboard_backend() = default;

  /// Returns true if `path` names one of the page's static files, whether or not that file exists.
  virtual bool is_file_path(std::string_view path) const = 0;
  /// Returns the response to a GET. REQUIRES: `is_file_path(path)`.
  virtual http::reply read_file(std::string_view path) const = 0;
  /// Returns one of the views in dashboard/core/views.hpp. May be awaited on any `executor`.
  virtual task<result<std::string>> render(std::string view,
                                           std::map<std::string, std::string> parameters) = 0;
  /// Adds a drain of the node `name` to the timeline. The node itself usually exits before it is polled
  /// again.
  virtual void record_drain(std::string name) = 0;
};

/// Starts polling the cluster. This is a weak symbol, which is null unless the program links
/// `troupe::dashboard`. `node` must outlive the result. Throws `os::thread_error` if no thread or no file
/// descriptor is available.
[[gnu::weak]] std::unique_ptr<dashboard_backend> start_dashboard(managed_node& node);

}  // namespace troupe::gateway
