// Who sends requests by one link, or from this very process, and what of its requests is under way.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/detail/server/result_stream.hpp>
#include <troupe/detail/wire/stream.hpp>
#include <troupe/wire/features.hpp>

#include "net/connection.hpp"
#include "server/incoming_request.hpp"
#include "server/request_list.hpp"

namespace troupe::server {

struct hosted_service;

struct client_session {
  std::shared_ptr<const sender> node;     // null until its hello
  wire::feature_set features;             // agreed with it
  net::connection* connection = nullptr;  // null: this very process
  request_list under_way;
  struct open_stream {
    incoming_request* request;
    std::shared_ptr<result_stream> handler;
  };
  // Not a hash table, because the peer chooses the keys.
  std::map<std::uint64_t, open_stream> streams;  // that it reads, by their attempts

  /// Of its requests to this service, how many are in flight.
  std::uint32_t& in_flight_of(const hosted_service* service);
  /// It gives credit for a stream.
  void credit(const wire::credit& what) const;
  /// It sends an item of one. Errors: why its link must close.
  result<void> send(attempt_id of, wire::message_ptr item) const;
  /// Nobody waits for the answer of this attempt any more.
  void cancel(attempt_id attempt) const;
  /// Nor reads its stream: that is nobody's now, and goes to `orphans`. False: it is none.
  bool leave(attempt_id stream, request_list& orphans);
  /// Nor for any: its link is gone, and so will be this record. What is under way goes to `orphans`.
  void cut(request_list& orphans);

 private:
  struct share {
    const hosted_service* of;
    std::uint32_t in_flight = 0;
  };

  std::vector<share> shares_;  // few
};

}  // namespace troupe::server
