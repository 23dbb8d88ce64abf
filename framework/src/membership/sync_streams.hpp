// The links on which syncs run, and stream pings: dialled by this node, or accepted by its server.
//
// A sync's messages are the items of a channel (`Item` of idl/troupe/call.capnp), one after the other in both
// directions, each sealed. Everything has an end: 3 s for a peer to say welcome, 10 s for a sync, 1 s for a
// ping; and there are at most 8 syncs and 16 pings dialled, and 1,024 syncs served, at once. Whose syncs they
// are, and what is done with them, is the `party`'s business.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <troupe/base/principal.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/wire/frame.hpp>

#include "membership/swim/sync.hpp"
#include "net/connection.hpp"
#include "runtime/node_context.hpp"
#include "security/gossip_encryption.hpp"

namespace troupe::membership {

class sync_streams final : public net::connection::owner {
 public:
  /// What a core does, or an observer in its place; see membership/swim/sync.hpp.
  class party {
   public:
    virtual ~party() = default;
    virtual membership::sync_session begin_sync(endpoint with, membership::sync_message& opening) = 0;
    /// Errors: this node serves none; the text is for the other side's log.
    virtual result<membership::sync_session> serve_sync() = 0;
    virtual result<std::optional<membership::sync_message>> receive_sync(
        membership::sync_session& session, const membership::sync_message& what) = 0;
    virtual void end_sync(membership::sync_session& session) = 0;
    /// No stream came about, or none that answered.
    virtual void exchange_failed() = 0;
    /// Why nothing came of a sync that was dialled: unavailable, or else the other side's refusal.
    virtual void sync_refused(const endpoint& with, const error& why) = 0;
    /// Somebody says welcome, and which cluster this is.
    virtual void welcomed(const std::string& cluster) = 0;
    virtual membership::sync_message ask_presence(identity who) = 0;
    enum class answered : bool { no, yes };
    /// What became of a `ping`.
    virtual void stream_pinged(identity who, answered how) = 0;
    /// After any of these.
    virtual void settle() = 0;
  };

  /// All of them outlive this. `cluster`: its hash, which an observer may learn on a stream.
  sync_streams(const runtime::node_context& shared, security::gossip_encryption& seal,
               const std::uint64_t& cluster, party& whose);

  void dial(endpoint with);
  void ping(identity who, endpoint at);

  /// What arrived on a link that the server accepted. `say(message, why)`: sends `message` unless it is
  /// empty, and closes the link unless `why` is.
  using reply = std::function<void(std::vector<std::byte> message, std::string why)>;
  /// `shown`: by the peer's certificate, where it has one.
  void serve(std::uint64_t stream, const std::optional<principal>& shown, std::span<const std::byte> message,
             const reply& say);
  void cut(std::uint64_t stream);

  /// Ends what took too long.
  void tick(time_point now);
  time_point next_deadline() const;
  /// Those that were dialled, and no other one begins.
  void close_all(const std::string& why);

  void count(event_counts& into) const;

 private:
  struct dialled {
    std::unique_ptr<net::connection> connection;
    endpoint with;
    identity pinged;  // nobody: it is a sync
    time_point limit{};
    bool welcomed = false;
    bool done = false;
    bool is_busy = false;      // there, with other syncs
    std::optional<error> why;  // it is refused
    security::gossip_encryption::stream sealed;
    std::optional<membership::sync_session> session;
  };
  struct served {
    time_point limit{};
    security::gossip_encryption::stream sealed;
    std::optional<membership::sync_session> session;
  };

  void on_open(net::connection& which) override;
  void on_frames(net::connection& which, std::vector<wire::frame>& frames) override;
  void on_closed(net::connection& which, const std::string& why) override;
  void on_congestion(net::connection&, congestion) override {}

  void begin(endpoint with, identity pinged, duration within);
  /// Errors: why the link must close.
  result<void> read_frame(dialled& on, wire::frame what);
  void read_welcome(dialled& on, const wire::message& answer);
  void take(dialled& on, std::span<const std::byte> bytes);
  /// False: the link is closed, and `on` gone.
  bool send(dialled& on, const membership::sync_message& what);
  /// Errors: what is wrong, for the log.
  result<membership::sync_message> open(security::gossip_encryption::stream& sealed,
                                        std::span<const std::byte> bytes, std::vector<std::byte>& last_words);
  void end(served& on);

  const runtime::node_context& shared_;
  security::gossip_encryption& seal_;
  const std::uint64_t& cluster_;
  party& party_;
  net::event_loop& loop_;
  std::map<std::uint64_t, dialled> dialled_;
  std::size_t pings_ = 0;  // of them
  bool is_over_ = false;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, served> served_;
  struct {
    std::uint64_t failed = 0, failed_pings = 0, bad_messages = 0, rejected = 0;
  } counted_;
};

}  // namespace troupe::membership
