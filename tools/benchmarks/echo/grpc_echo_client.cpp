// gRPC client of the echo benchmark. It uses the asynchronous API with one completion queue and one thread.
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <grpcpp/grpcpp.h>

#include "echo.grpc.pb.h"
#include "grpc_credentials.hpp"
#include "measurement.hpp"

namespace {

/// Generates background traffic by reading a server stream of items of size `bytes` as fast as possible. The
/// stream is not measured. Does nothing if `bytes` is 0.
class background_stream {
 public:
  background_stream(const std::shared_ptr<grpc::Channel>& channel, std::size_t bytes)
      : stub_(bench::EchoService::NewStub(channel)) {
    if (bytes == 0) return;
    reader_ = std::thread([this, bytes] {
      bench::EchoMessage item;
      item.set_wanted(static_cast<std::uint32_t>(bytes));
      const auto stream = stub_->Flow(&context_, item);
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
  std::unique_ptr<bench::EchoService::Stub> stub_;
  grpc::ClientContext context_;
  std::thread reader_;
};

class echo_load {
 public:
  explicit echo_load(const bench::client_options& options)
      : options_(options),
        recorder_(options),
        channel_(bench::create_channel(options.address)),
        stub_(bench::EchoService::NewStub(channel_)),
        body_(options.request_bytes(), '\0') {
    calls_.resize(options.concurrency);
    for (auto& slot : calls_) start_call(slot, recorder_.start_first_call());
    if (options.background_bytes > 0) start_background_call();
  }

  int run() {
    const background_stream background(channel_, options_.background_stream_bytes);
    void* tag = nullptr;
    bool ok = false;
    while (!recorder_.is_finished() && queue_.Next(&tag, &ok)) {
      if (tag == &background_call_) {
        if (!background_call_->status.ok())
          recorder_.record_failure(background_call_->status.error_message());
        start_background_call();
        continue;
      }
      auto& completed = *static_cast<std::unique_ptr<call>*>(tag);
      if (!completed->status.ok())
        recorder_.record_failure(completed->status.error_message());
      else if (completed->reply.body().size() != options_.response_bytes())
        recorder_.record_failure("the response has an unexpected size");
      if (const auto next_start = recorder_.complete_call(completed->start_time))
        start_call(completed, *next_start);
    }
    return recorder_.report();
  }

 private:
  struct call {
    bench::instant start_time;
    grpc::ClientContext context;
    bench::EchoMessage reply;
    grpc::Status status;
    std::unique_ptr<grpc::ClientAsyncResponseReader<bench::EchoMessage>> reader;
  };

  void start_call(std::unique_ptr<call>& slot, bench::instant start_time) {
    request_.set_id(++last_id_);
    request_.set_body(body_);
    request_.set_wanted(options_.wanted_field());
    send(slot, start_time);
  }

  /// Requests one large response as background traffic, which is not measured. `run` repeats the request
  /// whenever the response arrives.
  void start_background_call() {
    request_.clear_body();
    request_.set_wanted(static_cast<std::uint32_t>(options_.background_bytes));
    send(background_call_, bench::now());
  }

  void send(std::unique_ptr<call>& slot, bench::instant start_time) {
    slot = std::make_unique<call>();
    slot->start_time = start_time;
    slot->reader = stub_->AsyncEcho(&slot->context, request_, &queue_);
    slot->reader->Finish(&slot->reply, &slot->status, &slot);
  }

  const bench::client_options options_;
  bench::measurement recorder_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<bench::EchoService::Stub> stub_;
  grpc::CompletionQueue queue_;
  std::vector<std::unique_ptr<call>> calls_;
  bench::EchoMessage request_;
  std::unique_ptr<call> background_call_;
  const std::string body_;
  std::uint64_t last_id_ = 0;
};

/// Measures how fast the items of one server stream arrive, and returns the exit code. Uses the blocking API,
/// which is gRPC's fastest for streams.
int read_stream(const bench::client_options& options) {
  const auto stub = bench::EchoService::NewStub(bench::create_channel(options.address));
  bench::measurement recorder(options);
  grpc::ClientContext context;
  bench::EchoMessage item;
  item.set_wanted(static_cast<std::uint32_t>(options.bytes));
  const auto stream = stub->Flow(&context, item);
  for (std::optional start_time = recorder.start_first_call(); start_time;
       start_time = recorder.complete_call(*start_time))
    if (!stream->Read(&item) || item.body().size() != options.bytes)
      recorder.record_failure("the stream ended, or an item has an unexpected size");
  context.TryCancel();
  return recorder.report();
}

}  // namespace

int main(int argc, char** argv) {
  const auto options = bench::parse_client_options(argc, argv);
  if (options.mode == "stream") return read_stream(options);
  return echo_load(options).run();
}
