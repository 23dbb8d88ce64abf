#include "gateway/capnp_rpc/rpc_protocol.hpp"

#include <memory>
#include <string>
#include <utility>

#include <capnp/dynamic.h>
#include <capnp/rpc-twoparty.h>

#include <troupe/gateway.capnp.h>

#include "gateway/buffered_call.hpp"
#include "gateway/capnp_rpc/rpc_stream.hpp"
#include "gateway/error_filter.hpp"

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

[[noreturn]] void throw_rpc_error(code status, const std::string& message) {
  kj::throwFatalException(
      {exception_type_of(status), __FILE__, __LINE__, kj::heapString(message.data(), message.size())});
}

[[noreturn]] void throw_call_error(const call_error& failure) {
  throw_rpc_error(failure.code,
                  failure.describe() + (failure.call_id.empty() ? "" : " (call " + failure.call_id + ")"));
}

/// The credentials that a client presented when it obtained a capability. They are checked again on each
/// call, so that a revoked token stops working.
class rpc_caller {
 public:
  rpc_caller(client_authenticator& auth, credentials caller_credentials)
      : authenticator_(auth), credentials_(std::move(caller_credentials)) {}

  rpc_caller with_token(kj::StringPtr token) const {
    return {authenticator_, {.authorization = "Bearer " + std::string(token.begin(), token.size())}};
  }
  std::size_t token_bytes() const { return credentials_.authorization.size(); }
  /// Returns the caller's principal. Throws `kj::Exception` if the credentials are missing or invalid.
  std::string authenticate() const {
    auto principal = authenticator_.authenticate(credentials_);
    if (!principal) throw_rpc_error(principal.error().code, principal.error().describe());
    return *std::move(principal);
  }

 private:
  client_authenticator& authenticator_;
  credentials credentials_;
};

/// The state shared by all calls on one connection. It can outlive the connection, because calls can keep
/// running after the client disconnects.
struct rpc_peer {
  client_connection client;
  rpc_stream* stream;  // null once the connection has closed
  const options& config;
  const error_filter::logger& log;

  error_filter errors_for(const std::string& principal) const { return {config, principal, log}; }
  /// Counts the capability `server` against the connection's memory budget until the capability is destroyed,
  /// because the client can hold it indefinitely. Returns `server`.
  template <class Server>
  kj::Own<Server> charge(kj::Own<Server> server, const rpc_caller& caller) const {
    return stream == nullptr ? kj::mv(server) : server.attach(stream->charge_state(caller.token_bytes()));
  }
};

/// A capability that forwards calls to one service of the cluster. It looks up the service's schema on each
/// call, so clients can also call methods that were deployed after they obtained the capability.
class routed_service final : public capnp::Capability::Server {
 public:
  using any_context = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;

  routed_service(std::string name, schema_cache& schemas, const reflection::dynamic_client& calls,
                 inflight_tracker& inflight, rpc_caller caller, std::shared_ptr<rpc_peer> peer)
      : name_(std::move(name)),
        schemas_(schemas),
        calls_(calls),
        inflight_(inflight),
        caller_(std::move(caller)),
        peer_(std::move(peer)) {}

  DispatchCallResult dispatchCall(std::uint64_t interface_id, std::uint16_t ordinal,
                                  any_context context) override {
    if (const auto rejection = inflight_.check_call(peer_->client.address))
      throw_rpc_error(rejection->code, rejection->message);
    const auto errors = peer_->errors_for(caller_.authenticate());
    auto completion = schemas_.find(name_, errors).then([=, this](const service_result& interface) {
      if (!interface) throw_rpc_error(interface.error().code, interface.error().message);
      const auto* const method = (*interface)->find(interface_id, ordinal);
      if (method == nullptr) {
        schemas_.log_hidden((*interface)->full_schema().find(interface_id, ordinal));
        throw_rpc_error(
            code::unimplemented,
            name_ +
                " does not have the requested method; check that the client's schema matches the service");
      }
      return call(*method, errors, context).attach(service_ptr(*interface));
    });
    return {completion.attach(inflight_.track_call(peer_->client.address), peer_->client.begin_request()),
            false};
  }

 private:
  kj::Promise<void> call(const reflection::method_view& method, error_filter errors, any_context context) {
    if (method.result_item_type || method.param_item_type)
      throw_rpc_error(
          code::unimplemented,
          name_ + "." + method.info.name +
              " is a streaming method, which Cap'n Proto RPC clients cannot call; use the HTTP gateway");
    const auto params = context.getParams().getAs<capnp::DynamicStruct>(method.params);
    const auto calls = calls_.on_behalf_of(caller_.authenticate());
    // Release the request message as soon as the call no longer needs it.
    auto release = kj::defer([context]() mutable { context.releaseParams(); });
    auto build = [calls, &method, params, message = std::make_shared<decltype(release)>(kj::mv(release))] {
      return calls.start(method, params);
    };
    const auto& traits = method.info.traits;
    auto unary = kj::heap<buffered_call>(
        buffered_call::request{std::move(build), params.totalSize().wordCount * sizeof(capnp::word),
                               traits.idempotency, traits.timeout},
        peer_->client.new_reservation(), peer_->client.timer);
    auto completion = unary->run().then([this, errors, context](buffered_call::outcome&& response) mutable {
      if (!response) throw_rpc_error(response.error().code, response.error().message);
      if (!*response) throw_call_error(errors.apply(response->error()));
      if (peer_->stream == nullptr) return;
      if (const auto bytes = response->message_bytes(); !peer_->stream->charge_results(bytes))
        throw_rpc_error(
            code::resource_exhausted,
            buffers_full_error(bytes, "the call was executed, but its response was dropped").message);
      const capnp::AnyPointer::Reader results = **response;
      context.getResults(results.targetSize()).set(results);
    });
    return completion.attach(kj::mv(unary));
  }

  const std::string name_;
  schema_cache& schemas_;
  const reflection::dynamic_client& calls_;
  inflight_tracker& inflight_;
  const rpc_caller caller_;
  const std::shared_ptr<rpc_peer> peer_;
};

// Implements `Gateway`, the bootstrap capability: authentication and service lookup.
class gateway_server final : public idl::Gateway::Server {
 public:
  gateway_server(const node_interface& node, schema_cache& schemas, inflight_tracker& inflight,
                 rpc_caller caller, std::shared_ptr<rpc_peer> peer)
      : node_(node),
        schemas_(schemas),
        inflight_(inflight),
        caller_(std::move(caller)),
        peer_(std::move(peer)) {}

  kj::Promise<void> authenticate(AuthenticateContext context) override {
    auto caller = caller_.with_token(context.getParams().getToken());
    caller.authenticate();
    context.getResults(capability_result_size)
        .setGateway(
            peer_->charge(kj::heap<gateway_server>(node_, schemas_, inflight_, caller, peer_), caller));
    return kj::READY_NOW;
  }

  kj::Promise<void> service(ServiceContext context) override {
    const auto errors = peer_->errors_for(caller_.authenticate());
    if (const auto rejection = inflight_.check_call(peer_->client.address))
      throw_rpc_error(rejection->code, rejection->message);
    return schemas_.find(context.getParams().getName().cStr(), errors)
        .then([this, context](const service_result& interface) mutable {
          if (!interface) throw_rpc_error(interface.error().code, interface.error().message);
          context.getResults(capability_result_size)
              .setService(
                  peer_->charge(kj::heap<routed_service>((*interface)->service(), schemas_,
                                                         node_.cluster_client, inflight_, caller_, peer_),
                                caller_));
        })
        .attach(inflight_.track_call(peer_->client.address));
  }

  kj::Promise<void> names(NamesContext context) override {
    caller_.authenticate();
    return schemas_.find_all().then([context](const std::vector<service_ptr>& services) mutable {
      capnp::MessageSize size{4, 0};
      for (const auto& exposed : services)
        size.wordCount += 2 + exposed->service().size() / sizeof(capnp::word);
      auto names = context.getResults(size).initNames(static_cast<capnp::uint>(services.size()));
      for (capnp::uint i = 0; i < names.size(); ++i) names.set(i, services[i]->service());
    });
  }

 private:
  const node_interface& node_;
  schema_cache& schemas_;
  inflight_tracker& inflight_;
  const rpc_caller caller_;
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

kj::Promise<void> rpc_protocol::serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                                      const std::string&) {
  // Disable Cap'n Proto's own message size limit. It would apply only to responses, which were already
  // limited when they arrived from the replica. `rpc_stream` limits the size of requests.
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = kj::maxValue;
  auto write_disconnected = connection->whenWriteDisconnected();
  auto stream = kj::heap<rpc_stream>(kj::mv(connection), client, config_, state_budget_);
  const auto peer = std::make_shared<rpc_peer>(rpc_peer{client, stream.get(), config_, node_.log_throttled});
  auto rpc_session = kj::heap<session>(
      kj::mv(stream), limits,
      kj::heap<gateway_server>(node_, schemas_, inflight_, rpc_caller(authenticator_, {}), peer));
  auto disconnected = rpc_session->network.onDisconnect().exclusiveJoin(kj::mv(write_disconnected));
  return disconnected.attach(kj::mv(rpc_session), kj::defer([peer] { peer->stream = nullptr; }));
}

}  // namespace troupe::gateway
