// Cap'n Proto RPC client of the echo benchmark. It runs on a single-threaded KJ event loop.
#include <cstdio>
#include <vector>

#include <capnp/ez-rpc.h>

#include "echo.capnp.h"
#include "measurement.hpp"

namespace {

struct echo_load {
  echo_load(const bench::client_options& config, bench::Echo::Client echo_client)
      : options(config), recorder(config), echo(std::move(echo_client)), body(config.request_bytes()) {}

  // Sends one call and, when it completes, starts the next. The next call is added to `tasks` instead of
  // being chained to this promise, because an ever-growing chain would never release its memory.
  kj::Promise<void> call(bench::instant start_time) {
    auto request = echo.echoRequest();
    request.setId(++last_id);
    request.setBody(kj::arrayPtr(body.data(), body.size()));
    request.setWanted(options.wanted_field());
    return request.send().then([this, start_time](capnp::Response<bench::Echo::EchoResults> reply) {
      if (reply.getBody().size() != options.response_bytes())
        recorder.record_failure("the response has an unexpected size");
      if (const auto next_start = recorder.complete_call(start_time))
        tasks->add(call(*next_start));
      else if (recorder.is_finished())
        finished.fulfiller->fulfill();
    });
  }

  const bench::client_options options;
  bench::measurement recorder;
  bench::Echo::Client echo;
  std::vector<kj::byte> body;
  std::uint64_t last_id = 0;
  kj::PromiseFulfillerPair<void> finished = kj::newPromiseAndFulfiller<void>();
  kj::TaskSet* tasks = nullptr;
};

class failure_handler final : public kj::TaskSet::ErrorHandler {
 public:
  explicit failure_handler(echo_load& load) : load_(load) {}
  void taskFailed(kj::Exception&& exception) override {
    load_.recorder.record_failure(exception.getDescription().cStr());
    load_.finished.fulfiller->reject(kj::mv(exception));
  }

 private:
  echo_load& load_;
};

}  // namespace

int main(int argc, char** argv) {
  const auto config = bench::parse_client_options(argc, argv);
  capnp::EzRpcClient client(config.address.c_str());
  echo_load load(config, client.getMain<bench::Echo>());
  failure_handler on_failure(load);
  kj::TaskSet tasks(on_failure);
  load.tasks = &tasks;
  for (unsigned i = 0; i < config.concurrency; ++i) tasks.add(load.call(load.recorder.start_first_call()));
  load.finished.promise.wait(client.getWaitScope());
  return load.recorder.report();
}
