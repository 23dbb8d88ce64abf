// Tests that call the services of a real node with the standard Cap'n Proto RPC client.
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>

#include <capnp/ez-rpc.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <doctest/doctest.h>
#include <kj/async-io.h>

#include <troupe/gateway.capnp.h>

#include "components/gateway/http.hpp"
#include "core/api/lab.hpp"
#include "core/wire/aliasing.hpp"
#include "support/typeless_request.hpp"

using namespace troupe;

namespace {

struct rpc_client_fixture {
  static node_options rpc_node_options() {
    auto options = lab::options_of("counter");
    options.gateway.rpc_listen = "127.0.0.1:0";
    return options;
  }
  rpc_client_fixture() {
    lab::host_bench(server, handler_state);
    server.mark_ready();
  }
  capnp::Capability::Client service(const char* name) {
    auto lookup = gateway.serviceRequest();
    lookup.setName(name);
    return lookup.send().getService();
  }

  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node server{rpc_node_options()};
  capnp::EzRpcClient client{to_string(*server.rpc_address())};
  gateway::idl::Gateway::Client gateway = client.getMain<gateway::idl::Gateway>();
};

template <class Work>
kj::Exception::Type exception_type_of(Work work) {
  KJ_IF_MAYBE (failure, kj::runCatchingExceptions(work)) return failure->getType();
  FAIL("expected an exception, but none was thrown");
  return {};
}

}  // namespace

TEST_CASE_FIXTURE(rpc_client_fixture,
                  "a service can be called through a pipelined capability of its own interface") {
  auto bench = service("lab.Bench").castAs<lab::zero_copy::Bench>();
  auto echo = bench.echoRequest();
  echo.setText("hi");
  const auto response = echo.send().wait(client.getWaitScope());
  CHECK(response.getText() == "hi");
  CHECK(response.getNode() == "counter");
  const auto names = gateway.namesRequest().send().wait(client.getWaitScope());
  REQUIRE(names.getNames().size() == 1);
  CHECK(names.getNames()[0] == "lab.Bench");
}

TEST_CASE_FIXTURE(rpc_client_fixture, "gateway.max_body_bytes limits requests but not responses") {
  const auto too_large = static_cast<capnp::uint>(rpc_node_options().gateway.max_body_bytes + 1000);
  auto bench = service("lab.Bench").castAs<lab::zero_copy::Bench>();
  auto download = bench.bulkRequest();
  download.setBytes(too_large);
  CHECK(download.send().wait(client.getWaitScope()).getData().size() == too_large);
  auto upload = bench.bulkRequest();
  upload.initData(too_large);
  CHECK_THROWS(upload.send().wait(client.getWaitScope()));
}

TEST_CASE_FIXTURE(rpc_client_fixture,
                  "errors have the exception type that tells RPC clients whether to retry") {
  using type = kj::Exception::Type;
  auto& wait_scope = client.getWaitScope();
  CHECK(exception_type_of([&] { service("lab.Bnech").whenResolved().wait(wait_scope); }) == type::FAILED);
  CHECK(exception_type_of([&] { service("troupe.Admin").whenResolved().wait(wait_scope); }) == type::FAILED);
  auto bench = service("lab.Bench").castAs<lab::zero_copy::Bench>();
  CHECK(exception_type_of([&] { bench.missingRequest().send().wait(wait_scope); }) == type::UNIMPLEMENTED);
  auto fail = bench.failRequest();
  fail.setHow("application");
  CHECK(exception_type_of([&] { fail.send().wait(wait_scope); }) == type::FAILED);
}

TEST_CASE_FIXTURE(rpc_client_fixture, "parameters with aliased pointers are not copied") {
  // Wait for the service lookup to complete. If the call were pipelined on the lookup, the RPC client would
  // copy the parameters, and the copy would no longer have several pointers to the same object.
  auto lookup = gateway.serviceRequest();
  lookup.setName("lab.Bench");
  auto bench = lookup.send().wait(client.getWaitScope()).getService();
  auto request = troupe::test::typeless_request(bench, capnp::typeId<lab::zero_copy::Bench>(), 0,
                                                capnp::MessageSize{4096, 0});
  wire::test::fill_aliased(request.initAsAnyStruct(0, 2).getPointerSection()[1], 10);
  CHECK_THROWS(request.send().wait(client.getWaitScope()));
  CHECK(handler_state->executed == 0);
}

TEST_CASE_FIXTURE(rpc_client_fixture, "unsupported RPC protocol features close the connection") {
  const auto response_to = [&](const auto& build) {
    capnp::MallocMessageBuilder message;
    build(message.initRoot<capnp::rpc::Message>());
    const auto words = capnp::messageToFlatArray(message);
    raw_http::connection peer(*server.rpc_address());
    peer.send({words.asChars().begin(), words.asChars().size()});
    return peer.read_all();
  };
  CHECK(response_to([](auto root) {
          root.initCall().getSendResultsTo().setYourself();
        }).find("only be sent to the caller") != std::string::npos);
  CHECK(response_to([](auto root) {
          root.initCall().initTarget().initPromisedAnswer().initTransform(9);
        }).find("too long") != std::string::npos);
  CHECK(response_to([](auto root) {
          root.initCall().initParams().initCapTable(1);
        }).find("capabilities cannot be passed") != std::string::npos);
  CHECK(response_to([](auto root) { root.initResolve(); }).find("accepts only") != std::string::npos);
}

TEST_CASE_FIXTURE(rpc_client_fixture, "an RPC call in flight completes before the node stops") {
  auto bench = service("lab.Bench").castAs<lab::zero_copy::Bench>();
  auto block = bench.blockRequest();
  block.setMillis(300);
  auto in_flight = block.send();
  while (handler_state->running == 0)
    client.getIoProvider().getTimer().afterDelay(kj::MILLISECONDS).wait(client.getWaitScope());
  std::thread stop_thread([&] { server.stop(); });
  CHECK_NOTHROW(in_flight.wait(client.getWaitScope()));
  stop_thread.join();
}

TEST_CASE_FIXTURE(rpc_client_fixture, "a Python client can call a service with pycapnp") {
  if (std::system("python3 -c 'import capnp' 2> /dev/null") != 0) {
    MESSAGE("skipped: the Python package pycapnp is not installed");
    return;
  }
  const std::string source_dir = std::getenv("TROUPE_SOURCE_DIR");
  const auto command = "python3 " + source_dir + "/tests/components/capnp_rpc/pycapnp_client.py " +
                       to_string(*server.rpc_address()) + " " + source_dir + "/tests/support/schemas " +
                       source_dir + "/idl";
  FILE* const python = ::popen(command.c_str(), "r");
  REQUIRE(python != nullptr);
  char output[100] = {};
  (void)std::fread(output, 1, sizeof output - 1, python);
  CHECK(::pclose(python) == 0);
  CHECK(std::string(output) == "hello from Python\n");
}
