// Credentials for the gRPC echo client and server. They use TLS if `bench_echo` has set the environment
// variable `BENCH_ECHO_TLS`, and plaintext otherwise.
#pragma once

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>

#include <grpcpp/grpcpp.h>

namespace bench {

/// Returns the directory that contains certificate.pem and key.pem, or null if TLS is disabled.
inline const char* tls_directory() { return std::getenv("BENCH_ECHO_TLS"); }

inline std::string read_pem(const std::string& name) {
  std::ifstream file(tls_directory() + ("/" + name));
  return {std::istreambuf_iterator<char>(file), {}};
}

inline std::shared_ptr<grpc::ServerCredentials> server_credentials() {
  if (tls_directory() == nullptr) return grpc::InsecureServerCredentials();
  grpc::SslServerCredentialsOptions options;
  options.pem_key_cert_pairs.push_back({read_pem("key.pem"), read_pem("certificate.pem")});
  return grpc::SslServerCredentials(options);
}

inline std::shared_ptr<grpc::Channel> create_channel(const std::string& address) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  if (tls_directory() == nullptr)
    return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  arguments.SetSslTargetNameOverride("localhost");
  return grpc::CreateCustomChannel(address, grpc::SslCredentials({read_pem("certificate.pem"), "", ""}),
                                   arguments);
}

}  // namespace bench
