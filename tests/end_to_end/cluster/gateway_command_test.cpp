// Tests the gateways that `troupe up` and `troupe gateway` start.
#include <local_cluster/free_ports.hpp>
#include <string>

#include <doctest/doctest.h>

#include <troupe/endpoint.hpp>

#include "cli_fixture.hpp"
#include "support/raw_http.hpp"

TEST_CASE("up exposes all methods and prints a notice unless the cluster file sets gateway.expose") {
  for (const bool is_restricted : {false, true}) {
    CAPTURE(is_restricted);
    const cli_fixture cli;
    cli.directory().write("cluster.toml",
                          std::string(is_restricted ? "[gateway]\nexpose = []\n" : "") +
                              "[cluster]\nname = 'door'\n[[node]]\nname = 'greeter'\nrun = 'hello_greeter'");
    CHECK(contains(cli.run_ok("up .").out, "exposes all methods") != is_restricted);
    const auto url = cli.run_ok("ps -o json").as_json().at("http").get<std::string>();
    const auto gateway = troupe::parse_endpoint(url.substr(std::string("http://").size())).value();
    CHECK(raw_http::post(gateway, "/hello.Greeter/greet", "{}").status == (is_restricted ? 503 : 200));
    CHECK(contains(cli.run_ok("logs gateway-1").out, "add 'hello.Greeter.*' to gateway.expose") ==
          is_restricted);
    CHECK(raw_http::get(gateway, "/api/members").status == 200);
  }
}

TEST_CASE("up rejects anonymous requests if the cluster file configures JWTs") {
  const cli_fixture cli;
  cli.directory().write(
      "cluster.toml",
      "[gateway.jwt]\njwks = 'http://127.0.0.1:1/keys'\nissuer = 'idp'\naudiences = ['api']\n"
      "other_issuers = ['partner: issuer=other jwks=http://127.0.0.1:1/other audiences=a audiences=b']\n"
      "[cluster]\nname = 'door'\n[[node]]\nname = 'greeter'\nrun = 'hello_greeter'");
  const auto output = cli.run_ok("up .").out;
  const auto token_start = output.find(": ", output.find("Operator token")) + 2;
  const auto token = output.substr(token_start, output.find('\n', token_start) - token_start);
  const auto url = cli.run_ok("ps -o json").as_json().at("http").get<std::string>();
  const auto gateway = troupe::parse_endpoint(url.substr(std::string("http://").size())).value();
  CHECK(raw_http::post(gateway, "/hello.Greeter/greet", "{}").status == 401);
  // {"alg":"EdDSA"} and {"iss":"other","aud":"b","exp":9e9}. The issuer is known, but its keys are
  // unavailable.
  const std::string partner = "eyJhbGciOiJFZERTQSJ9.eyJpc3MiOiJvdGhlciIsImF1ZCI6ImIiLCJleHAiOjllOX0.AA";
  CHECK(raw_http::post(gateway, "/hello.Greeter/greet", "{}", {"Authorization: Bearer " + partner}).status ==
        503);
  CHECK(raw_http::post(gateway, "/hello.Greeter/greet", "{}", {"Authorization: Bearer " + token}).status ==
        200);
}

TEST_CASE("gateway joins the cluster at --address wherever that flag is written") {
  const cli_fixture cli, elsewhere;
  const auto up = cli.run_ok("up --no-gateway -o json " + cli.hello_path()).as_json();
  const auto flags = " --cluster hello --address " + up.at("nodes").at(0).at("address").get<std::string>() +
                     " --keyring " + (cli.directory().path() / ".troupe/hello/keys/greeter-1").string();
  for (const auto& command : {flags + " gateway --name before", "gateway --name after" + flags}) {
    const auto gateway = elsewhere.run(command + " --gateway.listen 127.0.0.1:0", "timeout -s INT 2");
    CHECK_MESSAGE(contains(gateway.out, "http://127.0.0.1:"), gateway.err);
  }
  const auto members = cli.run_ok("logs greeter-1").out;
  CHECK(contains(members, "before"));
  CHECK(contains(members, "after"));
}

TEST_CASE("up gives the port in the cluster file to its gateway, and to no other node") {
  const cli_fixture cli;
  const auto ports = troupe::local::find_free_ports(1).value();
  const auto http = "127.0.0.1:" + std::to_string(ports[0]);
  cli.directory().write(
      "cluster.toml",
      "[gateway]\nlisten = '" + http +
          "'\n[cluster]\nname = 'door'\n[[node]]\nname = 'greeter'\nrun = 'hello_greeter'\nreplicas = 2");
  cli.run_ok("up .");
  CHECK(cli.run_ok("ps -o json").as_json().at("http") == "http://" + http);
  CHECK(raw_http::post(troupe::parse_endpoint(http).value(), "/hello.Greeter/greet", "{}").status == 200);
  CHECK(contains(cli.run_ok("logs gateway-1").out, http));
}
