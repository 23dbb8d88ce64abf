// What a gateway asks of its node.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "telemetry/exporters/otlp.hpp"
#include "telemetry/exporters/span.hpp"

namespace troupe::gateway {

using interface_ptr = std::shared_ptr<const reflection::interface_view>;
using found_interface = result<interface_ptr>;
/// Tells what a service offers, once and on whatever thread. Errors: not_found, naming the nearest that there
/// is; unavailable; permission_denied for what is not to be called from outside.
using interface_finder =
    std::function<void(const std::string& service, std::function<void(found_interface)> told)>;
/// Tells, on whatever thread, the names of what is served now, in order.
using service_list = std::function<void(std::function<void(std::vector<std::string>)> told)>;
/// Tells, on whatever thread, that the node is ready, or why not.
using readiness = std::function<void(std::function<void(result<void>)> told)>;
struct named_node {
  std::string name;
  node_id id;
};
/// Tells, on whatever thread, who is there.
using member_list = std::function<void(std::function<void(std::vector<named_node>)> told)>;
/// Writes an answer: on the gateway's thread, as it may take its time.
using text_writer = std::function<std::string()>;
/// Tells, on whatever thread, how to write what the node has counted.
using metrics_source = std::function<void(std::function<void(text_writer)> told)>;

struct node_interface {
  std::string name;
  reflection::dynamic_client calls;
  interface_finder find_interface;
  service_list services;
  member_list members;
  std::function<std::uint64_t()> changes;  // how often those have changed
  readiness ready;
  /// Like `ready`, for one service anywhere in the cluster.
  std::function<void(const std::string& service, std::function<void(result<void>)> done)> service_ready;
  /// The time left until the node's event loop counts as stuck; negative if it is. Thread-safe.
  std::function<duration()> time_until_stuck;
  metrics_source metrics;
  telemetry::span_source spans;
  telemetry::span_origin origin;
  std::function<void(const std::string&)> warn;  // in its log
  /// Logs an error that clients can cause at will, at most once a second. For the gateway's thread only.
  std::function<void(const std::string&)> log_throttled;
};

}  // namespace troupe::gateway
