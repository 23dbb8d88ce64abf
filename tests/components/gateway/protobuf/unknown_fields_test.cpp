// Fields that an older version of an imported schema has kept among the unknown ones, as in a stored value.
#include <troupe/interceptor.hpp>
#include <troupe/reflection/json.hpp>
#include <troupe/testing/cluster.hpp>

#include "components/gateway/protobuf/imported_service.hpp"
#include "components/gateway/protobuf/mapped_service.hpp"
#include "components/gateway/protobuf/random_message.hpp"
#include "everything.troupe.hpp"
#include "logbook.troupe.hpp"
#include "wire/text.hpp"

namespace protobuf_test::upgrades {
namespace {

using troupe::opaque_value;
using troupe::wire::data_of;

/// Returns the struct in which a version that knows none of the fields keeps the protobuf `message`.
opaque_value kept_as_unknown(std::string_view message) {
  return troupe::detail::encode_opaque([&](capnp::AnyPointer::Builder target) {
    target.initAsAnyStruct(0, 1).getPointerSection()[0].setAs<capnp::Data>(data_of(message));
  });
}

std::string json_of(const opaque_value& value) {
  const auto type = capnp::Schema::from<lab::zero_copy::Everything>();
  return troupe::reflection::to_json_line(value.reader(), type).value();
}

TEST_CASE("a stored message yields the fields that an upgrade knows, as a value, as protobuf and as JSON") {
  const imported_services services("everything.proto");
  pb::DynamicMessageFactory factory;
  const auto* const type = services.protos.files[0]->service(0)->method(0)->input_type();
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    INFO("seed ", seed);
    const auto sent = new_message(factory, type), received = new_message(factory, type);
    message_filler(seed).fill(*sent);
    const auto stored = kept_as_unknown(sent->SerializeAsString());
    const auto upgraded = opaque_value::of(stored.as<lab::Everything>());
    REQUIRE(
        received->ParseFromString(services.method("Echo")
                                      .encode_results(upgraded.reader(), encoding::binary, max_message_bytes)
                                      .value()));
    CHECK(find_difference(*sent, *received) == "");
  }
  CHECK(json_of(kept_as_unknown("\x30\x07")).find(R"("only":7)") != std::string::npos);
}

TEST_CASE("what an older version has written replaces a stale value, also in a nested message") {
  capnp::MallocMessageBuilder message;
  auto scalars = message.initRoot<lab::zero_copy::Everything>().initChildren(1)[0].initScalars();
  scalars.setPlainInt32(1);
  scalars.setPlainString("stale");
  scalars.setPackedInt32({1, 2});
  scalars.getChoice().setChosenString("stale");
  scalars.setUnknownFields(data_of("\x72\x03new\xda\x02\x01\x03\xf8\x03\x04"));  // the fields 14, 43 and 63
  const opaque_value stored(message.getRoot<capnp::AnyPointer>());
  const lab::Scalars expected{.plain_int32 = 1,
                              .plain_string = "new",
                              .packed_int32 = {3},
                              .choice = lab::Scalars::Choice::chosen_int32{4}};
  CHECK(stored.as<lab::Everything>().children.at(0).scalars == expected);
  CHECK(json_of(stored).find(R"("plainString":"new")") != std::string::npos);
}

TEST_CASE("a stored message still loads if a field that an upgrade knows is malformed") {
  const auto loaded = kept_as_unknown("\x0a\x01\xff").as<lab::Everything>();
  CHECK_FALSE(loaded.next);
  CHECK(loaded.unknown_fields.content);
}

struct logbook final : lab::LogbookService {
  troupe::task<std::int64_t> secondsOf(troupe::context&, lab::LogTime time) override {
    co_return time.seconds;
  }
};

struct mirror final : lab::MirrorService {
  troupe::task<lab::Scalars> numbers(troupe::context&, lab::Scalars request) override { co_return request; }
};

struct inspector final : troupe::server_interceptor {
  troupe::task<> intercept(troupe::context&, troupe::intercepted_request& request) override {
    (void)request.params();
    co_await request.proceed();
  }
};

TEST_CASE("a handler gets a field that an older caller did not know, unless it could bypass a check") {
  const lab::LogTime time{.seconds = 5, .unknown_fields = kept_as_unknown("\x08\x07")};
  troupe::testing::cluster cluster;
  SUBCASE("the method is hand-written") { CHECK(cluster.host<logbook>().secondsOf(time).wait() == 7); }
  SUBCASE("an interceptor reads the parameters") {
    cluster.options.interceptors.server = {std::make_shared<inspector>()};
    CHECK(cluster.host<logbook>().secondsOf(time).result().wait().error().code ==
          troupe::code::invalid_argument);
  }
  SUBCASE("the method is imported") {
    const lab::Scalars request{.plain_int32 = 5, .unknown_fields = kept_as_unknown("\x18\x07")};
    CHECK(cluster.host<mirror>().numbers(request).result().wait().error().code ==
          troupe::code::invalid_argument);
  }
}

}  // namespace
}  // namespace protobuf_test::upgrades
