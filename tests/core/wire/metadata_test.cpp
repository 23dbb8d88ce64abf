// Tests of the codec for response metadata and for the deadline of a stream.
#include <string>

#include <doctest/doctest.h>

#include "frames.hpp"
#include "wire/call.hpp"

namespace troupe::wire::metadata_test {

using test::round_trip;

TEST_CASE("a reply's metadata is independent of its outcome") {
  const metadata_list headers = {{"a", "1"}, {"a", "2"}}, trailers = {{"b-bin", std::string("\0\n", 2)}};
  for (const bool fails : {false, true}) {
    reply_envelope envelope;
    envelope.results().setAs<capnp::Text>("results");
    if (fails) envelope.fail({.message = "no"});
    envelope.set_metadata(headers, trailers);
    CHECK(envelope.failed().has_value() == fails);
    const auto message = round_trip(envelope.message());
    const auto reply = read_reply(*message).value();
    CHECK(reply.failed.has_value() == fails);
    CHECK(reply.results.isNull() == fails);
    CHECK(reply.metadata.headers == headers);
    CHECK(reply.metadata.trailers == trailers);
  }
}

TEST_CASE("a hostile replica cannot send reserved, malformed or excessive metadata") {
  const metadata_list forged = {{"grpc-status", "0"},
                                {"content-length", "0"},
                                {"transfer-encoding", "chunked"},
                                {"x-accel-redirect", "/"},
                                {"trailer-a", "1"},
                                {":status", "200"},
                                {"A", "1"},
                                {"a\r\nb", "1"},
                                {"a", "1\r\nb: 2"},
                                {"", "1"},
                                {"kept", "1"}};
  reply_envelope envelope;
  envelope.set_metadata(forged, metadata_list(10'000, {"a", ""}));
  const auto metadata = read_reply(*round_trip(envelope.message())).value().metadata;
  CHECK(metadata.headers == metadata_list{{"kept", "1"}});
  CHECK(metadata.trailers.size() == rpc::max_response_metadata_bytes / rpc::entry_bytes("a", ""));
}

TEST_CASE("a stream's deadline is relative to the request's, and is bounded") {
  request_envelope envelope;
  envelope.begin({"shop.Cart"});
  envelope.stamp({.remaining = 1s}, {});
  CHECK_FALSE(read_client_deadline_offset(*round_trip(envelope.message())));
  envelope.set_client_timeout(5s);
  CHECK(read_client_deadline_offset(*round_trip(envelope.message())) == 4s);
  envelope.set_client_timeout(duration::max());
  CHECK(read_client_deadline_offset(*round_trip(envelope.message())) < 24h * 366);
}

}  // namespace troupe::wire::metadata_test
