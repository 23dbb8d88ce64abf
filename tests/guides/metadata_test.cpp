// Checks the code and the claims in framework/docs/guides/metadata.md.
#include <memory>
#include <sstream>
#include <string>

#include <doctest/doctest.h>

#include <troupe/interceptor.hpp>
#include <troupe/testing/virtual_actors.hpp>

#include "metadata_services.hpp"

namespace guides::metadata {

using troupe::metadata_list;
using troupe::testing::simulation;

class loans_actor final : public LoansService {
 public:
  troupe::task<> borrow(troupe::context& ctx) override { co_return ctx.add_trailer("due", "friday"); }
};

/// Reads a stream to its end, and returns the message of its error, if any.
template <class Stream>
std::string read_to_end(Stream& stream) {
  try {
    while (stream.next().wait()) continue;
  } catch (const troupe::call_failed& failed) {
    return failed.error().message;
  }
  return "";
}

TEST_CASE("metadata: a caller gets headers and trailers with results and with errors") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto library = sim.host<library_service>(2);
    std::ostringstream log;
    const auto reply = library.find("Emma").result().wait();
    for (const auto& [key, value] : reply.headers()) log << key << ": " << value << '\n';
    for (const auto& [key, value] : reply.trailers()) log << key << ": " << value << '\n';
    sim.check(log.str() == "catalog-version: 7\nshelves-searched: 12\n", "both lists arrive");

    const auto failed = library.find("Ulysses").result().wait();
    sim.check(!failed && failed.headers() == reply.headers() && failed.trailers() == reply.trailers(),
              "an error has them too");
    const auto referred = library.refer("Ulysses").result().wait();
    sim.check(!referred && referred.headers().empty() && referred.trailers().empty(),
              "a downstream error brings none of its metadata along");
  }));
}

TEST_CASE("metadata: a request may repeat a key, and a later entry overrides all of its values") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto library = troupe::with_metadata(sim.host<library_service>(1), "tag", "old");
    const troupe::metadata_list tags = {{"tag", "new"}, {"tag", "signed"}};
    const auto reply = library.inspect("tag").metadata(tags).wait();
    sim.check(reply.values.size() == 2 && troupe::as_text(reply.values[1]) == "signed", "in order");
    sim.check(!reply.has_deadline, "only a gateway's client sets a stream deadline");
    const auto replaced = library.inspect("tag").metadata(tags).metadata("tag", "only").wait();
    sim.check(replaced.values.size() == 1, "one value replaces both");
  }));
}

TEST_CASE("metadata: an invalid entry fails the request") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto library = sim.host<library_service>(1);
    const auto status_of = [&](const char* key, const std::string& value) {
      return library.label(key, value).result().wait().error().code;
    };
    sim.check(status_of("id-bin", "\r\n") == troupe::code::aborted, "a binary value is accepted");
    sim.check(status_of("id", "\r\n") == troupe::code::internal, "a line break is not");
    sim.check(status_of("grpc-status", "0") == troupe::code::internal, "nor is a reserved key");
    sim.check(status_of("id", std::string(20'000, 'x')) == troupe::code::internal, "nor a large value");
  }));
}

TEST_CASE("metadata: a stream's headers precede its items, and its trailers come with its error") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto library = sim.host<library_service>(1);
    const metadata_list expected = {{"started-after", "0"}};
    auto books = library.browse(0, 5).wait();
    sim.check(books.headers() == expected && books.trailers().empty(), "only the headers have arrived");
    sim.check(read_to_end(books) == "a book is missing" && books.trailers() == expected, "now both have");
    auto none = library.browse(0, 0).wait();
    sim.check(!none.wait_for_headers().wait() && none.headers() == expected && none.trailers() == expected,
              "a stream that never opens has both");
  }));
}

TEST_CASE("metadata: a resumed stream has the headers of its first replica and the trailers of its last") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto library = sim.host<library_service>(2);
    auto books = library.browse(0, 2).wait();
    sim.check(books.next().wait().has_value(), "the first book arrives");
    sim.kill(sim[0].self().node == books.replica() ? 0 : 1);
    sim.check(read_to_end(books).empty(), "the stream is resumed");
    sim.check(books.headers() == metadata_list{{"started-after", "0"}}, "the headers stay");
    sim.check(books.trailers() == metadata_list{{"started-after", "1"}}, "the trailers are new");
  }));
}

TEST_CASE("metadata: a handler can read a request before it sends its headers") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto library = sim.host<library_service>(1);
    auto titles = library.search().wait();
    sim.check(titles.send("tea").wait() && titles.headers().empty(), "the stream is open without headers");
    sim.check(titles.wait_for_headers().wait(), "they follow");
    sim.check(titles.headers() == metadata_list{{"first-word", "tea"}}, "they depend on the request");
    titles.close_send();
    sim.check(read_to_end(titles).empty() && titles.trailers().size() == 1, "the trailer arrives");

    auto donation = library.donate().wait();
    sim.check(donation.send("Emma").wait() && donation.wait_for_headers().wait(), "an upload has them too");
    const auto reply = donation.finish().result().wait();
    sim.check(*reply == 1 && reply.headers() == metadata_list{{"first-title", "Emma"}} &&
                  reply.trailers() == metadata_list{{"thanks", "yes"}},
              "its response has both lists");
  }));
}

TEST_CASE("metadata: an opened stream outlasts its timeout, and can end while the caller is still sending") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto titles = sim.host<library_service>(1).relay().wait();
    sim.wait(1500ms);
    sim.check(titles.send("tea").wait() && titles.next().wait() == "tea", "an item is relayed");
    sim.check(read_to_end(titles).empty() && titles.trailers().size() == 1, "the handler ends the stream");
    sim.check(!titles.send("late").wait(), "the caller notices");
  }));
}

TEST_CASE("metadata: a virtual actor stores it with the results of a call") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto loans = troupe::with_metadata(sim.host<loans_actor>(1), "idempotency-key", "1");
    sim.check(loans.borrow("ann").result().wait().trailers().size() == 1, "the handler's trailer arrives");
    const auto repeated = loans.borrow("ann").result().wait();
    sim.check(repeated && repeated.trailers().size() == 1, "a repetition gets the trailer too");
  }));
}

class add_node_name final : public troupe::server_interceptor {
  troupe::task<> intercept(troupe::context& ctx, troupe::intercepted_request& request) override {
    ctx.add_header("served-by", ctx.node_name());
    const auto status = co_await request.proceed();
    ctx.add_trailer("outcome", troupe::to_string(status));
  }
};

struct remember_metadata final : troupe::client_interceptor {
  troupe::task<> intercept(troupe::context&, troupe::intercepted_call& call) override {
    co_await call.proceed();
    headers = call.headers();
    trailers = call.trailers();
  }

  metadata_list headers, trailers;
};

TEST_CASE("metadata: interceptors can add it and read it") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto seen = std::make_shared<remember_metadata>();
    sim.options.interceptors.server.push_back(std::make_shared<add_node_name>());
    sim.options.interceptors.client.push_back(seen);
    const auto reply = sim.host<library_service>(1).find("Ulysses").result().wait();
    sim.check(reply.headers().at(0).first == "served-by", "the interceptor's header comes first");
    sim.check(reply.trailers().at(1).second == "NOT_FOUND", "its trailer comes last");
    sim.check(seen->headers == reply.headers() && seen->trailers == reply.trailers(),
              "the caller's sees both");
  }));
}

}  // namespace guides::metadata
