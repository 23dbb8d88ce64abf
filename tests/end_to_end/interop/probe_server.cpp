// A replica of the service in probe.capnp. It prints its address when it has started.
#include <chrono>
#include <cstdio>
#include <set>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "probe.troupe.hpp"

namespace {

using std::chrono::milliseconds;

/// Keeps `id` in `ids` for as long as it exists.
class scoped_entry {
 public:
  scoped_entry(std::multiset<std::string>& ids, const char* id) : ids_(ids), entry_(ids.emplace(id)) {}
  scoped_entry(scoped_entry&&) = delete;
  ~scoped_entry() { ids_.erase(entry_); }

 private:
  std::multiset<std::string>& ids_;
  std::multiset<std::string>::iterator entry_;
};

void describe_problem(interop::Problem::Builder problem) { problem.setReason("requested"); }

class probe final : public interop::ProbeService {
 public:
  explicit probe(std::string node) : node_(std::move(node)) {}

  troupe::task<> echo(troupe::context& ctx, EchoParams::Reader params,
                      EchoResults::Builder results) override {
    if (params.getDelayMillis() > 0) co_await ctx.sleep(milliseconds(params.getDelayMillis()));
    results.setText(params.getText());
    results.setData(params.getData());
    results.setNumber(params.getNumber());
    results.setAttempt(ctx.attempt());
  }

  troupe::task<> inspect(troupe::context& ctx, InspectParams::Reader params,
                         InspectResults::Builder results) override {
    results.setValue(std::string(ctx.metadata(params.getKey().cStr())));
    results.setCaller(ctx.caller());
    results.setRemainingMillis(std::chrono::duration_cast<milliseconds>(ctx.remaining()).count());
    co_return;
  }

  troupe::task<> fail(troupe::context& ctx, FailParams::Reader params,
                      FailResults::Builder results) override {
    co_return ctx.fail(results, static_cast<troupe::code>(params.getCode()), params.getMessage().cStr(),
                       describe_problem);
  }

  troupe::task<> count(troupe::context& ctx, CountParams::Reader params, CountResults::Builder results,
                       troupe::sink<interop::Tick> ticks) override {
    const scoped_entry entry(running_, params.getId().cStr());
    for (auto number = params.getAfter() + 1; number <= params.getLast(); ++number) {
      co_await ticks.send([&](interop::Tick::Builder tick) {
        tick.setNumber(number);
        tick.setNode(node_);
      });
      if (params.getPauseMillis() > 0) co_await ctx.sleep(milliseconds(params.getPauseMillis()));
    }
    if (params.getFailAtEnd()) ctx.fail(results, troupe::code::aborted, "no more ticks", describe_problem);
  }

  troupe::task<> join(troupe::context&, JoinParams::Reader params, JoinResults::Builder results,
                      troupe::source<capnp::Text> words) override {
    std::string text;
    while (const auto word = co_await words.next()) {
      if (!text.empty()) text += params.getSeparator().cStr();
      text += word->cStr();
    }
    results.setText(text);
  }

  troupe::task<> chat(troupe::context&, ChatParams::Reader params, ChatResults::Builder results,
                      troupe::source<capnp::Text> lines, troupe::sink<capnp::Text> replies) override {
    results.setGreeting("hello");
    while (const auto line = co_await lines.next()) {
      const auto reply = std::string(params.getPrefix().cStr()) + line->cStr();
      co_await replies.send(capnp::Text::Reader(reply.c_str()));
    }
  }

  troupe::task<> hold(troupe::context& ctx, HoldParams::Reader params, HoldResults::Builder) override {
    const scoped_entry entry(running_, params.getId().cStr());
    co_await ctx.sleep(std::chrono::hours(24));
  }

  troupe::task<> isRunning(troupe::context&, IsRunningParams::Reader params,
                           IsRunningResults::Builder results) override {
    results.setRunning(running_.contains(params.getId().cStr()));
    co_return;
  }

  troupe::task<> mirror(troupe::context&, MirrorParams::Reader params,
                        MirrorResults::Builder results) override {
    results.setOrder(params.getOrder());
    co_return;
  }

  troupe::task<> hidden(troupe::context&, HiddenParams::Reader, HiddenResults::Builder) override {
    co_return;
  }

 private:
  std::string node_;
  std::multiset<std::string> running_;
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    node.host<probe>({}, node.name());
    std::printf("%s\n", to_string(node.address()).c_str());
    std::fflush(stdout);
  });
}
