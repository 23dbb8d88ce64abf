// gRPC client of the echo benchmark. It uses the asynchronous API with one completion queue and one thread.
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <grpcpp/grpcpp.h>

#include "../grpc_locks.hpp"
#include "echo.grpc.pb.h"
#include "grpc_credentials.hpp"
#include "measurement.hpp"

namespace {

using stub = bench::EchoService::Stub;

/// Returns a stub that has its own connection to each address, and uses round robin if there are several.
std::unique_ptr<stub> connect_stub(const std::vector<std::string>& addresses) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  arguments.SetSslTargetNameOverride("localhost");
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // Otherwise, channels share their connections.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);  // The retry layer costs time even if no call fails.
  if (addresses.size() > 1) arguments.SetLoadBalancingPolicyName("round_robin");
  std::string target;
  for (const auto& address : addresses) target += (target.empty() ? "ipv4:" : ",") + address;
  const auto channel = grpc::CreateCustomChannel(target, bench::channel_credentials(), arguments);
  // If this times out, the first call fails and reports the reason.
  channel->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(5));
  return bench::EchoService::NewStub(channel);
}

/// Generates background traffic by reading a server stream of items of size `bytes` as fast as possible. The
/// stream is not measured. Does nothing if `bytes` is 0.
class background_stream {
 public:
  background_stream(stub& service, std::size_t bytes) {
    if (bytes == 0) return;
    reader_ = std::thread([this, &service, bytes] {
      bench::EchoMessage item;
      item.set_wanted(static_cast<std::uint32_t>(bytes));
      const auto stream = service.Flow(&context_, item);
      while (stream->Read(&item)) {
      }
    });
  }
  background_stream(const background_stream&) = delete;
  background_stream& operator=(const background_stream&) = delete;
  ~background_stream() {
    context_.TryCancel();
    if (reader_.joinable()) reader_.join();
  }

 private:
  grpc::ClientContext context_;
  std::thread reader_;
};

class echo_load {
 public:
  explicit echo_load(const bench::client_options& options)
      : options_(options), body_(options.request_bytes(), '\0'), recorder_(options) {
    for (unsigned i = 0; i < options.connections; ++i) stubs_.push_back(connect_stub(options.addresses));
  }

  int run() {
    const background_stream background(*stubs_.front(), options_.background_stream_bytes);
    if (options_.background_bytes > 0) start_background_call();
    recorder_.start([this](unsigned index, bench::ticket ticket) { start_call(*stubs_[index], ticket); });
    void* tag = nullptr;
    for (bool ok = false; !recorder_.is_finished() && queue_.Next(&tag, &ok);)
      complete(*std::unique_ptr<call>(static_cast<call*>(tag)));
    return recorder_.report();
  }

 private:
  struct call {
    stub* service = nullptr;
    std::optional<bench::ticket> ticket;  // Empty for a background call.
    grpc::ClientContext context;
    bench::EchoMessage reply;
    grpc::Status status;
  };

  void start_call(stub& service, bench::ticket ticket) {
    request_.set_id(++last_id_);
    request_.set_body(body_);
    request_.set_wanted(options_.wanted_field());
    send(service, request_, ticket);
  }

  /// Requests one large response as background traffic, which is not measured.
  void start_background_call() {
    bench::EchoMessage request;
    request.set_wanted(static_cast<std::uint32_t>(options_.background_bytes));
    send(*stubs_.front(), request, std::nullopt);
  }

  void send(stub& service, const bench::EchoMessage& request, std::optional<bench::ticket> ticket) {
    auto* const started = new call;  // `run` takes ownership when the completion queue returns it.
    started->service = &service;
    started->ticket = ticket;
    service.AsyncEcho(&started->context, request, &queue_)
        ->Finish(&started->reply, &started->status, started);
  }

  void complete(const call& completed) {
    if (!completed.status.ok()) recorder_.record_failure(completed.status.error_message());
    if (!completed.ticket) return start_background_call();
    if (completed.status.ok() && completed.reply.body().size() != options_.response_bytes())
      recorder_.record_failure("the response has an unexpected size");
    if (const auto next_ticket = recorder_.complete_call(*completed.ticket))
      start_call(*completed.service, *next_ticket);
  }

  const bench::client_options options_;
  std::vector<std::unique_ptr<stub>> stubs_;
  grpc::CompletionQueue queue_;
  bench::EchoMessage request_;
  const std::string body_;
  std::uint64_t last_id_ = 0;
  bench::measurement recorder_;  // Declared last, because its thread uses the other members.
};

/// Measures how fast the items of one server stream arrive, and returns the exit code. Uses the blocking API,
/// which is gRPC's fastest for streams.
int read_stream(const bench::client_options& options) {
  const auto service = connect_stub(options.addresses);
  bench::measurement recorder(options);
  grpc::ClientContext context;
  bench::EchoMessage item;
  item.set_wanted(static_cast<std::uint32_t>(options.bytes));
  const auto stream = service->Flow(&context, item);
  for (auto ticket = recorder.start_first_call(); ticket; ticket = recorder.complete_call(*ticket))
    if (!stream->Read(&item) || item.body().size() != options.bytes)
      recorder.record_failure("the stream ended, or an item has an unexpected size");
  context.TryCancel();
  return recorder.report();
}

}  // namespace

int main(int argc, char** argv) {
  troupe::disable_grpc_deadlock_detection();
  const auto options = bench::parse_client_options(argc, argv);
  if (options.mode == "stream") return read_stream(options);
  return echo_load(options).run();
}
