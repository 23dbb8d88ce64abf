// Troupe's side of the echo benchmark, calling: a node that serves nothing, joins, and keeps its window full,
// with `then` on the event loop, or with co_await in an actor there or on the pool.
#include <cstdio>
#include <future>
#include <utility>
#include <vector>

#include <troupe/troupe.hpp>

#include "echo.troupe.hpp"
#include "measurement.hpp"

namespace {

using echo_response = troupe::response<bench::Echo::EchoResults>;

/// Every call of a run: who makes one says when it began.
struct load {
  load(const bench::plan& how, troupe::client<bench::Echo> echoes)
      : plan(how), measured(how), echo(std::move(echoes)), body(how.sent()) {}

  auto call() {
    return echo
        .echo([this](auto params) {
          params.setId(++last_id);
          params.setBody(kj::arrayPtr(body.data(), body.size()));
          params.setWanted(plan.wanted());
        })
        .timeout(patience);
  }
  std::optional<bench::instant> ended(bench::instant began, const echo_response& reply) {
    if (!reply)
      measured.failed(reply.error().explain());
    else if (reply->getBody().size() != plan.answered())
      measured.failed("an echo of another size");
    return measured.next(began);
  }

  static constexpr std::chrono::seconds patience{60};  // as the others have it, who have no deadlines
  const bench::plan plan;
  bench::measurement measured;
  troupe::client<bench::Echo> echo;
  std::vector<kj::byte> body;
  std::uint64_t last_id = 0;
  std::promise<void> over;
};

void keep_calling(load& made, bench::instant began) {
  made.call().then([&made, began](const echo_response& reply) {
    if (const auto next = made.ended(began, reply))
      keep_calling(made, *next);
    else if (made.measured.over())
      made.over.set_value();
  });
}

/// One long answer after the other, beside what is measured.
void keep_fetching(load& made) {
  const auto wanted = static_cast<std::uint32_t>(made.plan.beside);
  made.echo.echo([=](auto params) { params.setWanted(wanted); }).then([&made](const auto& reply) {
    if (made.measured.over()) return;
    if (!reply) made.measured.failed(reply.error().explain());
    keep_fetching(made);
  });
}

/// A stream at full speed, beside what is measured.
void keep_reading(load& made) {
  const auto bytes = static_cast<std::uint32_t>(made.plan.beside_items);
  made.echo.flow(bytes).then([&made](auto bodies) {
    if (!bodies) return made.measured.failed(bodies.error().explain());
    std::move(bodies).for_each([](capnp::Data::Reader) {},
                               [&made](const troupe::call_error* why) {
                                 if (!made.measured.over())
                                   made.measured.failed(why ? why->message : "it ended");
                               });
  });
}

class driver final : public bench::DriverService {
 public:
  explicit driver(load* made) : load_(*made) {}

  troupe::task<> drive(troupe::context&, DriveParams::Reader, DriveResults::Builder) override {
    if (load_.plan.way == "stream") co_return co_await read_stream();
    if (load_.plan.way == "upload") co_return co_await write_stream();
    for (std::optional began = load_.measured.first(); began;) {
      const auto reply = co_await load_.call();
      began = load_.ended(*began, reply);
    }
    if (load_.measured.over()) load_.over.set_value();
  }

 private:
  troupe::task<> write_stream() {
    auto bodies = co_await load_.echo.drain();
    for (std::optional began = load_.measured.first(); began;) {
      if (!co_await bodies.send(kj::arrayPtr(load_.body.data(), load_.body.size())))
        load_.measured.failed("nobody reads");
      began = load_.measured.next(*began);
    }
    if (load_.measured.over()) load_.over.set_value();
  }
  troupe::task<> read_stream() {
    auto bodies = co_await load_.echo.flow(static_cast<std::uint32_t>(load_.plan.bytes));
    for (std::optional began = load_.measured.first(); began;) {
      const auto body = co_await bodies.next();
      if (!body || body->size() != load_.plan.bytes) load_.measured.failed("no item, or one of another size");
      began = load_.measured.next(*began);
    }
    if (load_.measured.over()) load_.over.set_value();
  }

  load& load_;
};

void run_chains(load& made, unsigned window) {
  // The first continuation brings the rest onto the event loop, where all of them then stay.
  made.call().then([&made, window](const echo_response&) {
    for (unsigned i = 0; i < window; ++i) keep_calling(made, made.measured.first());
    if (made.plan.beside > 0) keep_fetching(made);
    if (made.plan.beside_items > 0) keep_reading(made);
  });
  made.over.get_future().wait();
}

void run_actor(load& made, unsigned window, troupe::node& node, troupe::placement where) {
  node.host<driver>({.runs_on = where, .max_in_flight = 100'000}, &made);
  const auto client = node.client<bench::Driver>();
  for (unsigned i = 0; i < window; ++i)
    client.drive().to_node(node.self().node).then([&made](const auto& reply) {
      if (!reply) made.measured.failed(reply.error().explain());
    });
  made.over.get_future().wait();
}

}  // namespace

int main(int argc, char** argv) {
  const auto plan = bench::read_plan(argc, argv);
  try {
    troupe::node_options options{.log = {.level = "error"}};
    if (!plan.certificate.empty()) options.name = "caller", options.trust.certificate = plan.certificate;
    auto node = troupe::node::join(plan.address, options);
    load made(plan, node.client<bench::Echo>());
    if (plan.drive == "then" && plan.way != "stream" && plan.way != "upload")
      run_chains(made, plan.window);
    else
      run_actor(made, plan.window, node,
                plan.drive == "pool" ? troupe::placement::pool : troupe::placement::event_loop);
    node.stop();
    return made.measured.report();
  } catch (const std::exception& problem) {
    return std::fprintf(stderr, "troupe_echo_client: %s\n", problem.what()), 1;
  }
}
