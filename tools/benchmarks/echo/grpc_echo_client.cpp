// gRPC's side of the echo benchmark, calling: the asynchronous interface, one completion queue, one thread.
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <grpcpp/grpcpp.h>

#include "echo.grpc.pb.h"
#include "grpc_credentials.hpp"
#include "measurement.hpp"

namespace {

/// A stream at full speed on the same channel, beside what is measured.
class stream_beside {
 public:
  stream_beside(const std::shared_ptr<grpc::Channel>& by, std::size_t bytes)
      : stub_(bench::EchoService::NewStub(by)) {
    if (bytes == 0) return;
    reader_ = std::thread([this, bytes] {
      bench::EchoMessage item;
      item.set_wanted(static_cast<std::uint32_t>(bytes));
      const auto bodies = stub_->Flow(&context_, item);
      while (bodies->Read(&item)) {
      }
    });
  }
  stream_beside(const stream_beside&) = delete;
  stream_beside& operator=(const stream_beside&) = delete;
  ~stream_beside() {
    context_.TryCancel();
    if (reader_.joinable()) reader_.join();
  }

 private:
  std::unique_ptr<bench::EchoService::Stub> stub_;
  grpc::ClientContext context_;
  std::thread reader_;
};

class load {
 public:
  explicit load(const bench::plan& plan)
      : plan_(plan),
        measured_(plan),
        channel_(bench::channel_to(plan.address)),
        stub_(bench::EchoService::NewStub(channel_)),
        body_(plan.sent(), '\0') {
    calls_.resize(plan.window);
    for (auto& each : calls_) begin(each, measured_.first());
    if (plan.beside > 0) fetch();
  }

  int run() {
    const stream_beside items(channel_, plan_.beside_items);
    void* tag = nullptr;
    bool fine = false;
    while (!measured_.over() && queue_.Next(&tag, &fine)) {
      if (tag == &beside_) {
        if (!beside_->status.ok()) measured_.failed(beside_->status.error_message());
        fetch();
        continue;
      }
      auto& ended = *static_cast<std::unique_ptr<call>*>(tag);
      if (!ended->status.ok())
        measured_.failed(ended->status.error_message());
      else if (ended->reply.body().size() != plan_.answered())
        measured_.failed("an echo of another size");
      if (const auto next = measured_.next(ended->began)) begin(ended, *next);
    }
    return measured_.report();
  }

 private:
  struct call {
    bench::instant began;
    grpc::ClientContext context;
    bench::EchoMessage reply;
    grpc::Status status;
    std::unique_ptr<grpc::ClientAsyncResponseReader<bench::EchoMessage>> reader;
  };

  void begin(std::unique_ptr<call>& place, bench::instant when) {
    request_.set_id(++last_id_);
    request_.set_body(body_);
    request_.set_wanted(plan_.wanted());
    send(place, when);
  }

  /// One long answer after the other, beside what is measured.
  void fetch() {
    request_.clear_body();
    request_.set_wanted(static_cast<std::uint32_t>(plan_.beside));
    send(beside_, bench::now());
  }

  void send(std::unique_ptr<call>& place, bench::instant when) {
    place = std::make_unique<call>();
    place->began = when;
    place->reader = stub_->AsyncEcho(&place->context, request_, &queue_);
    place->reader->Finish(&place->reply, &place->status, &place);
  }

  const bench::plan plan_;
  bench::measurement measured_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<bench::EchoService::Stub> stub_;
  grpc::CompletionQueue queue_;
  std::vector<std::unique_ptr<call>> calls_;
  bench::EchoMessage request_;
  std::unique_ptr<call> beside_;
  const std::string body_;
  std::uint64_t last_id_ = 0;
};

/// One stream, which blocks: what gRPC is quickest with.
int read_stream(const bench::plan& plan) {
  const auto stub = bench::EchoService::NewStub(bench::channel_to(plan.address));
  bench::measurement measured(plan);
  grpc::ClientContext context;
  bench::EchoMessage item;
  item.set_wanted(static_cast<std::uint32_t>(plan.bytes));
  const auto bodies = stub->Flow(&context, item);
  for (std::optional began = measured.first(); began; began = measured.next(*began))
    if (!bodies->Read(&item) || item.body().size() != plan.bytes)
      measured.failed("no item, or one of another size");
  context.TryCancel();
  return measured.report();
}

}  // namespace

int main(int argc, char** argv) {
  const auto plan = bench::read_plan(argc, argv);
  if (plan.way == "stream") return read_stream(plan);
  return load(plan).run();
}
