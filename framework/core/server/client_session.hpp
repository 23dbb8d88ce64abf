// The server-side state of one client: its identity, its requests in flight and its open streams. There is
// one session for each inbound connection, and one for callers in this process. Used only on the event loop.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>

#include "net/connection.hpp"
#include "server/incoming_request.hpp"
#include "server/request_list.hpp"
#include "server/result_stream.hpp"
#include "wire/stream.hpp"

namespace troupe::server {

/// Cancels a request whose client has left, and keeps it in `orphans` until its handler finishes.
inline void detach(incoming_request& request, request_list& orphans) {
  request.cancel();
  request.dispatch.session = nullptr;
  request.dispatch.load.reset();
  orphans.add(request);
}

struct client_session {
  std::shared_ptr<const sender> caller;   // Null until the handshake completes.
  net::connection* connection = nullptr;  // Null for callers in this process.
  std::uint64_t max_message_size = std::numeric_limits<std::uint64_t>::max();  // The client's limit in bytes.
  request_list requests;
  struct open_stream {
    incoming_request* request;
    std::shared_ptr<result_stream> stream;
  };
  // Open streams by attempt id. The peer chooses the ids, so a hash table would be open to hash flooding.
  std::map<std::uint64_t, open_stream> streams;

  /// Returns the load that this session's requests put on `service`. Long polls are no load.
  double load_of(const hosted_service* service) const {
    for (const auto& counter : counters_)
      if (counter.service == service) return *counter.load;
    return 0;
  }
  /// Returns the total behind `load_of`, from which to make a `load_ticket`.
  const std::shared_ptr<double>& load_total(const hosted_service* service) {
    for (const auto& counter : counters_)
      if (counter.service == service) return counter.load;
    return counters_.emplace_back(service_counter{service, std::make_shared<double>()}).load;
  }
  /// Passes flow-control credit from the client to its stream. Does nothing if the stream has ended.
  void add_credit(const wire::credit& credit) const {
    const auto found = streams.find(credit.attempt.value);
    if (found != streams.end()) found->second.stream->on_credit(credit.bytes);
  }
  /// Passes an uploaded item to the handler of its stream. Returns an error if the client violated the
  /// protocol; the connection must then be closed.
  result<void> add_item(attempt_id attempt, wire::message_ptr item) const {
    const auto found = streams.find(attempt.value);
    auto* const params = found != streams.end() ? found->second.stream->params() : nullptr;
    // The stream may have ended already.
    return params != nullptr ? params->add(std::move(item)) : result<void>{};
  }
  /// Cancels the request with this attempt id, if it is still in flight.
  void cancel(attempt_id attempt) const {
    if (auto* const request = requests.find(attempt)) request->cancel();
  }
  /// Applies `detach` to all `requests`. Call it after the connection has closed and its streams are
  /// cancelled.
  void detach_all(request_list& orphans) {
    while (auto* const request = requests.pop_front()) detach(*request, orphans);
  }

 private:
  struct service_counter {
    const hosted_service* service;
    std::shared_ptr<double> load;
  };

  std::vector<service_counter> counters_;  // Short enough for a linear search.
};

}  // namespace troupe::server
