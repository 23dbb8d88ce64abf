// The Troupe service that stands for one service of the gRPC server. It follows the server's status, and
// decides whether and when a request is forwarded.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include <troupe/service.hpp>
#include <troupe/synchronization.hpp>

#include "forwarded_call.hpp"
#include "service_schema.hpp"

namespace troupe::attach {

using current_schema = std::atomic<const service_schema*>;

class attached_service final : public service {
 public:
  /// The arguments, and each schema, must outlive this object.
  attached_service(const current_schema& schema, upstream& server) : schema_(schema), server_(server) {}

  task<> on_start(context& ctx) override;
  const interface_descriptor& interface() const override { return schema_.load()->descriptor(); }
  task<> dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                  capnp::AnyPointer::Reader params, capnp::AnyPointer::Builder results) override;

 private:
  /// Applies each change of the server's status, until the service stops.
  task<> follow_status(context& ctx);
  /// Returns when the node shuts down, but only if the method is a watch.
  task<> wait_for_end_of_watch(context& ctx, std::string_view path);

  const current_schema& schema_;
  upstream& server_;
  std::string problem_;  // why the service is not ready, if it is not
  async_event ends_watches_;
  std::set<std::string_view> awaited_methods_;  // those that have been logged as delaying the shutdown
  std::optional<runtime::rate_limited_logger> log_dropped_metadata_;  // set by `on_start`
};

}  // namespace troupe::attach
