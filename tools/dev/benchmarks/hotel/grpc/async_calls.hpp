// Unary calls on gRPC's completion queue API, which costs the least CPU time of its three C++ APIs.
#pragma once

#include <functional>
#include <memory>

#include <grpcpp/grpcpp.h>

namespace hotel {

/// Every tag on the queue points to one of these, which `run_queue` calls and deletes.
using completion = std::function<void(bool ok)>;

/// Runs completions until the queue is shut down.
inline void run_queue(grpc::CompletionQueue& queue) {
  void* tag = nullptr;
  for (bool ok = false; queue.Next(&tag, &ok);)
    (*std::unique_ptr<completion>(static_cast<completion*>(tag)))(ok);
}

/// A request that this server is handling. Call `finish` once, or let a failed downstream call do it.
template <class Request, class Response>
struct server_call : std::enable_shared_from_this<server_call<Request, Response>> {
  explicit server_call(grpc::CompletionQueue& completions) : queue(completions) {}

  void finish(const Response& response, const grpc::Status& status = grpc::Status::OK) {
    writer.Finish(response, status, new completion([self = this->shared_from_this()](bool) {}));
  }

  bool finish_if_expired() {
    if (context.deadline() > std::chrono::system_clock::now()) return false;
    finish({}, {grpc::DEADLINE_EXCEEDED, "the deadline has passed"});
    return true;
  }

  /// Makes a downstream call that inherits this request's deadline and cancellation. If that call fails, so
  /// does this request. Otherwise `next` gets the response.
  template <class Stub, class Argument, class Result, class Next>
  void invoke(Stub& stub,
              std::unique_ptr<grpc::ClientAsyncResponseReader<Result>> (Stub::*start)(grpc::ClientContext*,
                                                                                      const Argument&,
                                                                                      grpc::CompletionQueue*),
              const Argument& argument, Next next) {
    struct client_call {
      std::unique_ptr<grpc::ClientContext> context;
      Result result;
      grpc::Status status;
    };
    const auto call = std::make_shared<client_call>();
    call->context = grpc::ClientContext::FromServerContext(context);
    auto* const tag = new completion([self = this->shared_from_this(), call, next](bool) {
      if (call->status.ok()) return next(call->result);
      self->finish({}, call->status);
    });
    (stub.*start)(call->context.get(), argument, &queue)->Finish(&call->result, &call->status, tag);
  }

  /// Passes the response of a downstream call on to the caller.
  void forward(auto& stub, auto start, const auto& argument) {
    invoke(stub, start, argument, [this](const Response& response) { finish(response); });
  }

  grpc::CompletionQueue& queue;
  grpc::ServerContext context;
  Request request;
  grpc::ServerAsyncResponseWriter<Response> writer{&context};
};

/// Passes each request for one method to `handler`, unless its deadline has passed. The call stays alive
/// until it has finished.
template <class Service, class Base, class Request, class Response, class Handler>
void serve(grpc::ServerCompletionQueue& queue, Service& service,
           void (Base::*accept)(grpc::ServerContext*, Request*, grpc::ServerAsyncResponseWriter<Response>*,
                                grpc::CompletionQueue*, grpc::ServerCompletionQueue*, void*),
           Handler handler) {
  const auto call = std::make_shared<server_call<Request, Response>>(queue);
  auto* const tag = new completion([&queue, &service, accept, handler, call](bool ok) {
    if (!ok) return;
    serve(queue, service, accept, handler);
    if (!call->finish_if_expired()) handler(*call);
  });
  (service.*accept)(&call->context, &call->request, &call->writer, &queue, &queue, tag);
}

}  // namespace hotel
