// Calls the gateway with gRPC C++ and generated stubs. harness.py starts the cluster and runs this program.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>

#include <doctest/doctest.h>
#include <grpcpp/grpcpp.h>

#include "probe.grpc.pb.h"

namespace {

using namespace std::chrono_literals;
using rpc = interop::ProbeRpc;

std::string environment(const char* name) {
  const char* const value = std::getenv(name);
  REQUIRE_MESSAGE(value != nullptr, "run this program through harness.py");
  return value;
}

struct probe_fixture {
  probe_fixture() {
    context.AddMetadata("authorization", "Bearer " + environment("TOKEN"));
    context.set_deadline(std::chrono::system_clock::now() + 20s);
  }

  std::unique_ptr<interop::Probe::Stub> probe = interop::Probe::NewStub(
      grpc::CreateChannel(environment("GATEWAY"), grpc::InsecureChannelCredentials()));
  grpc::ClientContext context;
};

TEST_CASE_FIXTURE(probe_fixture, "a large unary call works over TLS with gzip") {
  std::ifstream certificate(environment("CERTIFICATE"));
  grpc::SslCredentialsOptions tls;
  tls.pem_root_certs.assign(std::istreambuf_iterator<char>(certificate), {});
  probe = interop::Probe::NewStub(grpc::CreateChannel(environment("TLS_GATEWAY"), grpc::SslCredentials(tls)));
  context.set_compression_algorithm(GRPC_COMPRESS_GZIP);
  rpc::EchoRequest request;
  for (int i = 0; request.data().size() < 1 << 20; ++i) *request.mutable_data() += std::to_string(i);
  rpc::EchoResponse response;
  REQUIRE(probe->Echo(&context, request, &response).error_message() == "");
  CHECK((response.data() == request.data()));
}

TEST_CASE_FIXTURE(probe_fixture, "metadata and the deadline reach the handler") {
  context.AddMetadata("tenant", "acme");
  rpc::InspectRequest request;
  request.set_key("tenant");
  rpc::InspectResponse response;
  REQUIRE(probe->Inspect(&context, request, &response).ok());
  CHECK(response.value() == "acme");
  CHECK(response.remaining_millis() < 21'000);  // gRPC rounds the timeout up.
}

TEST_CASE_FIXTURE(probe_fixture, "a server stream delivers its items and then its typed error") {
  rpc::CountRequest request;
  request.set_last(3);
  request.set_fail_at_end(true);
  const auto stream = probe->Count(&context, request);
  std::uint64_t count = 0;
  for (rpc::CountResponse response; stream->Read(&response);) CHECK(response.ticks().number() == ++count);
  CHECK(count == 3);
  const auto status = stream->Finish();
  CHECK(status.error_code() == grpc::ABORTED);
  CHECK(status.error_message().starts_with("no more ticks"));
  CHECK(status.error_details().find("/interop.ProbeTypes.Problem") != std::string::npos);
}

TEST_CASE_FIXTURE(probe_fixture, "a client stream delivers its parameters and items") {
  rpc::JoinResponse response;
  const auto stream = probe->Join(&context, &response);
  rpc::JoinRequest request;
  request.set_separator("-");
  for (const char* const word : {"a", "b"}) {
    request.set_words(word);
    REQUIRE(stream->Write(request));
    request.Clear();
  }
  REQUIRE(stream->WritesDone());
  REQUIRE(stream->Finish().ok());
  CHECK(response.text() == "a-b");
}

TEST_CASE_FIXTURE(probe_fixture, "a bidirectional stream replies to each item until it is cancelled") {
  const auto stream = probe->Chat(&context);
  rpc::ChatRequest request;
  rpc::ChatResponse response;
  REQUIRE(stream->Write(request));
  REQUIRE(stream->Read(&response));
  CHECK(response.greeting() == "hello");
  for (const std::string line : {"a", "b"}) {
    request.set_lines(line);
    REQUIRE(stream->Write(request));
    REQUIRE(stream->Read(&response));
    CHECK(response.replies() == line);
  }
  context.TryCancel();
  CHECK(stream->Finish().error_code() == grpc::CANCELLED);
}

TEST_CASE_FIXTURE(probe_fixture, "a call without a token is rejected") {
  grpc::ClientContext anonymous;
  rpc::EchoResponse response;
  CHECK(probe->Echo(&anonymous, {}, &response).error_code() == grpc::UNAUTHENTICATED);
}

}  // namespace
