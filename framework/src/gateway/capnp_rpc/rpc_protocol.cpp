#include "gateway/capnp_rpc/rpc_protocol.hpp"

#include <memory>
#include <string>
#include <utility>

#include <capnp/dynamic.h>
#include <capnp/rpc-twoparty.h>

#include <troupe/gateway.capnp.h>

#include "gateway/buffered_call.hpp"
#include "gateway/capnp_rpc/rpc_stream.hpp"

namespace troupe::gateway {

namespace {

/// Without a size hint, each response would take 8 KiB.
constexpr capnp::MessageSize one_capability{4, 1};

/// As Cap'n Proto's clients tell errors apart: by whether and when to try again.
kj::Exception::Type type_of(code what) {
  switch (what) {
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

[[noreturn]] void raise(code what, const std::string& text) {
  kj::throwFatalException({type_of(what), __FILE__, __LINE__, kj::heapString(text.data(), text.size())});
}

/// The credentials that a capability was obtained with. They are checked again for each call.
class rpc_caller {
 public:
  rpc_caller(authenticator& callers, credentials presented)
      : callers_(callers), presented_(std::move(presented)) {}

  rpc_caller with_token(kj::StringPtr token) const {
    return {callers_, {.authorization = "Bearer " + std::string(token.begin(), token.size())}};
  }
  std::size_t token_bytes() const { return presented_.authorization.size(); }
  /// Returns the principal. Throws kj::Exception if the credentials are missing or not valid.
  std::string authenticate() const {
    auto principal = callers_.authenticate(presented_);
    if (!principal) raise(principal.error().code, principal.error().describe());
    return *std::move(principal);
  }

 private:
  authenticator& callers_;
  credentials presented_;
};

/// What the calls of one connection share. Calls continue after their connection has closed.
struct rpc_peer {
  client_connection client;
  rpc_stream* stream;  // null once the connection has closed

  /// Charges a new capability to the connection, which can keep it for as long as it likes.
  template <class Server>
  kj::Own<Server> charge(kj::Own<Server> server, const rpc_caller& caller) const {
    return stream == nullptr ? kj::mv(server) : server.attach(stream->charge_state(caller.token_bytes()));
  }
};

/// A service of the cluster, with whatever methods it has at each call.
class routed_service final : public capnp::Capability::Server {
 public:
  using any_context = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;

  routed_service(std::string name, schema_cache& known, const reflection::dynamic_client& calls,
                 inflight_tracker& unanswered, rpc_caller caller, std::shared_ptr<rpc_peer> peer)
      : name_(std::move(name)),
        known_(known),
        calls_(calls),
        unanswered_(unanswered),
        caller_(std::move(caller)),
        peer_(std::move(peer)) {}

  DispatchCallResult dispatchCall(std::uint64_t interface_id, std::uint16_t ordinal,
                                  any_context context) override {
    if (const auto full = unanswered_.refusal(peer_->client.address)) raise(full->code, full->message);
    auto answered = known_.find(name_).then([=, this](const found_interface& found) {
      if (!found) raise(found.error().code, found.error().message);
      const auto* const method = (*found)->find(interface_id, ordinal);
      if (method == nullptr) raise(code::unimplemented, name_ + " has no such method");
      return call(*method, context).attach(interface_ptr(*found));
    });
    return {answered.attach(unanswered_.count(peer_->client.address), peer_->client.begin_request()), false};
  }

 private:
  kj::Promise<void> call(const reflection::method_view& method, any_context context) {
    if (method.result_item_type || method.param_item_type)
      raise(code::unimplemented, name_ + "." + method.info.name + " has a stream, which is not brought here");
    const auto params = context.getParams().getAs<capnp::DynamicStruct>(method.params);
    const auto calls = calls_.on_behalf_of(caller_.authenticate());
    // The request message is released when the call no longer needs it.
    auto release = kj::defer([context]() mutable { context.releaseParams(); });
    auto build = [calls, &method, params, message = std::make_shared<decltype(release)>(kj::mv(release))] {
      return calls.start(method, params);
    };
    const auto& traits = method.info.traits;
    auto unary = kj::heap<buffered_call>(
        buffered_call::request{std::move(build), params.totalSize().wordCount * sizeof(capnp::word),
                               traits.idempotency, traits.timeout},
        peer_->client.new_reservation(), peer_->client.timer);
    auto answered = unary->run().then([this, context](buffered_call::outcome&& response) mutable {
      if (!response) raise(response.error().code, response.error().message);
      if (!*response) raise(response->error().code, response->error().describe());
      if (peer_->stream == nullptr) return;
      if (const auto bytes = response->message_bytes(); !peer_->stream->charge_results(bytes))
        raise(code::resource_exhausted,
              buffers_full(bytes, "the call was executed, but its response was dropped").message);
      const capnp::AnyPointer::Reader results = **response;
      context.getResults(results.targetSize()).set(results);
    });
    return answered.attach(kj::mv(unary));
  }

  const std::string name_;
  schema_cache& known_;
  const reflection::dynamic_client& calls_;
  inflight_tracker& unanswered_;
  const rpc_caller caller_;
  const std::shared_ptr<rpc_peer> peer_;
};

class directory final : public idl::Gateway::Server {
 public:
  directory(const node_interface& node, schema_cache& known, inflight_tracker& unanswered, rpc_caller caller,
            std::shared_ptr<rpc_peer> peer)
      : node_(node),
        known_(known),
        unanswered_(unanswered),
        caller_(std::move(caller)),
        peer_(std::move(peer)) {}

  kj::Promise<void> authenticate(AuthenticateContext context) override {
    auto caller = caller_.with_token(context.getParams().getToken());
    caller.authenticate();
    context.getResults(one_capability)
        .setGateway(peer_->charge(kj::heap<directory>(node_, known_, unanswered_, caller, peer_), caller));
    return kj::READY_NOW;
  }

  kj::Promise<void> service(ServiceContext context) override {
    caller_.authenticate();
    if (const auto full = unanswered_.refusal(peer_->client.address)) raise(full->code, full->message);
    return known_.find(context.getParams().getName().cStr())
        .then([this, context](const found_interface& found) mutable {
          if (!found) raise(found.error().code, found.error().message);
          context.getResults(one_capability)
              .setService(peer_->charge(kj::heap<routed_service>((*found)->service(), known_, node_.calls,
                                                                 unanswered_, caller_, peer_),
                                        caller_));
        })
        .attach(unanswered_.count(peer_->client.address));
  }

  kj::Promise<void> names(NamesContext context) override {
    caller_.authenticate();
    return known_.names().then([context](const std::vector<std::string>& all) mutable {
      capnp::MessageSize size{4, 0};
      for (const auto& name : all) size.wordCount += 2 + name.size() / sizeof(capnp::word);
      auto names = context.getResults(size).initNames(static_cast<capnp::uint>(all.size()));
      for (capnp::uint i = 0; i < names.size(); ++i) names.set(i, all[i]);
    });
  }

 private:
  const node_interface& node_;
  schema_cache& known_;
  inflight_tracker& unanswered_;
  const rpc_caller caller_;
  const std::shared_ptr<rpc_peer> peer_;
};

/// One connection, for as long as it lasts.
struct session {
  session(kj::Own<rpc_stream> messages, const capnp::ReaderOptions& limits, capnp::Capability::Client offered)
      : stream(kj::mv(messages)),
        network(*stream, capnp::rpc::twoparty::Side::SERVER, limits),
        system(capnp::makeRpcServer(network, kj::mv(offered))) {
    stream->set_network(network);
  }

  kj::Own<rpc_stream> stream;
  capnp::TwoPartyVatNetwork network;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> system;
};

}  // namespace

kj::Promise<void> rpc_protocol::serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                                      const std::string&) {
  // The network applies this limit to responses, which the links have already bounded. The stream limits
  // requests.
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = kj::maxValue;
  auto broken = connection->whenWriteDisconnected();
  auto stream = kj::heap<rpc_stream>(kj::mv(connection), client, config_, state_budget_);
  const auto peer = std::make_shared<rpc_peer>(rpc_peer{client, stream.get()});
  auto open =
      kj::heap<session>(kj::mv(stream), limits,
                        kj::heap<directory>(node_, known_, unanswered_, rpc_caller(callers_, {}), peer));
  auto over = open->network.onDisconnect().exclusiveJoin(kj::mv(broken));
  return over.attach(kj::mv(open), kj::defer([peer] { peer->stream = nullptr; }));
}

}  // namespace troupe::gateway
