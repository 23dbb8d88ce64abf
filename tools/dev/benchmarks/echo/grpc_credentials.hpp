// Credentials for the gRPC echo client and server. They use TLS if the driver has set the environment
// variable `BENCH_ECHO_TLS`, and plaintext otherwise.
#pragma once

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>

#include <grpcpp/grpcpp.h>

namespace bench {

/// Returns the directory that contains authority.crt, server.crt and server.key, or null if TLS is disabled.
inline const char* tls_directory() { return std::getenv("BENCH_ECHO_TLS"); }

inline std::string read_pem(const std::string& name) {
  std::ifstream file(tls_directory() + ("/" + name));
  return {std::istreambuf_iterator<char>(file), {}};
}

inline std::shared_ptr<grpc::ServerCredentials> server_credentials() {
  if (tls_directory() == nullptr) return grpc::InsecureServerCredentials();
  grpc::SslServerCredentialsOptions options;
  options.pem_key_cert_pairs.push_back({read_pem("server.key"), read_pem("server.crt")});
  return grpc::SslServerCredentials(options);
}

inline std::shared_ptr<grpc::ChannelCredentials> channel_credentials() {
  if (tls_directory() == nullptr) return grpc::InsecureChannelCredentials();
  return grpc::SslCredentials({read_pem("authority.crt"), "", ""});
}

}  // namespace bench
