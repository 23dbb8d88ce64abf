// Services of a real node, called by the standard client of Cap'n Proto's own RPC.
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

#include "api/lab.hpp"
#include "gateway/http.hpp"
#include "typeless_request.hpp"
#include "wire/aliasing.hpp"

using namespace troupe;

namespace {

struct rpc_caller {
  static node_options with_rpc() {
    auto options = lab::options_of("counter");
    options.gateway.rpc_listen = "127.0.0.1:0";
    return options;
  }
  rpc_caller() {
    lab::host_bench(served, told);
    served.mark_ready();
  }
  capnp::Capability::Client service(const char* name) {
    auto asked = gateway.serviceRequest();
    asked.setName(name);
    return asked.send().getService();
  }

  std::shared_ptr<lab::notes> told = std::make_shared<lab::notes>();
  node served{with_rpc()};
  capnp::EzRpcClient client{to_string(*served.rpc_address())};
  gateway::idl::Gateway::Client gateway = client.getMain<gateway::idl::Gateway>();
};

template <class Work>
kj::Exception::Type problem_of(Work work) {
  KJ_IF_MAYBE (problem, kj::runCatchingExceptions(work)) return problem->getType();
  FAIL("nothing is wrong");
  return {};
}

}  // namespace

TEST_CASE_FIXTURE(rpc_caller, "a service is called as its own interface, before its capability has come") {
  auto bench = service("lab.Bench").castAs<lab::Bench>();
  auto echo = bench.echoRequest();
  echo.setText("hi");
  const auto said = echo.send().wait(client.getWaitScope());
  CHECK(said.getText() == "hi");
  CHECK(said.getNode() == "counter");
  const auto names = gateway.namesRequest().send().wait(client.getWaitScope());
  REQUIRE(names.getNames().size() == 1);
  CHECK(names.getNames()[0] == "lab.Bench");
}

TEST_CASE_FIXTURE(rpc_caller, "gateway.max_body_bytes limits requests, but not responses") {
  const auto too_large = static_cast<capnp::uint>(with_rpc().gateway.max_body_bytes + 1000);
  auto bench = service("lab.Bench").castAs<lab::Bench>();
  auto download = bench.bulkRequest();
  download.setBytes(too_large);
  CHECK(download.send().wait(client.getWaitScope()).getData().size() == too_large);
  auto upload = bench.bulkRequest();
  upload.initData(too_large);
  CHECK_THROWS(upload.send().wait(client.getWaitScope()));
}

TEST_CASE_FIXTURE(rpc_caller, "errors have the type by which clients know whether to try again") {
  using type = kj::Exception::Type;
  auto& wait = client.getWaitScope();
  CHECK(problem_of([&] { service("lab.Bnech").whenResolved().wait(wait); }) == type::FAILED);
  CHECK(problem_of([&] { service("troupe.Admin").whenResolved().wait(wait); }) == type::FAILED);
  auto bench = service("lab.Bench").castAs<lab::Bench>();
  CHECK(problem_of([&] { bench.missingRequest().send().wait(wait); }) == type::UNIMPLEMENTED);
  auto fail = bench.failRequest();
  fail.setHow("application");
  CHECK(problem_of([&] { fail.send().wait(wait); }) == type::FAILED);
}

TEST_CASE_FIXTURE(rpc_caller, "parameters with aliased pointers are not copied") {
  // For a pipelined capability, the client would copy the parameters and so remove the aliasing.
  auto lookup = gateway.serviceRequest();
  lookup.setName("lab.Bench");
  auto bench = lookup.send().wait(client.getWaitScope()).getService();
  auto request =
      troupe::test::typeless_request(bench, capnp::typeId<lab::Bench>(), 0, capnp::MessageSize{4096, 0});
  wire::test::fill_aliased(request.initAsAnyStruct(0, 2).getPointerSection()[1], 10);
  CHECK_THROWS(request.send().wait(client.getWaitScope()));
  CHECK(told->executed == 0);
}

TEST_CASE_FIXTURE(rpc_caller, "protocol features that clients do not need close the connection") {
  const auto response_to = [&](const auto& build) {
    capnp::MallocMessageBuilder message;
    build(message.initRoot<capnp::rpc::Message>());
    const auto words = capnp::messageToFlatArray(message);
    http::connection peer(*served.rpc_address());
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
        }).find("no capabilities") != std::string::npos);
  CHECK(response_to([](auto root) { root.initResolve(); }).find("accepts only") != std::string::npos);
}

TEST_CASE_FIXTURE(rpc_caller, "a call that is under way when the node stops is answered") {
  auto bench = service("lab.Bench").castAs<lab::Bench>();
  auto block = bench.blockRequest();
  block.setMillis(300);
  auto under_way = block.send();
  while (told->inside == 0)
    client.getIoProvider().getTimer().afterDelay(kj::MILLISECONDS).wait(client.getWaitScope());
  std::thread stopping([&] { served.stop(); });
  CHECK_NOTHROW(under_way.wait(client.getWaitScope()));
  stopping.join();
}

TEST_CASE_FIXTURE(rpc_caller, "a client in another language calls by its own library") {
  if (std::system("python3 -c 'import capnp' 2> /dev/null") != 0) {
    MESSAGE("skipped: this python3 has no pycapnp");
    return;
  }
  const std::string sources = std::getenv("TROUPE_SOURCE_DIR");
  const auto line = "python3 " + sources + "/tests/gateway/call_by_python.py " +
                    to_string(*served.rpc_address()) + " " + sources + "/tests/api " + sources + "/idl";
  FILE* const python = ::popen(line.c_str(), "r");
  REQUIRE(python != nullptr);
  char said[100] = {};
  (void)std::fread(said, 1, sizeof said - 1, python);
  CHECK(::pclose(python) == 0);
  CHECK(std::string(said) == "hello from Python\n");
}
