// The benchmark's graph by gRPC, as its guides advise: deadlines travel along, and whoever is past his is not
// served; refused calls are repeated with backoff, within a budget (gRFC A6); replicas are chosen in turn.
//
// Every replica is a process with a worker of its own. A thread waits for what a handler asks.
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

#include "../goodput/work.hpp"
#include "graph.grpc.pb.h"
#include "graph_load.hpp"

namespace {

using stub = std::unique_ptr<bench::GraphPart::Stub>;

/// `addresses`: of all replicas, with commas between.
stub stub_to(const std::string& addresses) {
  grpc::ChannelArguments how;
  how.SetServiceConfigJSON(R"({
    "loadBalancingConfig": [{"round_robin": {}}],
    "retryThrottling": {"maxTokens": 100, "tokenRatio": 0.1},
    "methodConfig": [{"name": [{}], "retryPolicy": {
      "maxAttempts": 3, "initialBackoff": "0.01s", "maxBackoff": "0.1s", "backoffMultiplier": 2,
      "retryableStatusCodes": ["UNAVAILABLE", "RESOURCE_EXHAUSTED"]}}]})");
  return bench::GraphPart::NewStub(
      grpc::CreateCustomChannel("ipv4:" + addresses, grpc::InsecureChannelCredentials(), how));
}

/// Serves one at a time.
class worker {
 public:
  /// False: it is too late for that.
  bool work(const grpc::ServerContext& whose, troupe::duration takes) {
    const std::lock_guard turn(busy_);
    if (whose.IsCancelled()) return false;
    bench::work_for(takes);
    return true;
  }

 private:
  std::mutex busy_;
};

class part_service final : public bench::GraphPart::Service {
 public:
  using addresses = std::vector<std::string>;
  part_service(troupe::duration takes, const addresses& to_browse, const addresses& to_buy) : takes_(takes) {
    for (const auto& each : to_browse) browse_.push_back(stub_to(each));
    for (const auto& each : to_buy) buy_.push_back(stub_to(each));
  }

  grpc::Status Serve(grpc::ServerContext* whose, const bench::GraphRequest* what,
                     bench::GraphReply* reply) override {
    const auto& asks = what->buys() ? buy_ : browse_;
    const auto turn = takes_ / static_cast<int>(asks.size() + 1);
    grpc::Status late(grpc::StatusCode::DEADLINE_EXCEEDED, "too late");
    if (!worker_.work(*whose, turn)) return late;
    for (const auto& each : asks) {
      const auto call = grpc::ClientContext::FromServerContext(*whose);
      auto status = each->Serve(call.get(), {}, reply);
      if (!status.ok()) return status;
      if (!worker_.work(*whose, turn)) return late;
    }
    return grpc::Status::OK;
  }

 private:
  troupe::duration takes_;
  std::vector<stub> browse_, buy_;
  worker worker_;
};

/// Its replicas' addresses. Each is a process that ends with this one.
std::string start(const bench::graph_settings& how, double part,
                  const part_service::addresses& to_browse = {}, const part_service::addresses& to_buy = {}) {
  std::string all;
  for (unsigned i = 0; i < how.replicas; ++i) {
    int ends[2];
    if (::pipe(ends) != 0) throw std::runtime_error("there is no pipe");
    if (::fork() == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      ::prctl(PR_SET_TIMERSLACK, 1);
      int port = 0;
      part_service service(how.takes(part), to_browse, to_buy);
      grpc::ServerBuilder builder;
      builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
      builder.RegisterService(&service);
      const auto server = builder.BuildAndStart();
      if (::write(ends[1], &port, sizeof port) != sizeof port) ::_exit(1);
      server->Wait();
      ::_exit(0);
    }
    int port = 0;
    if (::read(ends[0], &port, sizeof port) != sizeof port)
      throw std::runtime_error("a server did not start");
    ::close(ends[0]);
    ::close(ends[1]);
    all += (all.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(port);
  }
  return all;
}

struct user_call {
  grpc::ClientContext context;
  bench::GraphRequest request;
  bench::GraphReply reply;
};

troupe::load::steady_load::maker caller(bench::GraphPart::Stub& front, bool buys) {
  return [&front, buys](std::uint64_t, troupe::load::steady_load::done done) {
    const auto made = std::make_shared<user_call>();
    made->context.set_deadline(std::chrono::system_clock::now() + bench::patience);
    made->request.set_buys(buys);
    front.async()->Serve(&made->context, &made->request, &made->reply,
                         [made, done = std::move(done)](const grpc::Status& status) {
                           done(status.ok() ? troupe::code::ok : troupe::code::unavailable,
                                status.error_message());
                         });
  };
}

}  // namespace

int main(int argc, char** argv) {
  bench::graph_settings how;
  int status = 0;
  if (!bench::read(argc, argv, how, status)) return status;
  ::signal(SIGPIPE, SIG_IGN);
  // This process has no thread of gRPC's yet: it would not outlive a fork.
  const auto stock = start(how, 1);
  const auto payment = start(how, .25);
  const auto search = start(how, .25, {stock});
  const auto cart = start(how, .25, {stock, stock});
  const auto front = stub_to(start(how, .125, {search}, {cart, payment}));
  bench::measure(how, {.browse = caller(*front, false), .buy = caller(*front, true)});
}
