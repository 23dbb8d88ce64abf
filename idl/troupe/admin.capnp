@0xad0237c629d256a5;
# What every node answers about itself: the service behind the command `troupe`.
#
# It is an ordinary service, hosted by each node under the same name; callers pin the call to the node
# they mean. Durations are microseconds unless a name says otherwise.

using Cxx = import "/capnp/c++.capnp";
using Recorded = import "/troupe/recording.capnp";
using Schema = import "/capnp/schema.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("troupe::admin");

const operators :Text = "operator:*";
# Who may call the methods that change a node or show user data, unless the option `allow` has a rule for them.

const anyMethod :UInt16 = 65535;
# Instead of an ordinal: the first method that was measured.

interface Admin $Troupe.service("troupe.Admin") $Troupe.timeout("2s") {
  node @0 () -> (node :NodeInfo) $Troupe.idempotency(readOnly);
  # Who this is.

  members @1 () -> (members :List(Member), seeds :List(Seed)) $Troupe.idempotency(readOnly);
  # Everyone this node knows, itself included; and those of its seeds that do not answer it.

  services @2 () -> (services :List(ServiceInfo)) $Troupe.idempotency(readOnly);
  # What this node serves, with its counters.

  describe @3 (service :Text) -> (interfaceId :UInt64, nodes :List(Schema.Node)) $Troupe.idempotency(readOnly);
  # The schema of a service that this node serves: its interface and everything the interface names.
  # NOT_FOUND when this node does not serve it.

  explain @4 (service :Text, method :UInt16 = .anyMethod, keyed :Bool, key :UInt64, interfaceId :UInt64 = 0,
              declaredPolicy :Text = "")
      -> (explanation :Explanation) $Troupe.idempotency(readOnly);
  # How this node's router sees the replicas of a service, for calls of one method (its ordinal); `keyed`: with that hash
  # of their affinity key. With the id of the interface that declares the method, replicas that lack it are shown so.
  # A node that has not called it yet tells what it would do, by the policy that the interface has `declaredPolicy`.

  connections @5 () -> (connections :List(ConnectionInfo), counters :List(Counter)) $Troupe.idempotency(readOnly);
  # This node's connections, and everything that it counts.

  fault @6 (service :Text, delayMicros :UInt64, failPercent :UInt8, rejectPercent :UInt8) -> ()
      $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # Makes a service of this node slow or failing, to see what its callers do; zeros end it. Those that fail count as
  # executed; those that are refused do not, and go elsewhere. Not for this service itself. Refused as
  # FAILED_PRECONDITION unless the node was started with faults allowed.

  drain @7 (reason :Text) -> () $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # This node takes no new calls, finishes what it has, leaves, and ends its process.

  policy @8 (service :Text, name :Text, weights :List(Weight)) -> () $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # How this node's router chooses replicas of the service from now on, until the node ends. Weights that are
  # not named stay as they are. Without a name and weights: as its options and the interface say.

  explainCall @9 (call :Text) -> (call :RecentCall) $Troupe.idempotency(readOnly) $Troupe.allow(.operators);
  # A recent call that this node made, by its name. NOT_FOUND where another node made it, or where it was not
  # kept: see RecentCall.

  calls @10 (service :Text, limit :UInt32 = 20, tap :Bool = false, method :Text = "", minDurationMicros :UInt32 = 0)
      -> (calls :List(RecentCall)) $Troupe.idempotency(readOnly) $Troupe.allow(.operators);
  # What this node remembers of its calls, newest first; of all services when `service` is empty.
  # `tap`: for the next two seconds it remembers all calls of that method (empty: any) that take so long.

  events @11 (after :UInt64) -> (events :List(MemberEvent), last :UInt64) $Troupe.idempotency(readOnly);
  # What happened to the members after the event of that number, as this node has seen it, oldest first. A node
  # keeps its last 256 events; `last` is the number of its very last one.

  join @12 (seeds :List(Text)) -> () $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # This node asks these too, "HOST:PORT" of nodes of its cluster's name, and remembers them as its seeds. Where
  # it is among others already, both parts become one.

  keyring @13 () -> (encrypted :Bool, keys :List(ClusterKey), file :Text, error :Text) $Troupe.idempotency(readOnly)
      $Troupe.allow(.operators);
  # The gossip keys that this node knows, the primary one first. `encrypted`: gossip is. `file`: the file that they
  # are in, empty where there is none; `error`: why the last change is not in it.

  updateKeyring @14 (command :Data) -> (message :Text) $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # A change of the gossip keys, sealed as an order for this life of this node (framework/src/security) by
  # somebody who has one of the held keys: "install KEY", "use ID", "retire ID", "retire ID compromised". It
  # spreads from here by gossip. UNAUTHENTICATED for an order that does not open.

  mayCall @15 (principal :Text, service :Text, method :Text) -> (allowed :Bool, reason :Text) $Troupe.idempotency(readOnly);
  # Whether this node would allow a principal, such as "node:cart-1" or "anonymous", to call a method of a service that
  # it serves. `reason` names the rule.

  trace @16 (id :Text) -> (calls :List(RecentCall), logLines :List(LogLine)) $Troupe.idempotency(readOnly)
      $Troupe.allow(.operators);
  # What this node remembers of the calls of a trace, its 32 hex digits, in the order of their ends; and what its
  # handlers wrote to the log for it.

  watch @17 () -> (events :Troupe.Stream(MemberEvent)) $Troupe.idempotency(readOnly);
  # What `events` has, and then each event as it happens.

  # Of a service of virtual actors that this node has, else NOT_FOUND. Keys are written as in JSON, without quotes.

  actors @18 (service :Text, limit :UInt8 = 5) -> (busiest :List(LiveActor), largest :List(LiveActor))
      $Troupe.idempotency(readOnly) $Troupe.timeout("10s") $Troupe.allow(.operators);
  # Of those that live here. Keys may be people's names.

  locate @19 (service :Text, key :Text) -> (actor :ActorLocation) $Troupe.idempotency(readOnly) $Troupe.allow(.operators);
  # Whose a key is, and what the store has of it.

  inspect @20 (service :Text, key :Text) -> (json :Text) $Troupe.idempotency(readOnly) $Troupe.allow(.operators);
  # Its state, as it was saved last. NOT_FOUND where there is none.

  networkFault @21 (from :Text, delayMicros :UInt64, dropPercent :UInt8) -> (members :List(Text))
      $Troupe.idempotency(idempotent) $Troupe.allow(.operators);
  # Delays or drops what comes to this node from the members whose names match `from` now, "web-*"; zeros end it.
  # NOT_FOUND where there are none. Refused as `fault` is.

  record @22 (service :Text, method :Text, sampleOneIn :UInt32 = 1) -> (items :Troupe.Stream(Recorded.RecordedItem))
      $Troupe.allow(.operators);
  # One in so many of the calls of a service, or of one method, that this node executes from now on, until it stops; not
  # those with streams. FAILED_PRECONDITION unless the node was started with recording allowed.
}

struct Seed {
  address @0 :Text;
  error @1 :Text;
  # Why nothing came of asking it last, as a sentence.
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
  id @0 :UInt64;
  epoch @1 :UInt64;
  incarnation @2 :UInt64;
  name @3 :Text;
  address @4 :Text;
  state @5 :Text;
  # alive, suspect, dead, left
  mode @6 :Text;
  # joining, ready, draining
  sinceMicros @7 :UInt64;
  # How long it has been in this state, as seen here.
  reporter @8 :Text;
  # The name of who suspects it; empty when nobody does.
  roundTripMicros @9 :UInt64;
  zone @10 :Text;
  services @11 :List(Text);
  workerLag @12 :UInt8;
  # How long work waits for its workers, as it says itself: 0, not to mention, to 3, nothing gets done.
  degraded @13 :Bool;
  # Packets to or from it get lost, say enough independent observers.
  lossReporters @14 :List(Text);
  # Their names, also while they are too few.
  stuckServices @15 :List(Text);
  # Services that have work but make no progress, as the member itself reports.
}

struct ClusterKey {
  id @0 :Text;
  state @1 :Text;
  # held, retired, forgotten
  primary @2 :Bool;
  # It is the one that seals.
  retiredAt @3 :UInt64;
  # Seconds since 1970; 0 while held.
}

struct MemberEvent {
  number @0 :UInt64;
  # From 1 on, without gaps, since the node's start.
  agoMicros @1 :UInt64;
  kind @2 :Text;
  # joined, changed, suspected, refuted, died, left, forgotten
  name @3 :Text;
  id @4 :UInt64;
  epoch @5 :UInt64;
  incarnation @6 :UInt64;
  address @7 :Text;
  state @8 :Text;
  # As it is after the event, and so is the mode.
  mode @9 :Text;
  reporter @10 :Text;
  # The name of who says so, of suspected and died.
  workerLag @11 :UInt8;
  degraded @12 :Bool;
  services @13 :UInt32;
  # How many it serves.
}

struct ServiceInfo {
  name @0 :Text;
  interfaceId @1 :UInt64;
  placement @2 :Text;
  inFlight @3 :UInt32;
  limit @4 :UInt32;
  requests @5 :UInt64;
  # Admitted since start.
  rejected @6 :UInt64;
  expired @7 :UInt64;
  failed @8 :UInt64;
  # Answered with an error by the service's own code.
  restarts @9 :UInt32;
  queueMicros @10 :UInt32;
  serviceMicros @11 :UInt32;
  redirected @12 :UInt64;
  # Sent back to callers that know a better replica: it was fuller than they thought.
  overdue @13 :UInt32;
  # Executed beyond their deadline, when nobody waits for them: they hold no room, but their handlers have not ended.
  streams @14 :UInt32;
  # Open answers by streams. They hold no room either.
  methods @15 :List(MethodTotals);
  callers @16 :List(CallerTotals);
  actors @17 :ActorTotals;
  # Absent where it has no virtual actors.
  queued @18 :UInt32;
  # Requests in flight that have not started.
  congested @19 :Bool;
  # Whether overload control is acting on the queue.
  rejections @20 :List(Rejections);
  # The details of `rejected`: one entry for each reason that has occurred.

  struct Rejections {
    reason @0 :Text;
    # For example "priority_shedding".
    count @1 :UInt64;
    lastMessage @2 :Text;
    # The error text of the latest one, with the figures that led to it.
  }

  struct CallerTotals {
    # What became of the requests that another service's handlers made, since the start.
    service @0 :Text;
    # Empty: whoever is no service's handler.
    completed @1 :UInt64;
    failed @2 :UInt64;
    totalDurationMicros @3 :UInt64;
    # All those together that were executed, from their arrival on.
    unused4 @4 :Float64;
    # Always 0.
  }
}

struct MethodTotals {
  # What became of the requests of a method since the start.
  name @0 :Text;
  # Empty: methods that the service does not have.
  countsByCode @1 :List(UInt64);
  # How many were answered with each code, by its number.
  durations @2 :List(Bucket);
  # How long those took that were executed, from their arrival on.

  struct Bucket {
    upperBoundMicros @0 :UInt64;
    # And more than the bucket before; all ones: no bound.
    count @1 :UInt64;
  }
}

struct Explanation {
  service @0 :Text;
  policy @1 :Text;
  candidates @2 :List(Candidate);
  method @3 :UInt16;
  # The ordinal of the method that the candidates are explained for.
  methods @4 :List(MethodTimes);
  isDefault @5 :Bool;
  # Nobody has chosen the policy there: what the interface says counts from the node's first call on.
  setBy @6 :Text;
  # Where the policy comes from: default, interface, options, or runtime (Admin.policy, or the program itself).
  interfaceId @7 :UInt64;
  # The interface that declares `method`; 0 if unknown.
}

struct MethodTimes {
  # How long calls of a method took lately, in all attempts that were answered.
  method @0 :UInt16;
  # Its ordinal. The 32nd method that the node called shares its entry with all later ones.
  medianMicros @1 :UInt64;
  p99Micros @2 :UInt64;
  interfaceId @3 :UInt64;
  # The interface that declares the method.
}

struct Candidate {
  node @0 :Text;
  address @1 :Text;
  score @2 :Float64;
  # The weighted sum of the terms; the lowest is chosen.
  terms @3 :List(Term);
  inFlight @4 :UInt32;
  share @5 :Float64;
  # Of the calls of the last 10 s, 0 to 1.
  state @6 :Text;
  # "healthy", or why it is chosen less: "ejected for 3 s: 5 failures in a row".
  pickProbability @7 :Float64;
  # How likely it gets the next call, 0 to 1.
  weight @8 :UInt32;
  # As it is hosted.
}

struct Term {
  name @0 :Text;
  value @1 :Float64;
  # In [0, 1].
  weight @2 :Float64;
}

struct Weight {
  term @0 :Text;
  weight @1 :Float64;
}

struct RecentCall {
  # A call that failed, took more than one attempt, was answered with an error, went on with a stream from another
  # replica, or took longer than 99 of 100;
  # or is of one trace in 64. Each node keeps the last 1024 of each of these.
  name @0 :Text;
  service @1 :Text;
  method @2 :Text;
  policy @3 :Text;
  idempotency @4 :Text;
  recordReason @5 :Text;
  agoMicros @6 :UInt64;
  # Since it ended.
  elapsedMicros @7 :UInt64;
  timeoutMicros @8 :UInt64;
  code @9 :Text;
  # "OK", or gRPC's name of its failure.
  message @10 :Text;
  # What its caller was told of the failure.
  attempts @11 :List(Attempt);
  resumption @12 :Text;
  # With which stream, behind how many items, and why; empty where it goes on with none.
  trace @13 :Text;
  # W3C's trace id: 32 hex digits.
  parentSpan @14 :Text;
  # The span of the attempt in whose execution it was made, or of whoever called from outside: 16 hex digits; empty
  # where it began the trace.
  chainAgeMicros @15 :UInt64;
  # When it began, since the outermost call of its chain was made; without the time on the ways between nodes.
}

struct Attempt {
  node @0 :Text;
  address @1 :Text;
  score @2 :Float64;
  runnerUpScore @3 :Float64;
  # The next best score; 0 where there was none.
  candidates @4 :UInt32;
  # How many were compared; 0 where that is not known.
  terms @5 :List(Term);
  # Of the score, when it was chosen; kept of every attempt but most calls' first.
  pickReason @6 :Text;
  startedMicros @7 :UInt64;
  # After the call began.
  elapsedMicros @8 :UInt64;
  outcome @9 :Text;
  code @10 :Text;
  outcomeDetail @11 :Text;
  nextStep @12 :Text;
  # Why it was repeated, or not.
  span @13 :Text;
  # 16 hex digits.
}

struct LogLine {
  # What a handler wrote to the log. Each node keeps the last 1024.
  call @0 :Text;
  # Whose request it was answering: the call's name.
  span @1 :Text;
  # That of the attempt: 16 hex digits.
  level @2 :Text;
  message @3 :Text;
  # Its first 500 bytes.
}

struct ConnectionInfo {
  node @0 :Text;
  address @1 :Text;
  direction @2 :Text;
  # out or in
  state @3 :Text;
  queuedBytes @4 :UInt64;
  sentBytes @5 :UInt64;
  receivedBytes @6 :UInt64;
  authentication @7 :Text;
  # What the peer has shown of itself: "none", "key", "retired key", or who it is by its certificate.
}

struct Counter {
  name @0 :Text;
  value @1 :UInt64;
}

struct ActorTotals {
  live @0 :UInt64;
  bytes @1 :UInt64;
  # That those take, without what their objects allocate.
  shards @2 :UInt64;
  # That this node holds, of 1,024. All that follows is since the start.
  activations @3 :UInt64;
  saves @4 :UInt64;
  saveConflicts @5 :UInt64;
  # Refused, as another owner had saved.
  failedSaves @6 :UInt64;
  reminders @7 :UInt64;
  handoffs @8 :UInt64;
  # Actors that have left for another replica.
  redirected @9 :UInt64;
  # Calls for keys that this node did not answer for.
  error @10 :Text;
  # Why it may not answer for its own now; empty: all is well.
}

struct LiveActor {
  key @0 :Text;
  calls @1 :UInt64;
  # Since it was activated.
  bytes @2 :UInt64;
  # Of its row in the store.
}

struct ActorLocation {
  shard @0 :UInt32;
  owner @1 :Text;
  previousOwner @2 :Text;
  # Nodes; empty: none.
  sinceMicros @3 :UInt64;
  # For how long it has been the owner's.
  live @4 :Bool;
  # It is in the memory of the node that answers.
  version @5 :UInt64;
  # How often it was saved.
  bytes @6 :UInt64;
  savedAgoMicros @7 :UInt64;
  reminders @8 :UInt32;
  busyMicros @9 :UInt64;
  queuedCalls @10 :UInt32;
  # Where it is live: for how long a turn has been under way, and how many wait for theirs.
  error @11 :Text;
  # As ActorTotals has it.
}
