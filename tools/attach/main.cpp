// troupe-attach: a node that makes a gRPC server a replica of the server's services. See
// framework/docs/guides/attach.md.
//
//   sidecar            starts the other parts, and stops them in the right order
//   upstream           holds the connections to the server, and its state
//   server_monitor     follows the server's schema, health and load
//   service_host       imports the schema, and hosts an `attached_service` for each service
//   forwarded_call     passes one request to the server, as a `grpc_call`
#include <algorithm>
#include <stdexcept>
#include <string>
#include <vector>

#include <troupe/node.hpp>

#include "local_cluster/free_ports.hpp"
#include "node/node_impl.hpp"
#include "runtime/blocking.hpp"
#include "sidecar.hpp"

namespace troupe::attach {

namespace {

class attach_program {
 public:
  int run(std::vector<std::string> arguments) {
    if (const auto separator = std::ranges::find(arguments, "--"); separator != arguments.end()) {
      config_.command.assign(separator + 1, arguments.end());
      arguments.erase(separator, arguments.end());
    }
    std::vector<char*> argv;
    for (auto& argument : arguments) {
      if (argument.starts_with("-I"))
        argument.replace(0, 2, argument == "-I" ? "--import-path" : "--import-path=");
      argv.push_back(argument.data());
    }
    auto declared = declare_options();
    node_options defaults;
    defaults.drain_timeout = 25s;  // It includes the server's shutdown, and Kubernetes allows 30 s.
    const int status = troupe::run(static_cast<int>(argv.size()), argv.data(), declared, defaults,
                                   [this](const node& own_node) { attach(own_node); });
    const auto exit_reason = state_.process ? state_.process->exit_reason() : "";
    return status == 0 && !exit_reason.empty() && exit_reason != "exited with code 0" ? 1 : status;
  }

 private:
  program_options declare_options() {
    program_options declared("Run beside a gRPC server, and make it a replica of its services.");
    declared.add_positional("ADDRESS [-- COMMAND...]", addresses_,
                            "The server's HOST:PORT or unix:PATH. With a COMMAND, this node starts and stops "
                            "the server, and ADDRESS defaults to a free "
                            "port, which replaces {port} in the command.");
    declared.add("proto", config_.protos,
                 "The .proto files of the services. By default, they are read by server reflection.");
    declared.add("import_path", config_.import_paths,
                 "Directories to search for imports, as in protoc. Also -I.");
    declared.add("descriptor_set", config_.descriptor_set,
                 "A file from protoc --include_imports -o FILE, instead of --proto.");
    declared.add("schema", config_.schemas,
                 "Files from troupe idl import, whose layout and annotations apply.");
    declared.add("services", config_.services,
                 "The services to host, where * matches any characters. By default, all.");
    declared.add("expose", config_.annotations.expose, "Let clients of a gateway call the methods.");
    declared.add("idempotent", config_.annotations.idempotent,
                 "The methods that are safe to retry, such as 'shop.Catalog.Get*'.");
    declared.add("timeout", timeout_,
                 "The timeout of calls whose caller sets none. 0 means that of the schema, or else 1m.");
    declared.add("concurrency", config_.concurrency, between(0, 1'000'000),
                 "The number of unary calls that each service runs at once (hosting.max_concurrency). With "
                 "0, a limit applies only while calls queue in the server.");
    declared.add("unresponsive_after", config_.unresponsive_after, between(100ms, 1h),
                 "How long the server may stop all network I/O before its idempotent calls fail over.");
    declared.add(
        "watches", config_.watches,
        "Patterns for the names of methods whose streams never finish. A shutdown ends them at once.");
    declared.add("ignore_health", config_.ignore_health,
                 "Count any response to a health check as healthy, for a server that demands credentials.");
    declared.add(
        "outbound", config_.outbound,
        "The loopback ADDRESS:PORT at which the server can call any service as this node, with plain gRPC.");
    declared.add("server_tls", config_.server_tls,
                 "Connect to the server with TLS. --server-ca and --client-certificate imply it.");
    declared.add("server_ca", config_.server_ca,
                 "The PEM file with the roots of the server's certificate. By default, the system's.");
    declared.add("server_name", config_.server_name,
                 "The name in the server's certificate, if it is not the host of ADDRESS.");
    declared.add("client_certificate", config_.client_certificate,
                 "The PEM file with the certificate to present to the server.");
    declared.add("client_key", config_.client_key,
                 "The PEM file with its private key, if that is in another file.");
    return declared;
  }

  /// Completes `config_`, and throws if it is invalid.
  void check_options() {
    const auto require = [](bool condition, const std::string& problem) {
      if (!condition) throw std::runtime_error(problem);
    };
    if (addresses_.empty() && !config_.command.empty())
      addresses_ = {"127.0.0.1:" + std::to_string(local::find_free_ports(1).value().front())};
    require(addresses_.size() == 1,
            "expected one address, before the options, as in: troupe attach 127.0.0.1:50051");
    config_.address = addresses_.front();
    require(config_.address.starts_with(unix_prefix) || split_host_port(config_.address),
            "invalid address '" + config_.address + "'; write HOST:PORT or unix:PATH");
    if (timeout_ > 0s) config_.annotations.timeout = timeout_;
    config_.server_tls |= !config_.server_ca.empty() || !config_.client_certificate.empty();
    require(config_.protos.empty() || config_.descriptor_set.empty(),
            "pass either --proto or --descriptor-set");
    const auto outbound = parse_endpoint(config_.outbound);
    require(
        config_.outbound.empty() || (outbound && outbound->is_loopback()),
        "--outbound is '" + config_.outbound +
            "'; use a loopback address such as 127.0.0.1:50052, because the port requires no credentials");
    if (const auto protos = read_protos(config_); !protos) throw start_error(protos.error());
  }

  /// A command that only makes calls, such as a batch job, need not listen.
  bool is_finished_job() {
    return !config_.outbound.empty() && state_.process &&
           state_.process->exit_reason() == "exited with code 0";
  }

  /// Returns when the node hosts the server's services.
  void attach(const node& own_node) {
    check_options();
    const node_access access(own_node);
    access.extend([&](node_impl& extended) {
      extended.add_extension(std::make_unique<sidecar>(own_node, state_));
      return result<void>();
    });
    while (!state_.monitor->has_attached()) {
      const auto reason = access.shutdown_reason();
      if (!reason.empty() && is_finished_job()) return;
      if (!reason.empty()) throw std::runtime_error(reason);
      runtime::sleep_for(20ms);
    }
  }

  sidecar_state state_;
  options& config_ = state_.config;
  std::vector<std::string> addresses_;
  duration timeout_{0};
};

}  // namespace

}  // namespace troupe::attach

int main(int argc, char** argv) { return troupe::attach::attach_program().run({argv, argv + argc}); }
