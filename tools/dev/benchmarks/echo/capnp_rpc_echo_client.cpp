// Cap'n Proto RPC client of the echo benchmark. It runs on a single-threaded KJ event loop, and supports only
// a closed loop.
#include <deque>
#include <vector>

#include <capnp/ez-rpc.h>

#include "capnp_size_hint.hpp"
#include "echo.capnp.h"
#include "measurement.hpp"

namespace {

struct echo_load {
  explicit echo_load(const bench::client_options& config)
      : options(config), recorder(config), body(config.request_bytes()) {}

  // Sends one call and, when it completes, starts the next. The next call is added to `tasks` instead of
  // being chained to this promise, because an ever-growing chain would never release its memory.
  kj::Promise<void> call(bench::zero_copy::Echo::Client& echo, bench::ticket ticket) {
    auto request = echo.echoRequest(bench::size_hint(body.size()));
    request.setId(++last_id);
    request.setBody(kj::arrayPtr(body.data(), body.size()));
    request.setWanted(options.wanted_field());
    return request.send().then(
        [this, &echo, ticket](capnp::Response<bench::zero_copy::Echo::EchoResults> reply) {
          if (reply.getBody().size() != options.response_bytes())
            recorder.record_failure("the response has an unexpected size");
          if (const auto next_ticket = recorder.complete_call(ticket))
            tasks->add(call(echo, *next_ticket));
          else if (recorder.is_finished())
            finished.fulfiller->fulfill();
        });
  }

  const bench::client_options options;
  bench::measurement recorder;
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
  std::deque<capnp::EzRpcClient> connections;
  std::deque<bench::zero_copy::Echo::Client> stubs;
  for (unsigned i = 0; i < config.connections; ++i) {
    auto& connection = connections.emplace_back(config.addresses.front().c_str());
    stubs.emplace_back(connection.getMain<bench::zero_copy::Echo>())
        .whenResolved()
        .wait(connection.getWaitScope());
  }
  echo_load load(config);
  failure_handler on_failure(load);
  kj::TaskSet tasks(on_failure);
  load.tasks = &tasks;
  load.recorder.start(
      [&](unsigned index, bench::ticket ticket) { tasks.add(load.call(stubs[index], ticket)); });
  load.finished.promise.wait(connections.front().getWaitScope());
  return load.recorder.report();
}
