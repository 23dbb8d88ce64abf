// Call graph benchmark for gRPC, configured as the gRPC guides recommend. Deadlines are propagated and
// expired requests are dropped. Rejected calls are retried with backoff and retry throttling (gRFC A6). Load
// balancing is round robin.
//
// Each replica is a process that works on one request at a time. Handlers block their thread during
// downstream calls.
#include <cstdio>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <grpcpp/grpcpp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "../grpc_locks.hpp"
#include "graph.grpc.pb.h"
#include "graph_load.hpp"
#include "work.hpp"

namespace {

using stub = std::unique_ptr<bench::GraphPart::Stub>;

/// Returns a stub that balances calls round robin over `addresses`, a comma-separated list of replicas, and
/// retries rejected calls.
stub make_stub(const std::string& addresses) {
  grpc::ChannelArguments arguments;
  arguments.SetServiceConfigJSON(R"({
    "loadBalancingConfig": [{"round_robin": {}}],
    "retryThrottling": {"maxTokens": 100, "tokenRatio": 0.1},
    "methodConfig": [{"name": [{}], "retryPolicy": {
      "maxAttempts": 3, "initialBackoff": "0.01s", "maxBackoff": "0.1s", "backoffMultiplier": 2,
      "retryableStatusCodes": ["UNAVAILABLE", "RESOURCE_EXHAUSTED"]}}]})");
  return bench::GraphPart::NewStub(
      grpc::CreateCustomChannel("ipv4:" + addresses, grpc::InsecureChannelCredentials(), arguments));
}

/// Runs a replica's simulated work under a mutex, so that the replica works on one request at a time.
class worker {
 public:
  /// Simulates `service_time` of work. Returns false without working if the call was cancelled or has
  /// expired.
  bool work(const grpc::ServerContext& context, troupe::duration service_time) {
    const std::lock_guard lock(mutex_);
    if (context.IsCancelled()) return false;
    bench::simulate_work(service_time);
    return true;
  }

 private:
  std::mutex mutex_;
};

class part_service final : public bench::GraphPart::Service {
 public:
  using addresses = std::vector<std::string>;
  part_service(troupe::duration service_time, const addresses& browse_targets, const addresses& buy_targets)
      : service_time_(service_time) {
    for (const auto& target : browse_targets) browse_.push_back(make_stub(target));
    for (const auto& target : buy_targets) buy_.push_back(make_stub(target));
  }

  grpc::Status Serve(grpc::ServerContext* context, const bench::GraphRequest* request,
                     bench::GraphReply* reply) override {
    const auto& downstream = request->buys() ? buy_ : browse_;
    const auto work_slice = service_time_ / static_cast<int>(downstream.size() + 1);
    grpc::Status expired(grpc::StatusCode::DEADLINE_EXCEEDED, "deadline exceeded");
    if (!worker_.work(*context, work_slice)) return expired;
    for (const auto& dependency : downstream) {
      const auto client_context = grpc::ClientContext::FromServerContext(*context);
      auto status = dependency->Serve(client_context.get(), {}, reply);
      if (!status.ok()) return status;
      if (!worker_.work(*context, work_slice)) return expired;
    }
    return grpc::Status::OK;
  }

 private:
  troupe::duration service_time_;
  std::vector<stub> browse_, buy_;
  worker worker_;
};

/// Forks the replicas of one service and returns their comma-separated addresses. The replicas are killed
/// when this process exits.
std::string start_replicas(const bench::graph_settings& config, double work_fraction,
                           const part_service::addresses& browse_targets = {},
                           const part_service::addresses& buy_targets = {}) {
  std::string address_list;
  for (unsigned i = 0; i < config.replicas; ++i) {
    int pipe_fds[2];
    if (::pipe(pipe_fds) != 0) throw std::runtime_error("cannot create a pipe");
    if (::fork() == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      ::prctl(PR_SET_TIMERSLACK, 1);
      int port = 0;
      part_service service(config.service_time(work_fraction), browse_targets, buy_targets);
      grpc::ServerBuilder builder;
      builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
      builder.RegisterService(&service);
      const auto server = builder.BuildAndStart();
      if (::write(pipe_fds[1], &port, sizeof port) != sizeof port) ::_exit(1);
      server->Wait();
      ::_exit(0);
    }
    int port = 0;
    if (::read(pipe_fds[0], &port, sizeof port) != sizeof port)
      throw std::runtime_error("a replica failed to start");
    ::close(pipe_fds[0]);
    ::close(pipe_fds[1]);
    address_list += (address_list.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(port);
  }
  return address_list;
}

struct user_call {
  grpc::ClientContext context;
  bench::GraphRequest request;
  bench::GraphReply reply;
};

troupe::load::call_starter make_call_starter(bench::GraphPart::Stub& front, bool buys) {
  return [&front, buys](auto, auto done) {
    const auto call = std::make_shared<user_call>();
    call->context.set_deadline(std::chrono::system_clock::now() + bench::call_timeout);
    call->request.set_buys(buys);
    front.async()->Serve(&call->context, &call->request, &call->reply,
                         [call, done = std::move(done)](const grpc::Status& status) {
                           done(status.ok() ? troupe::code::ok : troupe::code::unavailable,
                                status.error_message());
                         });
  };
}

}  // namespace

int main(int argc, char** argv) {
  troupe::disable_grpc_deadlock_detection();
  bench::graph_settings config;
  int status = 0;
  if (!bench::parse_arguments(argc, argv, config, status)) return status;
  ::signal(SIGPIPE, SIG_IGN);
  // Fork all replicas before this process uses gRPC, because gRPC's threads do not survive a fork.
  const auto stock = start_replicas(config, 1);
  const auto payment = start_replicas(config, .25);
  const auto search = start_replicas(config, .25, {stock});
  const auto cart = start_replicas(config, .25, {stock, stock});
  const auto front = make_stub(start_replicas(config, .125, {search}, {cart, payment}));
  bench::measure(config,
                 {.browse = make_call_starter(*front, false), .buy = make_call_starter(*front, true)});
}
