// Tests for typed errors (`Troupe.Error`) in the gateway's JSON errors.
#include <nlohmann/json.hpp>
#include <string>

#include <doctest/doctest.h>

#include <troupe/call.capnp.h>
#include <troupe/reflection/json.hpp>

#include "core/api/booking.hpp"
#include "core/api/lab.hpp"
#include "reflection/error_json.hpp"
#include "support/raw_http.hpp"

using namespace troupe;

namespace {

struct booking_gateway {
  booking_gateway() { server.host<booking::desk_service>({}, server.client<booking::Desk>()); }

  raw_http::response post(const std::string& method, const std::string& params) const {
    return raw_http::post(*server.gateway_address(), "/booking.Desk/" + method, params);
  }
  static node_options options() {
    auto config = lab::options_of("desk");
    config.gateway.listen = "127.0.0.1:0";
    return config;
  }

  const std::string typed_detail =
      R"({"type":"Error","value":"","debug":{"waitSeconds":30,"reason":"rush hour"}}]})";
  node server{options()};
};

}  // namespace

TEST_CASE_FIXTURE(booking_gateway, "a typed error is the last detail of a JSON error") {
  for (const auto& response : {post("book", "{}"), post("follow", R"({"items":0})")}) {
    CHECK(response.status == 404);
    CHECK(response.body.starts_with(R"({"code":"not_found","message":"no driver","details":[)"));
    CHECK(response.body.find(typed_detail) != std::string::npos);
  }
  CHECK(post("relayUntyped", "{}").body.find("rush hour") == std::string::npos);
  CHECK(nlohmann::json::parse(post("book", R"({"scenario":"success"})").body).dump() ==
        R"({"driver":"ann"})");
}

TEST_CASE_FIXTURE(booking_gateway, "a typed error ends a stream and does not give the stream a head") {
  const auto response = post("follow", R"({"items":1})");
  CHECK(response.status == 200);
  CHECK(response.body.substr(response.body.find("\r\n")).starts_with("\r\n\"here\"\n"));
  CHECK(response.body.find(typed_detail) != std::string::npos);
}

TEST_CASE("a JSON error omits details that are undeclared or do not match their schema") {
  const auto has_typed_detail = [](const error_details& details) {
    call_error failure;
    failure.details = details;
    const auto typed_error =
        reflection::details_to_json(details, capnp::Schema::from<booking::zero_copy::Desk::BookResults>());
    const auto body = reflection::call_error_json(failure, typed_error);
    return body.find("waitSeconds") != std::string::npos;
  };
  CHECK(has_typed_detail(booking::Error{}));
  CHECK_FALSE(has_typed_detail(booking::OtherError{}));
  // This struct has a struct where `booking::Error` has its text.
  const auto forged =
      error_details::make<wire::idl::ReplyExtension>([](auto extension) { extension.initFailure(); });
  CHECK_FALSE(has_typed_detail(
      error_details::decode(capnp::typeId<booking::zero_copy::Error>(), forged.bytes()).value()));
}
