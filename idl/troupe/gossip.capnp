@0x856396ccfb122579;
# The wire format of the membership protocol, version 1: SWIM failure detection and gossip over UDP, and push-pull
# anti-entropy over TCP. This file is the specification of the messages. For the protocol's behavior, see
# framework/docs/concepts/membership.md.
#
# A `Packet` fills one UDP datagram. It is a single-segment Cap'n Proto message in the standard stream framing,
# unpacked and with no other header. A `Sync` is one message on a connection between two nodes. If the cluster has a
# key, each message of either kind is encrypted separately, in the format of framework/core/membership/encryption/packet_aead.hpp.
#
# A receiver checks `protocol` and `cluster` first, and drops the message if either differs from its own. All other
# fields are untrusted. If a string or list exceeds the bound given below, the whole message is dropped.
#
# Addresses are IPv6, or IPv4-mapped IPv6 (::ffff:a.b.c.d). `high` holds the first eight bytes in network order, and
# `low` holds the last eight. A node uses the same port for UDP and TCP. Port 0 means that there is no address.
#
# A process instance is identified by `node` and `epoch`. `node` is a hash of the cluster name and the node name, and
# is never 0. `epoch` is the wall-clock time in microseconds at which the process started. A higher epoch for the same
# node indicates a restart, and immediately supersedes the earlier instance.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::wire::idl");

const gossipProtocol :UInt16 = 1;
# Increase this for any change that an older node could misinterpret. Nodes with different versions ignore each other.

enum PacketKind {
  ping @0;
  # A direct probe. `target` must respond with an `ack` that has the same `sequence`. A receiver that is not the target
  # does not respond, except that it sends `gossip` if the target is an earlier epoch of itself.

  pingRequest @1;
  # An indirect probe (SWIM's ping-req). The receiver pings `target` on behalf of the sender, and forwards the `ack`
  # with the request's `sequence`. If no `ack` arrives in time, it sends a `nack`, but still forwards a late `ack`.

  ack @2;
  # Confirms that `target` is alive.

  nack @3;
  # Reports that the receiver of a `pingRequest` is alive, but that `target` has not responded yet.

  gossip @4;
  # Carries only `updates`.
}

struct Packet {
  protocol @0 :UInt16;
  kind @1 :PacketKind;
  cluster @2 :UInt64;
  # The XXH3-64 hash of the cluster name.

  from :group {
    # The sender, and the address on which it listens for responses.
    node @3 :UInt64;
    epoch @4 :UInt64;
    high @5 :UInt64;
    low @6 :UInt64;
    port @7 :UInt16;
  }
  sequence @8 :UInt64;
  # Identifies a `ping` or `pingRequest`, and is echoed in its `ack` or `nack`. A sender never reuses a value within
  # an epoch.

  target :group {
    # The member that is being probed. Its address is set only in a `pingRequest`.
    node @9 :UInt64;
    epoch @10 :UInt64;
    high @11 :UInt64;
    low @12 :UInt64;
    port @13 :UInt16;
  }
  digest @14 :UInt64;
  # A checksum of the sender's view, set in `ping` and `ack`. It is the sum, modulo 2^64, of
  #
  #   mix(node ^ mix(epoch ^ mix(incarnation ^ mix(registrationVersion + 1))))
  #
  # over all members that the sender considers alive or suspect, where `mix` is the finalizer of splitmix64, plus the
  # sender's `Sync.valueDigest`. Equal digests mean equal views. If the digest of a `ping` differs from the
  # receiver's, the `ack` repeats the latest updates. Several consecutive mismatches trigger a `Sync`.

  updates @15 :List(Update);
  # Piggybacked updates. If the sender considers the receiver suspect or dead, the first update reports this, so that
  # the receiver can refute it.
}

enum State {
  alive @0;
  suspect @1;
  dead @2;
  left @3;
}

enum Mode {
  joining @0;
  # The node is not serving calls yet.
  ready @1;
  draining @2;
  # The node is shutting down and accepts no new calls.
}

struct Update {
  # A claim about the state of one member. If two updates conflict, these rules decide in order:
  #
  #   1. The higher epoch wins.
  #   2. `left` wins over any other state.
  #   3. The higher incarnation wins.
  #   4. `dead` wins over `suspect`, and `suspect` wins over `alive`.

  node @0 :UInt64;
  epoch @1 :UInt64;
  incarnation @2 :UInt64;
  # At most 2^31. Only the member itself increments it, either to refute being suspected or declared dead, or because
  # its `mode` has changed.

  state @3 :State;
  mode @4 :Mode;
  port @5 :UInt16;
  addressHigh @6 :UInt64;
  addressLow @7 :UInt64;
  reporter @8 :UInt64;
  # If `state` is `suspect` or `dead`, the node that reported it. Otherwise 0.

  registrationVersion @9 :UInt64;
  # The version of the member's registration that the sender has, or 0 if none was ever published. If `registration`
  # did not fit into the packet, a receiver with an older version fetches it by starting a sync with the sender.

  name @10 :Text;
  # The member's name. It has 1 to 64 bytes and is unique in the cluster.

  registration @11 :Registration;

  reporterHealth @12 :UInt8;
  # If `state` is `suspect` or `dead`, the reporter's local health score at the time of the report. 0 is healthy.
  # Receivers give less weight to reports with a higher score.
}

struct Registration {
  # The services that a node hosts. Only that node writes it. Within an epoch, a higher version replaces it entirely.

  version @0 :UInt64;
  zone @1 :Text;
  # At most 64 bytes. Empty if the zone is unknown.

  services @2 :List(Service);
  # At most 1,024 entries.

  versionLabel @3 :Text;
  # The version of the application, at most 64 bytes. Empty if the node has none.
}

struct Service {
  name @0 :Text;
  # 1 to 128 bytes.

  interfaceId @1 :UInt64;
  weight @2 :UInt32;
  # The load-balancing weight, 1 to 10,000.

  methods @3 :List(UInt64);
  # The implemented methods, as ascending half-open ranges of method keys: begin, end, begin, end, and so on. A method
  # key is the id of the declaring interface plus the method's ordinal. An empty list means that the methods are
  # unknown, and callers then assume that the replica has all of them.

  stuck @4 :Bool;
  # True if the service has work but makes no progress. It is used only for health reports.

  readiness @5 :Readiness;
  # Callers avoid a replica that is not ready.

  schemaDigest @6 :UInt64;
  # Identifies the schema that `Admin.describe` returns, including its annotations. 0 for the admin services.

  accessRules @7 :Text;
  # The replica's own access rules, which newer versions enforce too. Each line has the methods of one rule,
  # separated by commas, and then its principals, each after a space. A method is listed by its name and by its key in
  # hexadecimal. The key of an imported method is the XXH3-64 hash of its signature. Roles are expanded.

  config @8 :Text;
  # The service's table in the replica's traffic policy file, if any.

  servingSince @9 :UInt64;
  # When the replica's version first took calls, in Unix microseconds, or 0 if it has not yet. It orders the versions. A
  # version is a combination of `schemaDigest`, `accessRules`, `config` and the node's `versionLabel`. A replica copies
  # the earliest value among the serving replicas of its version. The first one chooses a value above all that it sees,
  # whatever its clock says.

  enum Readiness {
    ready @0;
    starting @1;
    notReady @2;
    refused @3;
  }
}

enum SyncKind {
  open @0;
  # The first message of a sync.
  turn @1;
  # Any later message.
  busy @2;
  # Sent instead of the first `turn` by a node that is serving too many syncs. The initiator should try one of
  # `Sync.alternatives`.
  ping @3;
  # A fallback probe, sent instead of `open` by a node that cannot reach the target over UDP.
  pong @4;
  # The response to `ping`, sent only if the receiver is the target.

  subscribe @5;
  # Requests the next message of a subscription to the member list. It is the only message that a client may send, and
  # sets only `protocol`, `kind` and `cluster`. The member responds with one `list` or `changes`: at once if it has
  # updates to send, and otherwise after the next change or after 1 s. The subscriber then sends `subscribe` again.
  list @6;
  # The start of the full member list. It is the first response, and is sent again if the subscriber has missed the last
  # change of a member that was since removed. If `more` is set, the list continues in the following `changes`.
  changes @7;
  # The current state of each member that has changed since the previous response.

  unreachable @8;
  # Sent instead of the first `turn` if the initiator cannot be dialed. A node that knows no other member puts its own
  # `Update` into `open`. If that process is new to the responder, the responder first sends a `ping` to its address.

  value @9;
  # Sent instead of the first `turn` if `Sync.valueDigest` differs from the responder's. Both sides then send only
  # this kind, until the responder ends the exchange with its first `turn`. See `Value`.
}

struct Sync {
  # One message, of at most 256 KiB, in a push-pull sync or a subscription (see `SyncKind.subscribe`). In a sync, two
  # nodes find the differences between their views and exchange only those.
  #
  # The initiator sends `open`, and each side then responds to every message with exactly one message. An `open` needs
  # a response, and so does a `turn` that has `sums`, `covered`, `digests`, `wants`, `updates` or `more`. The sync ends
  # when a message needs no response and its receiver has nothing left to send.
  #
  # At level L, members are divided into 2^L ranges by the highest L bits of mix(node). The checksum of a range is
  # computed like `Sync.digest`, but only over the members in that range.
  #
  #   Received    Response
  #   `sums`      for the ranges whose checksums differ, either finer `sums` or the `digests` of their members
  #   `digests`   the `updates` that the peer lacks, and `wants` for those that the receiver lacks
  #   `wants`     the requested `updates`
  #   `updates`   any `updates` that supersede them

  protocol @0 :UInt16;
  kind @1 :SyncKind;

  bits @2 :UInt8;
  # In `open`, log2 of the largest number of ranges in this sync, 4 to 10. It is chosen to give about 16 members each.
  sumsLevel @3 :UInt8;
  coveredLevel @4 :UInt8;
  more @5 :Bool;
  # True if the sender has more to send in its next message. It must not be set in an otherwise empty message.

  cluster @6 :UInt64;
  node @7 :UInt64;
  epoch @8 :UInt64;
  # `node` and `epoch` identify the sender. Both are 0 in a subscription.
  targetNode @9 :UInt64;
  targetEpoch @10 :UInt64;
  # In `ping`, `targetNode` and `targetEpoch` identify the member that is being probed.
  digest @11 :UInt64;
  # In `open`, the sender's `Packet.digest` without `valueDigest`. If it equals the receiver's, the members agree.
  members @12 :UInt32;
  # In `open`, the number of members in any state that the sender knows. The side that knows fewer sends `digests`.
  # In `list` and `changes`, the number of live members. It is 0 if the sender has not joined, has left or is isolated,
  # in which case its list may be incomplete. A responder's `turn` also has that number, or 0 if it has not joined.

  sums @13 :List(UInt64);
  # The checksums of the ranges in `sumRanges`, in the same order.
  sumRanges @14 :List(UInt16);
  # Ranges at `sumsLevel`, in ascending order. If an `open` has checksums, it lists all ranges at level min(`bits`, 5).

  covered @15 :List(UInt16);
  # Ranges at `coveredLevel`, in ascending order. `digests` lists every member that the sender knows in these ranges.
  digests @16 :List(Digest);
  wants @17 :List(Want);
  updates @18 :List(Update);
  tombstones @19 :List(Digest);
  # Members that are dead or have left, and for which the receiver does not need a full `Update`.
  alternatives @20 :List(Address);
  # In `busy`, up to 8 other nodes to sync with.

  valueDigest @21 :UInt64;
  # In `open`, the sum, modulo 2^64, of the hashes of all the sender's entries of the `Value`.
  value @22 :Value;
  # Set in `value`, `list` and `changes`.
}

struct Value {
  # One step in the exchange of the replicated value. An entry is in one of 64 buckets, given by its hash modulo 64.
  #
  #   Received    Response
  #   `open`      `sums`
  #   `sums`      `hashes` for the buckets whose checksums differ
  #   `hashes`    the `entries` in those buckets that the peer lacks, and `hashes` unless they were sent before
  #   other       the remaining `entries`, if any
  #
  # The initiator responds to every `value` message, even with an empty one. The responder sends its first `turn`
  # once it has nothing left to send and the initiator has not set `Sync.more`.
  #
  # A subscription uses only `entries`. They precede the `Sync.updates`.

  sums @0 :List(UInt64);
  # Either empty, or for each of the 64 buckets the sum of its hashes, modulo 2^64.
  buckets @1 :UInt64;
  # Bit N is set if `hashes` lists every entry that the sender has in bucket N.
  hashes @2 :List(UInt64);
  entries @3 :List(Data);
  # At most 32 KiB each. framework/core/traffic_policy/policy_store.hpp specifies their content and their hashes.
}

struct Digest {
  # A summary of one member, sufficient to decide which side has the newer state.

  node @0 :UInt64;
  epoch @1 :UInt64;
  incarnation @2 :UInt64;
  registrationVersion @3 :UInt64;
  state @4 :State;
}

struct Want {
  # A request for the `Update` of one member.

  node @0 :UInt64;
  registrationVersion @1 :UInt64;
  # The version of the registration that the requester already has, or 0 if it has none.
}

struct Address {
  high @0 :UInt64;
  low @1 :UInt64;
  port @2 :UInt16;
}
