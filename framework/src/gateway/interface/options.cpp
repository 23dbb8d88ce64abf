#include <array>
#include <tuple>

#include <troupe/base/endpoint.hpp>
#include <troupe/gateway/interface/options.hpp>

namespace troupe::gateway {

namespace {

constexpr std::array all_options = {
    option_of<&options::listen>(
        "listen", any_value(),
        "Where HTTP is answered, ADDRESS:PORT; port 0 picks a free one, empty is nowhere. Beyond loopback it "
        "takes a certificate, and tokens or a client_ca."),
    option_of<&options::rpc_listen>(
        "rpc_listen", any_value(),
        "Where Cap'n Proto's own RPC is answered (idl/troupe/gateway.capnp), ADDRESS:PORT of "
        "this machine's loopback."),
    option_of<&options::certificate>(
        "certificate", any_value(),
        "The file with the private key and the certificate of HTTPS, in PEM; empty: HTTP. Read again when it "
        "changes."),
    option_of<&options::certificate_key>(
        "certificate_key", any_value(),
        "The PEM file with the private key for HTTPS, such as tls.key. If empty, the key is read from "
        "gateway.certificate. Reloaded when it changes."),
    option_of<&options::tokens>(
        "tokens", any_value(),
        "The file of bearer tokens, one per line: client:web TOKEN, or operator:ann TOKEN. If it is set, "
        "requests need credentials, also on loopback. Reloaded when it changes."),
    option_of<&options::allow_anonymous>(
        "allow_anonymous", any_value(),
        "Whether requests without credentials are accepted, as the principal anonymous, although tokens are "
        "configured. Only for a gateway on loopback."),
    option_of<&options::client_ca>(
        "client_ca", any_value(),
        "The file with the roots, in PEM, of the certificates that all callers by HTTPS have to show; empty: "
        "none is asked for. Read again when it changes."),
    option_of<&options::allowed_hosts>(
        "allowed_hosts", any_value(),
        "Names by which it may be called besides localhost: those that a proxy before it "
        "passes on."),
    option_of<&options::cors_origins>(
        "cors_origins", any_value(), "Whose pages may call it from a browser, such as https://shop.example."),
    option_of<&options::max_connections>(
        "max_connections", between(1, 100'000),
        "Open connections at the HTTP, RPC and metrics ports together, and at most 3/4 of ulimit -n. At the "
        "limit, a new connection replaces a silent one, or one of the address that has the most."),
    option_of<&options::max_calls>("max_calls", between(1, 1'000'000),
                                   "Calls in flight at each port, including streams. One client address may "
                                   "use nine tenths of them. Further calls are rejected."),
    option_of<&options::max_header_bytes>(
        "max_header_bytes", between(1 << 10, 60 << 10).with_unit("bytes"),
        "The largest request line and headers. Each line counts 32 bytes more than its length."),
    option_of<&options::header_timeout>(
        "header_timeout", between(10ms, 1h),
        "A connection whose request's headers have not come by then is closed."),
    option_of<&options::max_body_bytes>("max_body_bytes", between(1 << 10, 512 << 20).with_unit("bytes"),
                                        "A request with more than this is refused."),
    option_of<&options::body_timeout>("body_timeout", between(10ms, 1h),
                                      "A request whose body has not come by then is refused."),
    option_of<&options::write_timeout>(
        "write_timeout", between(10ms, 24h),
        "A connection is closed if its client accepts none of the pending output for this long."),
    option_of<&options::max_buffer_bytes_per_address>(
        "max_buffer_bytes_per_address", between(1 << 20, 64.0 * (1 << 30)).with_unit("bytes"),
        "Memory for the requests and responses of one client address. Large requests wait while half of it "
        "is in use. The requests of its open streams may take another quarter. Raise it if a proxy forwards "
        "many large calls at once."),
    option_of<&options::max_buffer_bytes>(
        "max_buffer_bytes", between(1 << 20, 64.0 * (1 << 30)).with_unit("bytes"),
        "Memory for the requests and responses of all client addresses together."),
    option_of<&options::max_timeout>("max_timeout", between(1ms, 24h),
                                     "A caller who asks for more time by Connect-Timeout-Ms gets this."),
};
static_assert(covers_all_members<options>(all_options,
                                          2));  // metrics_listen and otlp_endpoint are among the node's

}  // namespace

option_list<options> options::list() { return {"gateway", all_options}; }

result<void> options::validate() const {
  if (auto sound = list().check(*this); !sound) return sound;
  if (!listen.empty() && certificate.empty() && !client_ca.empty())
    return option_error("gateway.certificate", "empty", "a file where there is a gateway.client_ca");
  if (!listen.empty() && certificate.empty() && !certificate_key.empty())
    return option_error("gateway.certificate", "empty", "a file if gateway.certificate_key is set");
  if (const auto address = parse_endpoint(listen); allow_anonymous && address && !address->is_loopback())
    return option_error("gateway.allow_anonymous", "true",
                        "false if gateway.listen is not a loopback address");
  const bool knows_callers = !certificate.empty() && !(tokens.empty() && client_ca.empty());
  for (const auto& [name, where, may_be_open] : {std::tuple("gateway.listen", &listen, knows_callers),
                                                 std::tuple("gateway.rpc_listen", &rpc_listen, false)}) {
    if (where->empty()) continue;
    if (const auto read = parse_endpoint(*where); !read || !(read->is_loopback() || may_be_open))
      return option_error(name, "'" + *where + "'",
                          std::string("a loopback address with a port, such as 127.0.0.1:8080") +
                              (where == &listen ? "; beyond it gateway.certificate and gateway.tokens are "
                                                  "needed (or gateway.client_ca), so "
                                                  "that nobody reads along and it is known who calls"
                                                : ", because Cap'n Proto RPC is not encrypted"));
  }
  return {};
}

}  // namespace troupe::gateway
