// Per-service hosting options: which thread runs the handlers, how many instances there are, and how much
// load the service admits.
//
// Values set in code are defaults. An operator can override them for a service by name:
//
//   [service."shop.Cart"]
//   hosting.max_in_flight = 64
//
// framework/docs/reference/options.md lists the valid ranges.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe {

class client_interceptor;
class server_interceptor;

/// The thread on which a service's handlers run.
enum class placement : std::uint8_t {
  event_loop,  // The node's first event loop. Avoids a thread switch; handlers must never block.
  pool,        // CAF's shared thread pool, for CPU-bound handlers.
  thread,      // A dedicated thread for each instance, for handlers that block.
  per_loop,    // Every event loop, each with its own service object. Handlers must never block.
};

std::string_view to_string(placement value);

/// The options of a virtual actor service. See framework/docs/guides/virtual-actors.md.
struct actor_options {
  /// How long a replica may keep serving its shards of virtual actors after it last confirmed in the store
  /// that it owns them, from 500 ms to 1 min. After a replica is declared dead, its actors are unavailable
  /// for 1.1 times this long. Each replica confirms its ownership at least five times per lease.
  /// A replica that cannot write to the store stays ready for three times this long, and for at least 3 s.
  duration lease = 1s;
  /// The approximate time over which actors move, at an even rate, to a replica that has joined. At most 1 h.
  duration rebalance_window = 5s;
  /// An actor that receives no calls for this long is deactivated. From 10 ms to 24 h.
  duration idle_timeout = 15min;
  /// The limit on active actors per replica; at least 1. Above it, the least recently used actors are
  /// deactivated.
  std::uint32_t max_activations = 2'000'000;
  /// The limit on calls queued for one actor, from 1 to 1,000,000. Further calls fail with
  /// `resource_exhausted`, so that a hot key cannot use up the capacity of the whole service.
  std::uint32_t max_queued_calls = 256;
  /// The time limit of one run of an actor's handler, hook or spawned task, during which its other calls
  /// wait. From 1 ms to 24 h. If a method declares a longer `$Troupe.timeout`, that is the limit of its
  /// handler.
  duration turn_timeout = 1min;
  /// How long an actor keeps the results of a call that has an idempotency key. From 1 s to 24 h. A call that
  /// is older than both this and its method's timeout is no longer retried.
  duration idempotency_window = 1h;
  /// The limit on failed attempts of a reminder or of a message to this service, which then becomes a dead
  /// letter. 0 means no limit.
  std::uint32_t max_attempts = 10;
  /// The limit on the delay between those attempts, which starts at 1 s and grows by a factor of 4. From 1 s
  /// to 24 h.
  duration max_backoff = 24h;
  /// The id that the store must have, as `troupe actor store check` prints it. If it is empty, the store must
  /// only be that of the other running replicas.
  std::string store_id{};
  /// Allows the service to start without actors although the store has actors of the same interface under
  /// another name. Otherwise, that counts as a rename that would lose them.
  bool has_separate_data = false;
};

/// The hosting options of one service.
struct service_config {
  placement runs_on = placement::pool;
  /// The maximum number of requests that are queued, running or suspended. Further requests fail with
  /// `RESOURCE_EXHAUSTED` without being executed. Normal requests may use 90% of the limit and sheddable
  /// requests 70%. Half of the limit, but at least 10,000 requests, may wait to start.
  std::uint32_t max_in_flight = 20'000;
  /// The maximum number of handlers that have started and not finished, or 0 for an adaptive limit. Further
  /// requests wait in the queue, where they can be shed. Set it to the concurrency of a backend whose own
  /// queue Troupe cannot see, such as a database server. Streaming methods and declared long polls are
  /// exempt. It is not available for virtual actors. To prevent deadlocks, one more handler may start if its
  /// call is nested more deeply than all running ones.
  std::uint32_t max_concurrency = 0;
  /// Requests are rejected rather than queued for longer than this. If it is 0, only load shedding limits
  /// the wait.
  duration max_queue_delay{0};
  /// The number of requests per second that each caller may make to this replica, or 0 for no limit. A
  /// request counts as its cost, but at least as 1. Further requests fail with `RESOURCE_EXHAUSTED`, and are
  /// neither executed nor retried. See framework/docs/guides/rate-limiting.md.
  double rate_limit = 0;
  /// The number of requests that a caller may make at once after a pause. 0 means `rate_limit`, rounded up.
  std::uint32_t rate_limit_burst = 0;
  /// The number of service objects that run concurrently, from 1 to 256. Each has its own state, and its
  /// handlers never run in parallel. They take requests from one shared queue. Raise
  /// it to use several cores of the pool, or several dedicated threads, for a service that needs no shared
  /// state.
  std::uint32_t instances = 1;
  /// The relative weight of this replica, from 1 to 10,000, for weighted load balancing and the placement of
  /// virtual actors.
  std::uint32_t weight = 100;
  /// The time limit of `service::on_start`, from 1 ms to 24 h. An instance that exceeds it is restarted.
  duration start_timeout = std::chrono::minutes(1);
  /// The name under which the service is registered. If empty, the name from the IDL is used. Set it to serve
  /// one interface as several services with separate replicas, such as "search.Shard.2". A name has 1 to 128
  /// characters from `A-Z a-z 0-9 . _ -`, and must not start with `.` or `-`.
  std::string name;
  /// The options for virtual actors. Ignored for an ordinary service.
  actor_options actors;
  /// Middleware for this service only, outermost first. It runs inside `interceptor_options::server`. No
  /// pointer may be null.
  std::vector<std::shared_ptr<server_interceptor>> interceptors;

  /// Returns `name`, or `declared` (the name from the IDL) if `name` is empty.
  std::string name_for(std::string_view declared) const {
    return name.empty() ? std::string(declared) : name;
  }
};

/// A node's interceptors. In each list, the first one is the outermost. No pointer may be null.
struct interceptor_options {
  /// For the requests to all services except the admin services. They wrap those in
  /// `service_config::interceptors`.
  std::vector<std::shared_ptr<server_interceptor>> server;
  /// For the requests to `troupe.Admin` and `troupe.ActorAdmin`, on which the `troupe` command and the
  /// gateway depend.
  std::vector<std::shared_ptr<server_interceptor>> admin;
  /// For the calls to all services except the admin services. They wrap those in `client_by_service`.
  std::vector<std::shared_ptr<client_interceptor>> client;
  /// For the calls to one service, such as "shop.Cart" or "troupe.Admin".
  std::map<std::string, std::vector<std::shared_ptr<client_interceptor>>, std::less<>> client_by_service;

  /// Returns `invalid_argument` if a list contains a null pointer.
  result<void> validate() const;
};

}  // namespace troupe
