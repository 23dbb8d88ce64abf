@0xad0237c629d256a5;
# The admin service, which inspects and controls a node. The `troupe` command is its main client.
#
# It is an ordinary service that every node hosts under the same name, so a caller must pin each call to the node that
# it wants. Results describe that node's own view. Durations are in microseconds.

using Cxx = import "/capnp/c++.capnp";
using Schema = import "/capnp/schema.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("troupe::admin");
$Troupe.zeroCopyOnly;

const operators :Text = "operator:*";
# The principals that may call the methods that change a node or reveal user data. A rule in the option `allow`
# overrides this default.

const anyMethod :UInt16 = 65535;
# A value for the `method` parameter of `explain`. It selects the first method that has statistics.

interface Admin $Troupe.service("troupe.Admin") $Troupe.timeout("2s") {
  node @0 () -> (node :NodeInfo) $Troupe.idempotency(readOnly);
  # Returns the identity of this node.

  members @1 () -> (members :List(Member), seeds :List(Seed)) $Troupe.idempotency(readOnly);
  # Returns all members that this node knows, including itself, and the seed nodes that it has failed to reach.

  services @2 () -> (services :List(ServiceInfo)) $Troupe.idempotency(readOnly);
  # Returns the services that this node hosts. `status` has their metrics.

  describe @3 (service :Text) -> (interfaceId :UInt64, nodes :List(Schema.Node), digest :UInt64)
      $Troupe.idempotency(readOnly);
  # Returns the schema of a service: its interface and all types that the interface refers to. Fails with NOT_FOUND if
  # this node does not host the service. `digest` identifies the schema, and the node also gossips it.

  explain @4 (service :Text, method :UInt16 = .anyMethod, keyed :Bool, key :UInt64, interfaceId :UInt64 = 0,
              declaredPolicy :Text = "")
      -> (explanation :Explanation) $Troupe.idempotency(readOnly);
  # Returns how this node's load balancer rates the replicas of a service for calls to the method with the ordinal
  # `method`. If `keyed` is true, `key` is the hash of the call's affinity key. If `interfaceId` names the interface
  # that declares the method, replicas that lack the method are marked. If the node has not called the service yet, it
  # assumes that the interface declares the policy `declaredPolicy`.

  connections @5 () -> (connections :List(ConnectionInfo), counters :List(Counter)) $Troupe.idempotency(readOnly);
  # Returns this node's connections, and those of its metrics that have no labels, rounded down.

  fault @6 (service :Text, delayMicros :UInt64, failPercent :UInt8, rejectPercent :UInt8) -> ()
      $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # Injects latency or errors into a service on this node. Passing all zeros clears the fault. Failed requests are
  # reported as executed. Rejected requests are not, so callers retry them on other replicas. The delay is capped at
  # 1 min, and the two percentages must total at most 100. The admin service itself cannot be the target. Fails with
  # FAILED_PRECONDITION unless the option `allow_faults` is set.

  drain @7 (reason :Text) -> () $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # Starts a graceful shutdown. The node stops accepting calls, finishes those in flight, leaves the cluster and exits.

  trafficPolicies @8 (service :Text)
      -> (revisions :List(PolicyRevision), inEffect :List(PolicyRevision), isSaving :Bool, isSaved :Bool)
      $Troupe.idempotency(readOnly);
  # Returns the last 10 revisions that operators have applied to a service, newest first, and the policy that this node
  # uses for it, if any. If `service` is empty, returns only the newest revision of each service instead.
  # `isSaved` is true if the last write to this node's state directory succeeded, and
  # `isSaving` while another is in progress.

  explainCall @9 (call :Text) -> (call :RecentCall) $Troupe.idempotency(readOnly) $Troupe.allow(.operators);
  # Returns a recent outgoing call by its id. Fails with NOT_FOUND if another node made the call, or if this node has
  # no record of it (see `RecentCall`).

  calls @10 (service :Text, limit :UInt32 = 20, tap :Bool = false, method :Text = "", minDurationMicros :UInt32 = 0,
             failedOnly :Bool = false, retriedOnly :Bool = false)
      -> (calls :List(RecentCall)) $Troupe.idempotency(readOnly) $Troupe.allow(.operators);
  # Returns this node's recent outgoing calls, newest first. An empty `service` matches all services, and `limit` is
  # capped at 1,000. If `tap` is true, then for the next two seconds the node records every call to `method` that takes
  # at least `minDurationMicros`. An empty `method` matches all methods. `failedOnly` selects the calls whose status is
  # not OK, and `retriedOnly` those that were retried or hedged.

  events @11 (after :UInt64) -> (events :List(MemberEvent), last :UInt64) $Troupe.idempotency(readOnly);
  # Returns the membership events whose number is greater than `after`, oldest first. A node keeps its last 256 events.
  # `last` is the number of the newest event.

  join @12 (seeds :List(Text)) -> () $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # Adds seed nodes, each given as "HOST:PORT", and contacts them. They must have the same cluster name as this node. If
  # this node and the seeds belong to separate groups of members, the groups merge.

  keyring @13 () -> (encrypted :Bool, keys :List(ClusterKey), file :Text, error :Text) $Troupe.idempotency(readOnly)
      $Troupe.allow(.operators);
  # Lists the cluster keys that this node knows, primary key first. `encrypted` is true if gossip is encrypted. `file`
  # is the path of the keyring file, or empty if there is none. `error` is set if the last change could not be saved.

  updateKeyring @14 (command :Data) -> (message :Text) $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # Applies a key rotation command: "install KEY", "use ID", "retire ID" or "retire ID compromised". It must be
  # encrypted for this process instance of the node, with a key in the state `held`. Fails with UNAUTHENTICATED if the
  # command cannot be decrypted. The change spreads by gossip only in a cluster without certificates.

  mayCall @15 (principal :Text, service :Text, method :Text) -> (allowed :Bool, reason :Text)
      $Troupe.idempotency(readOnly);
  # Returns whether this node would allow a principal, such as "node:cart-1" or "anonymous", to call a method of a
  # service that it hosts. `reason` names the deciding rule. If this call has an end user, the principal acts for it.

  trace @16 (id :Text) -> (calls :List(RecentCall), logLines :List(LogLine)) $Troupe.idempotency(readOnly)
      $Troupe.allow(.operators);
  # Returns this node's recorded calls of a trace, in order of completion, and the lines that its handlers logged for
  # the trace. `id` is the trace id as 32 hex digits.

  watch @17 () -> (events :Troupe.Stream(MemberEvent)) $Troupe.idempotency(readOnly);
  # Streams the stored membership events, and then each new event, until the node starts to drain.

  networkFault @18 (from :Text, delayMicros :UInt64, dropPercent :UInt8) -> (members :List(Text))
      $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # Injects latency or packet loss into the traffic that this node receives from the current members whose names match
  # the pattern `from`, such as "web-*". Returns their names. Passing zeros clears the fault. Fails with NOT_FOUND if
  # no other member matches, and with FAILED_PRECONDITION unless the option `allow_faults` is set.

  applyTrafficPolicies @19 (changes :List(PolicyChange)) -> () $Troupe.allow(.operators);
  # Adds a version of the traffic policy of each listed service, which then spreads from this node to the whole
  # cluster. If any change fails, none is made. Fails with INVALID_ARGUMENT if a text is invalid, and with ABORTED if a
  # policy has changed since the caller read it. The texts are not checked against the running services.

  status @20 () -> (status :NodeStatus) $Troupe.idempotency(readOnly);
  # Returns the resource usage and the metrics of this node. Gateways call it periodically for their dashboards. The
  # result contains no user data.

  serviceOptions @21 (service :Text) -> (options :ServiceOptions) $Troupe.idempotency(readOnly);
  # Returns this node's values of the options that the traffic policy of a service can override. `explain` has the
  # load-balancing policy and the weights.
}

struct PolicyRevision {
  # One version of a service's traffic policy. See framework/docs/guides/traffic-policy.md.

  service @0 :Text;
  version @1 :UInt64;
  # One more than the version that the author has read. Revisions are ordered by their time, and not by this number.
  unixMicros @2 :UInt64;
  # The time at which the revision was applied, or 0 if it is from a policy file.
  author @3 :Text;
  # The principal that applied the revision, or the caller's name if it had none. If the policy in effect is from a
  # file, its author is "(file)", and its version is that of the newest revision.
  text @4 :Text;
  # The service's TOML table, with one line for each setting. It is empty if the policy has no settings.
  signature @5 :Data;
  # The signature of the author, if it has a certificate.
}

struct PolicyChange {
  service @0 :Text;
  baseVersion @1 :UInt64;
  # The newest version that the caller has read, or 0 if the service has none. The new version is the next number.
  text @2 :Text;
  # The service's TOML table, of at most 16 KiB. An empty text removes the policy.
  signature @3 :Data;
  unixMicros @4 :UInt64;
  # An operator's signature of the new revision, and the time in it. A cluster with certificates requires them.
}

struct ServiceOptions {
  maxAttempts @0 :UInt32;
  retryBudgetRatio @1 :Float64;
  isHosted @2 :Bool;
  # False if this node does not host the service. The next two fields are then 0.
  rateLimit @3 :Float64;
  rateLimitBurst @4 :UInt32;
}

struct NodeStatus {
  epoch @0 :UInt64;
  uptimeMicros @1 :UInt64;
  cpuMicros @2 :UInt64;
  # The CPU time that the process has used, in user and kernel mode.
  cores @3 :UInt32;
  # The number of cores that the process may use.
  residentBytes @4 :UInt64;
  memoryLimitBytes @5 :UInt64;
  # The physical memory, or the container's memory limit if that is lower.
  eventLoopLagMicros @6 :UInt64;
  # The longest delay of an event loop in the last 5 s. It is sampled twice per second.
  certificates @7 :List(Certificate);
  services @8 :List(ServiceInfo);
  metrics @9 :List(Metric);
  actions @10 :List(Action);
  # The last 16 changes that operators have made to this node, oldest first.
  disagreements @11 :List(Disagreement);

  struct Disagreement {
    service @0 :Text;
    topic @1 :Text;
    # What differs between replicas or sources: "access rules", "schemas" or "traffic policies".
    description @2 :Text;
  }

  struct Certificate {
    option @0 :Text;
    # The option that names the certificate's file: "certificate" or "gateway.certificate".
    secondsLeft @1 :Int64;
    # Negative if the certificate has expired.
    needsRenewal @2 :Bool;
    # True if less than 30 days and less than a third of the validity period remain.
  }

  struct Action {
    number @0 :UInt64;
    # A sequence number without gaps. It starts at 1 when this node starts.
    agoMicros @1 :UInt64;
    service @2 :Text;
    # The affected service, or empty if the action affects the whole node.
    description @3 :Text;
    # For example, "changed the traffic policy of shop.Cart to version 3". The audit log names the operator.
  }
}

struct Metric {
  # One of the built-in metrics in framework/docs/reference/metrics.md.

  name @0 :Text;
  # The Prometheus name without the prefix "troupe_" and the suffix "_total".
  labels @1 :List(Text);
  bucketBounds @2 :List(Float64);
  # For a histogram, the inclusive upper bounds in seconds. One more bucket counts all longer durations.
  series @3 :List(Series);
  # Omits the series whose numbers are all 0.

  struct Series {
    labelValues @0 :List(Text);
    value @1 :Float64;
    # For a histogram, the sum. Durations are in seconds.
    bucketCounts @2 :List(UInt64);
    # The counts are not cumulative.
    detail @3 :Text;
    # The message of a recent rejection, or the reason for an ejection. It is empty for other metrics.
  }
}

struct Seed {
  address @0 :Text;
  error @1 :Text;
  # The reason that the last attempt to contact the seed node failed.
}

struct NodeInfo {
  id @0 :UInt64;
  epoch @1 :UInt64;
  name @2 :Text;
  cluster @3 :Text;
  address @4 :Text;
  pid @5 :UInt32;
  uptimeMicros @6 :UInt64;
  version @7 :Text;
  zone @8 :Text;
}

struct Member {
  # A member of the cluster. `id`, `epoch` and `incarnation` are defined in gossip.capnp.

  id @0 :UInt64;
  epoch @1 :UInt64;
  incarnation @2 :UInt64;
  name @3 :Text;
  address @4 :Text;
  state @5 :Text;
  # One of "alive", "suspect", "dead" or "left".
  mode @6 :Text;
  # One of "joining", "ready" or "draining".
  sinceMicros @7 :UInt64;
  # The time since this node saw the member enter its current state.
  reporter @8 :Text;
  # The name of the node that reported the suspicion, or empty if there is none.
  roundTripMicros @9 :UInt64;
  zone @10 :Text;
  services @11 :List(Text);
  stuckServices @12 :List(Text);
  # The services that have work but make no progress, as reported by the member itself.
  version @13 :Text;
  # The version label of the application, or empty if it has none.
  unreadyServices @14 :List(UnreadyService);
  # The services that accept no requests on this member.

  struct UnreadyService {
    name @0 :Text;
    state @1 :Text;
    # "starting" if the service's start hook has not returned, "not ready" if the service has set that state, or
    # "refused" if its schema conflicts with that of the serving replicas.
    reason @2 :Text;
    # Reasons are not gossiped, so this is set only if the member is the node that responds.
  }
}

struct ClusterKey {
  id @0 :Text;
  state @1 :Text;
  # One of "held", "retired" or "forgotten".
  primary @2 :Bool;
  # True if this key is used to encrypt outgoing messages.
  retiredAt @3 :UInt64;
  # The time of retirement in seconds since the Unix epoch, or 0 if the key is held.
}

struct MemberEvent {
  # A change of one member. The fields that describe the member have their values from after the change.

  number @0 :UInt64;
  # A sequence number without gaps. It starts at 1 when this node starts.
  agoMicros @1 :UInt64;
  kind @2 :Text;
  # One of "joined", "changed", "suspected", "refuted", "died", "left" or "forgotten".
  name @3 :Text;
  id @4 :UInt64;
  epoch @5 :UInt64;
  incarnation @6 :UInt64;
  address @7 :Text;
  state @8 :Text;
  mode @9 :Text;
  reporter @10 :Text;
  # For "suspected" and "died", the name of the node that reported the event.
  services @11 :UInt32;
  # The number of services that the member hosts.
}

struct ServiceInfo {
  name @0 :Text;
  interfaceId @1 :UInt64;
  placement @2 :Text;
  hasActors @3 :Bool;
  # True if the service consists of virtual actors.
  storeProblem @4 :Text;
  # The reason that this node currently cannot serve its shards, or empty if it can.
  unreadyReason @5 :Text;
  # The reason that the service is not ready on this node. It is empty if the service is ready or gives no reason.
}

struct Explanation {
  # The load balancer's view of one service.

  service @0 :Text;
  policy @1 :Text;
  candidates @2 :List(Candidate);
  method @3 :UInt16;
  # The ordinal of the method for which the candidates were scored.
  methods @4 :List(MethodTimes);
  isDefault @5 :Bool;
  # True if `policy` is the built-in default. A policy that the interface declares takes effect at the node's first
  # call to the service.
  setBy @6 :Text;
  # The source of the policy: "default", "interface", "options", or "policy" for the traffic policy.
  interfaceId @7 :UInt64;
  # The interface that declares `method`, or 0 if it is unknown.
  canaries @8 :List(Canary);
  # The versions that have a canary percentage. All other replicas share the remaining calls.
  policyVersion @9 :UInt64;
  # The version of the traffic policy that this node uses for the service, or 0 if it uses none.
}

struct Canary {
  version @0 :Text;
  percent @1 :Float64;
  # The percentage that was set, 0 to 100.
  replicas @2 :UInt32;
  # The number of replicas that have this version.
}

struct MethodTimes {
  # The recent client-side latency of one method, over all attempts that received a response.

  method @0 :UInt16;
  # The method's ordinal. There are at most 32 entries, and the last one also covers all further methods.
  medianMicros @1 :UInt64;
  p99Micros @2 :UInt64;
  interfaceId @3 :UInt64;
  # The interface that declares the method.
}

struct Candidate {
  # One replica, as the load balancer sees it.

  node @0 :Text;
  address @1 :Text;
  score @2 :Float64;
  # The weighted sum of `terms`. Lower is better.
  terms @3 :List(Term);
  inFlight @4 :UInt32;
  share @5 :Float64;
  # The fraction of calls, 0 to 1, that the replica received in the last 10 s.
  state @6 :Text;
  # "healthy", or the reason that the replica is avoided, such as an ejection by outlier detection.
  pickProbability @7 :Float64;
  # The probability, 0 to 1, that the replica receives the next call.
  weight @8 :UInt32;
  # The weight that the replica has registered.
  version @9 :Text;
  # The version label of the replica's node, or empty if it has none.
  inputs @10 :ScoreInputs;
}

struct ScoreInputs {
  # The measurements from which the terms of a replica's score are computed. balancing/score.hpp has the formulas.

  measured @0 :Bool;
  # False if the replica has not responded to this node yet, so that the other fields are assumptions.
  latencyMicros @1 :UInt64;
  # The expected latency of a call that succeeds.
  successRate @2 :Float64;
  # In the range 0 to 1.
  costMicros @3 :UInt64;
  # The expected time until a call succeeds, including the time lost to failures.
  medianCostMicros @4 :UInt64;
  # The median of `costMicros` over all replicas.
  relativeCost @5 :Float64;
  # The replica's cost as a multiple x of the median, after a correction that dampens tiny differences. The term `cost`
  # is x / (1 + x).
  load @6 :Float64;
  # The estimated number of requests from all callers that are in flight at the replica.
  medianLoad @7 :Float64;
  # The median over the replicas at the same distance. With d = load - medianLoad, the term `load` is
  # (1 + d / (2 + |d|)) / 2.
  distance @8 :Text;
  # One of "same node", "same zone", "same region" or "remote". Nodes without a zone are in the same zone.
  serviceMicros @9 :UInt64;
  # The lower of the replica's recent and its long-run time in handlers, or 0 if that is unknown.
  slownessMicros @10 :UInt64;
  # By how much that exceeds the time of the fast replicas and the measured error. With x = slowness / median cost, the
  # term `slow` is x / (1 + x).
  slowStartMicros @11 :UInt64;
  # The remaining time of the replica's slow start, or 0.
}

struct Term {
  # One component of a replica's score.

  name @0 :Text;
  value @1 :Float64;
  # In the range 0 to 1.
  weight @2 :Float64;
  isMetric @3 :Bool;
  # True if the term is a load metric that the service reports, and false if it is built in.
  isReported @4 :Bool;
  # True if the replica has recently reported the metric. Otherwise `value` is the mean of the replicas that have.
  reported @5 :Float64;
  # If `isReported` is true, the metric's value before it was scaled to the range of `value`.
}

struct RecentCall {
  # The record of a completed outgoing call. A node records a call if it failed, took multiple attempts, received an
  # error response, resumed a stream, was slower than the 99th percentile, or matched a tap (see `Admin.calls`). It also
  # records the calls of one trace in 64. At least the last 256 calls are kept for each of these reasons.

  name @0 :Text;
  # The call id, as accepted by `Admin.explainCall`.
  service @1 :Text;
  method @2 :Text;
  policy @3 :Text;
  idempotency @4 :Text;
  recordReason @5 :Text;
  # One of "failed", "multiple attempts", "error response", "resumed stream", "slow", "sampled" or "tapped".
  agoMicros @6 :UInt64;
  # The time since the call completed.
  elapsedMicros @7 :UInt64;
  timeoutMicros @8 :UInt64;
  code @9 :Text;
  # The name of the gRPC status code, such as "OK" or "UNAVAILABLE".
  message @10 :Text;
  # The error message that the caller received.
  attempts @11 :List(Attempt);
  resumption @12 :Text;
  # If the call resumed a stream, describes which stream, after how many items, and why. Otherwise it is empty.
  trace @13 :Text;
  # The W3C trace id, as 32 hex digits.
  parentSpan @14 :Text;
  # The span id, as 16 hex digits, of the attempt or external request that caused this call. It is empty if this call
  # started the trace.
  chainAgeMicros @15 :UInt64;
  # The time from the start of the top-level call to the start of this call, excluding network latency.
  actorKey @16 :Text;
  user @17 :Text;
  # The key of the called virtual actor, and the subject of the end user. Each is empty if the call has none. Both are
  # made printable, and cut off with "..." after 128 bytes.
}

struct Attempt {
  # One attempt of a `RecentCall`.

  node @0 :Text;
  address @1 :Text;
  score @2 :Float64;
  runnerUpScore @3 :Float64;
  # The second-best score, or 0 if there was no other candidate.
  candidates @4 :UInt32;
  # The number of replicas that were compared, or 0 if it is unknown.
  terms @5 :List(Term);
  # The components of `score` when the replica was picked. It is usually empty for a call's first attempt. The term
  # "metrics" is the weighted sum of the load metrics, and is omitted if it is 0.
  pickReason @6 :Text;
  startedMicros @7 :UInt64;
  # The start time, relative to the start of the call.
  elapsedMicros @8 :UInt64;
  outcome @9 :Text;
  code @10 :Text;
  outcomeDetail @11 :Text;
  nextStep @12 :Text;
  # Explains why the call was or was not retried after this attempt.
  span @13 :Text;
  # The attempt's span id, as 16 hex digits.
  hedgeReason @14 :Text;
  # If the attempt is a hedge, explains why it was sent while another attempt was in flight. Otherwise it is empty.
  queueMicros @15 :UInt64;
  # The time that the request waited for its handler to start. The replica reports this and the next two durations in
  # its response, so all three are 0 if the attempt was not executed or received no response.
  executionMicros @16 :UInt64;
  # The time that the handler ran on a thread.
  suspendedMicros @17 :UInt64;
  # The time that the handler awaited other calls or timers.
}

struct LogLine {
  # A line that a handler logged. Each node keeps the last 1,024.

  call @0 :Text;
  # The id of the call that was being handled.
  span @1 :Text;
  # The attempt's span id, as 16 hex digits.
  level @2 :Text;
  message @3 :Text;
  # Truncated to 500 bytes.
}

struct ConnectionInfo {
  node @0 :Text;
  address @1 :Text;
  direction @2 :Text;
  # Either "out" or "in".
  state @3 :Text;
  queuedBytes @4 :UInt64;
  sentBytes @5 :UInt64;
  receivedBytes @6 :UInt64;
  authentication @7 :Text;
  # How the peer authenticated: "none", "key", "retired key", or the SPIFFE ID in its certificate.
}

struct Counter {
  name @0 :Text;
  value @1 :UInt64;
}
