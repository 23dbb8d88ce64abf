// How gRPC's two programs speak: as the benchmark tells them by its environment, plainly or by TLS with a
// certificate that is made for the run.
#pragma once

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>

#include <grpcpp/grpcpp.h>

namespace bench {

/// The folder with certificate.pem and key.pem. Null: plainly.
inline const char* tls_folder() { return std::getenv("BENCH_ECHO_TLS"); }

inline std::string pem(const std::string& name) {
  std::ifstream file(tls_folder() + ("/" + name));
  return {std::istreambuf_iterator<char>(file), {}};
}

inline std::shared_ptr<grpc::ServerCredentials> server_credentials() {
  if (tls_folder() == nullptr) return grpc::InsecureServerCredentials();
  grpc::SslServerCredentialsOptions options;
  options.pem_key_cert_pairs.push_back({pem("key.pem"), pem("certificate.pem")});
  return grpc::SslServerCredentials(options);
}

inline std::shared_ptr<grpc::Channel> channel_to(const std::string& address) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  if (tls_folder() == nullptr)
    return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  arguments.SetSslTargetNameOverride("localhost");
  return grpc::CreateCustomChannel(address, grpc::SslCredentials({pem("certificate.pem"), "", ""}),
                                   arguments);
}

}  // namespace bench
