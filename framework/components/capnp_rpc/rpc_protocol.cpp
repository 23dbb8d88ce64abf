#include "capnp_rpc/rpc_protocol.hpp"

#include <memory>
#include <string>
#include <utility>

#include <capnp/rpc-twoparty.h>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/gateway.capnp.h>
#include <troupe/principal.hpp>

#include "base/os/free_memory.hpp"
#include "capnp_rpc/promise_adapter.hpp"
#include "capnp_rpc/rpc_stream.hpp"

namespace troupe::gateway {

namespace {

/// The size hint for results that hold one capability. Without a hint, each response would allocate 8 KiB.
constexpr capnp::MessageSize capability_result_size{4, 1};

/// Maps a status code to a KJ exception type, from which Cap'n Proto clients decide whether and when to
/// retry.
kj::Exception::Type exception_type_of(code status) {
  switch (status) {
    case code::resource_exhausted:
      return kj::Exception::Type::OVERLOADED;
    case code::unavailable:
      return kj::Exception::Type::DISCONNECTED;
    case code::unimplemented:
      return kj::Exception::Type::UNIMPLEMENTED;
    default:
      return kj::Exception::Type::FAILED;
  }
}

[[noreturn]] void throw_rpc_error(const error& failure) {
  kj::throwFatalException({exception_type_of(failure.code), __FILE__, __LINE__,
                           kj::heapString(failure.message.data(), failure.message.size())});
}

template <class T>
T value_or_throw(result<T> outcome) {
  if (!outcome) throw_rpc_error(outcome.error());
  return *std::move(outcome);
}

template <class T, class Callback>
task<> report_outcome(task<result<T>> work, Callback on_done) {
  try {
    auto outcome = co_await std::move(work);
    on_done(std::move(outcome));
  } catch (...) {
    on_done(error{code::internal, "the gateway " + describe_current_exception()});
  }
}

/// The state shared by all calls on one connection. It can outlive the connection, because calls can keep
/// running after the client disconnects.
struct rpc_peer {
  client_connection client;
  account_ptr account;  // of the principal that authenticated last
  rpc_stream* stream;   // null once the connection has closed
  rpc_protocol& port;
  rpc_backend& backend;

  /// Runs `work` on the node's event loop. Destroying the promise cancels `work`.
  template <class T>
  kj::Promise<T> run(task<result<T>> work) const {
    auto running = std::make_shared<task<>>();
    auto outcome =
        from_callback<result<T>>([&](auto fulfill) { *running = report_outcome(std::move(work), fulfill); });
    backend.queue()->post([running] { running->start(); });
    auto cancel = [queue = backend.queue(), running] { queue->post([running] { *running = {}; }); };
    return outcome.attach(kj::defer(std::move(cancel))).then([](const std::shared_ptr<result<T>>& finished) {
      return value_or_throw(std::move(*finished));
    });
  }
  /// Counts the capability `server` against the connection's memory budget until the capability is destroyed,
  /// because the client can hold it indefinitely. Returns `server`.
  template <class Server>
  kj::Own<Server> charge(kj::Own<Server> server, const credentials& presented) const {
    return stream == nullptr ? kj::mv(server)
                             : server.attach(stream->charge_state(presented.authorization.size()));
  }
};

/// A capability that forwards calls to one service of the cluster. It looks up the service's schema on each
/// call, so clients can also call methods that were deployed after they obtained the capability.
class routed_service final : public capnp::Capability::Server {
 public:
  using any_context = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;

  routed_service(std::string name, credentials presented, std::shared_ptr<rpc_peer> peer)
      : name_(std::move(name)), credentials_(std::move(presented)), peer_(std::move(peer)) {}

  DispatchCallResult dispatchCall(std::uint64_t interface_id, std::uint16_t ordinal,
                                  any_context context) override {
    auto in_flight = value_or_throw(peer_->port.admit_call(*peer_->account));
    const auto words = context.getParams().targetSize().wordCount;
    const auto bytes = words * sizeof(capnp::word);
    // This takes over the memory that `rpc_stream` has reserved for the message.
    const auto memory = std::make_shared<permit>(peer_->account->memory, counted_bytes(bytes));
    // The event loop needs a copy, because Cap'n Proto frees the original on this thread.
    auto params = std::make_shared<capnp::MallocMessageBuilder>(static_cast<capnp::uint>(words + 1));
    params->getRoot<capnp::AnyPointer>().set(context.getParams());
    context.releaseParams();
    auto completion =
        peer_
            ->run(
                peer_->backend.send(credentials_, {name_, interface_id, ordinal, std::move(params), memory}))
            .then([this, context](const raw_response& outcome) { set_results(context, outcome); });
    return {completion.attach(std::move(in_flight), peer_->client.begin_request(), std::shared_ptr(memory)),
            false};
  }

 private:
  void set_results(any_context context, const raw_response& outcome) const {
    if (peer_->stream == nullptr) return;
    const auto bytes = outcome.message_bytes();
    if (!peer_->stream->charge_results(bytes)) throw_rpc_error(buffers_full_error(bytes, response_dropped));
    os::release_free_memory_before_copying(bytes);
    context.getResults(outcome->targetSize()).set(*outcome);
  }

  const std::string name_;
  const credentials credentials_;
  const std::shared_ptr<rpc_peer> peer_;
};

/// Implements `Gateway`, the bootstrap capability: authentication and service lookup.
class gateway_server final : public idl::Gateway::Server {
 public:
  gateway_server(credentials presented, std::shared_ptr<rpc_peer> peer)
      : credentials_(std::move(presented)), peer_(std::move(peer)) {}

  kj::Promise<void> authenticate(AuthenticateContext context) override {
    const auto token = context.getParams().getToken();
    const credentials presented{"Bearer " + std::string(token.begin(), token.size()), ""};
    return peer_->run(peer_->backend.authenticate(presented))
        .then([this, context, presented](const std::string& principal) mutable {
          peer_->account = peer_->client.limits.account_of(principal, peer_->client.address);
          if (peer_->stream != nullptr) peer_->stream->charge_to(peer_->account);
          context.getResults(capability_result_size)
              .setGateway(peer_->charge(kj::heap<gateway_server>(presented, peer_), presented));
        });
  }

  kj::Promise<void> service(ServiceContext context) override {
    auto in_flight = value_or_throw(peer_->port.admit_call(*peer_->account));
    return peer_->run(peer_->backend.find_service(credentials_, context.getParams().getName().cStr()))
        .then([this, context](const service_ptr& found) mutable {
          context.getResults(capability_result_size)
              .setService(peer_->charge(kj::heap<routed_service>(found->service(), credentials_, peer_),
                                        credentials_));
        })
        .attach(std::move(in_flight));
  }

  kj::Promise<void> names(NamesContext context) override {
    return peer_->run(peer_->backend.list_services(credentials_))
        .then([context](const std::vector<service_ptr>& services) mutable {
          capnp::MessageSize size{4, 0};
          for (const auto& exposed : services)
            size.wordCount += 2 + exposed->service().size() / sizeof(capnp::word);
          auto list = context.getResults(size).initNames(static_cast<capnp::uint>(services.size()));
          for (capnp::uint i = 0; i < list.size(); ++i) list.set(i, services[i]->service());
        });
  }

 private:
  const credentials credentials_;
  const std::shared_ptr<rpc_peer> peer_;
};

/// The RPC system of one connection, together with its transport.
struct session {
  session(kj::Own<rpc_stream> message_stream, const capnp::ReaderOptions& limits,
          capnp::Capability::Client bootstrap)
      : stream(kj::mv(message_stream)),
        network(*stream, capnp::rpc::twoparty::Side::SERVER, limits),
        system(capnp::makeRpcServer(network, kj::mv(bootstrap))) {
    stream->set_network(network);
  }

  kj::Own<rpc_stream> stream;
  capnp::TwoPartyVatNetwork network;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> system;
};

}  // namespace

result<permit> rpc_protocol::admit_call(const client_account& account) const {
  if (is_draining_) return shutting_down_error();
  return account.admit(slot::call);
}

kj::Promise<void> rpc_protocol::serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                                      rpc_backend& backend) {
  // Disable Cap'n Proto's own message size limit. It would apply only to responses, which were already
  // limited when they arrived from the replica. `rpc_stream` limits the size of requests.
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = kj::maxValue;
  auto write_disconnected = connection->whenWriteDisconnected();
  const auto account = config_.requires_credentials()
                           ? client.limits.unauthenticated_account(client.address)
                           : client.limits.account_of(principal_kind::anonymous, client.address);
  auto stream = kj::heap<rpc_stream>(kj::mv(connection), client, config_, account);
  const auto peer = std::make_shared<rpc_peer>(rpc_peer{client, account, stream.get(), *this, backend});
  auto rpc_session = kj::heap<session>(kj::mv(stream), limits, kj::heap<gateway_server>(credentials(), peer));
  auto disconnected = rpc_session->network.onDisconnect()
                          .exclusiveJoin(kj::mv(write_disconnected))
                          .exclusiveJoin(rpc_session->stream->when_write_overdue());
  return disconnected.attach(kj::mv(rpc_session), kj::defer([peer] { peer->stream = nullptr; }));
}

}  // namespace troupe::gateway
