// gRPC server of the echo benchmark. Unary calls use the asynchronous API with one completion queue and one
// thread.
//
//   grpc_echo_server [unary]
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <grpcpp/grpcpp.h>

#include "../grpc_locks.hpp"
#include "echo.grpc.pb.h"
#include "grpc_credentials.hpp"

namespace {

using hybrid_service = bench::EchoService::WithAsyncMethod_Echo<bench::EchoService::Service>;

/// Serves streams with the blocking API and one thread per stream, which is gRPC's fastest option.
class echo_service final : public hybrid_service {
  grpc::Status Flow(grpc::ServerContext*, const bench::EchoMessage* request,
                    grpc::ServerWriter<bench::EchoMessage>* writer) override {
    bench::EchoMessage item;
    item.set_body(std::string(request->wanted(), '\0'));
    while (writer->Write(item)) {
    }
    return grpc::Status::OK;
  }
};

/// Serves no streams. Without a blocking method, gRPC starts no threads that compete with the completion
/// queue for the sockets.
using unary_service = bench::EchoService::WithAsyncMethod_Flow<hybrid_service>;

/// State machine that accepts a unary call, sends its response, and then waits for the next call.
class call_slot {
 public:
  call_slot(hybrid_service& service, grpc::ServerCompletionQueue& queue) : service_(service), queue_(queue) {
    request_next_call();
  }

  void proceed() {
    if (responded_) return request_next_call();
    responded_ = true;
    call_->reply.set_id(call_->request.id());
    if (const auto response_bytes = call_->request.wanted(); response_bytes > 0)
      call_->reply.set_body(std::string(response_bytes, '\0'));
    else
      call_->reply.set_body(call_->request.body());
    call_->writer.Finish(call_->reply, grpc::Status::OK, this);
  }

 private:
  struct call_state {
    grpc::ServerContext context;
    bench::EchoMessage request;
    bench::EchoMessage reply;
    grpc::ServerAsyncResponseWriter<bench::EchoMessage> writer{&context};
  };

  void request_next_call() {
    responded_ = false;
    call_ = std::make_unique<call_state>();
    service_.RequestEcho(&call_->context, &call_->request, &call_->writer, &queue_, &queue_, this);
  }

  hybrid_service& service_;
  grpc::ServerCompletionQueue& queue_;
  std::unique_ptr<call_state> call_;
  bool responded_ = false;
};

}  // namespace

int main(int argc, char** argv) {
  troupe::disable_grpc_deadlock_detection();
  int port = 0;
  std::unique_ptr<hybrid_service> service = std::make_unique<echo_service>();
  if (argc > 1 && std::string_view(argv[1]) == "unary") service = std::make_unique<unary_service>();
  grpc::ServerBuilder builder;
  builder.SetMaxReceiveMessageSize(-1);
  builder.AddListeningPort("127.0.0.1:0", bench::server_credentials(), &port);
  builder.RegisterService(service.get());
  const auto queue = builder.AddCompletionQueue();
  const auto server = builder.BuildAndStart();
  // The asynchronous API needs one `call_slot` per concurrent call. Create enough for the benchmark's maximum
  // concurrency, so that no request has to wait.
  std::vector<std::unique_ptr<call_slot>> slots;
  for (int i = 0; i < 1024; ++i) slots.push_back(std::make_unique<call_slot>(*service, *queue));
  std::printf("127.0.0.1:%d\n", port);
  std::fflush(stdout);
  void* tag = nullptr;
  for (bool ok = false; queue->Next(&tag, &ok) && ok;) static_cast<call_slot*>(tag)->proceed();
}
