// Cap'n Proto RPC server of the echo benchmark. It runs on a single-threaded KJ event loop.
#include <cstdio>

#include <capnp/ez-rpc.h>
#include <kj/async-io.h>

#include "capnp_size_hint.hpp"
#include "echo.capnp.h"

namespace {

class echo_service final : public bench::zero_copy::Echo::Server {
 protected:
  kj::Promise<void> echo(EchoContext call) override {
    const auto params = call.getParams();
    auto results = call.getResults(bench::size_hint(params.getBody().size() + params.getWanted()));
    results.setId(params.getId());
    if (params.getWanted() > 0)
      results.initBody(params.getWanted());
    else
      results.setBody(params.getBody());
    return kj::READY_NOW;
  }
};

}  // namespace

int main() {
  capnp::EzRpcServer server(kj::heap<echo_service>(), "127.0.0.1");
  auto& scope = server.getWaitScope();
  std::printf("127.0.0.1:%u\n", server.getPort().wait(scope));
  std::fflush(stdout);
  kj::NEVER_DONE.wait(scope);
}
