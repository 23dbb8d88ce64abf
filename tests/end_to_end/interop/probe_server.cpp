// A replica of the service in probe.capnp. It prints its address when it has started.
#include <chrono>
#include <cstdint>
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
  scoped_entry(std::multiset<std::string>& ids, const std::string& id) : ids_(ids), entry_(ids.emplace(id)) {}
  scoped_entry(scoped_entry&&) = delete;
  ~scoped_entry() { ids_.erase(entry_); }

 private:
  std::multiset<std::string>& ids_;
  std::multiset<std::string>::iterator entry_;
};

interop::Problem make_problem() { return {.reason = "requested"}; }

class probe final : public interop::ProbeService {
 public:
  explicit probe(std::string node) : node_(std::move(node)) {}

  troupe::task<EchoResults> echo(troupe::context& ctx, std::string text, troupe::byte_vector data,
                                 std::int64_t number, std::uint32_t delay_millis) override {
    if (delay_millis > 0) co_await ctx.sleep(milliseconds(delay_millis));
    co_return {.text = std::move(text), .data = std::move(data), .number = number, .attempt = ctx.attempt()};
  }

  troupe::task<InspectResults> inspect(troupe::context& ctx, std::string key) override {
    for (const auto value : ctx.metadata_values(key)) {
      ctx.add_header("echoed", value);
      ctx.add_trailer("echoed-bin", value);
    }
    co_return {.value = std::string(ctx.metadata(key)),
               .caller = ctx.caller(),
               .remaining_millis = std::chrono::duration_cast<milliseconds>(ctx.remaining()).count()};
  }

  troupe::task<> fail(troupe::context& ctx, std::uint32_t code, std::string message) override {
    co_return ctx.fail(static_cast<troupe::code>(code), message, make_problem());
  }

  troupe::task<> count(troupe::context& ctx, std::string id, std::uint64_t last, std::uint64_t after,
                       std::uint32_t pause_millis, bool fail_at_end,
                       troupe::sink<interop::Tick> ticks) override {
    const scoped_entry entry(running_, id);
    for (auto number = after + 1; number <= last; ++number) {
      const interop::Tick tick{.number = number, .node = node_};
      co_await ticks.send(tick);
      if (pause_millis > 0) co_await ctx.sleep(milliseconds(pause_millis));
    }
    if (fail_at_end) ctx.fail(troupe::code::aborted, "no more ticks", make_problem());
  }

  troupe::task<std::string> join(troupe::context&, std::string separator,
                                 troupe::source<std::string> words) override {
    std::string text;
    while (const auto word = co_await words.next()) {
      if (!text.empty()) text += separator;
      text += *word;
    }
    co_return text;
  }

  troupe::task<> chat(troupe::context&, std::string prefix, troupe::source<std::string> lines,
                      troupe::sink<std::string, std::string> replies) override {
    co_await replies.open("hello");
    while (const auto line = co_await lines.next()) co_await replies.send(prefix + *line);
  }

  troupe::task<> hold(troupe::context& ctx, std::string id) override {
    const scoped_entry entry(running_, id);
    co_await ctx.sleep(std::chrono::hours(24));
  }

  troupe::task<bool> isRunning(troupe::context&, std::string id) override { co_return running_.contains(id); }

  troupe::task<> hidden(troupe::context&) override { co_return; }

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
