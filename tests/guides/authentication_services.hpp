// The services of framework/docs/guides/authentication.md. The gateway's tests host them too.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "authentication.troupe.hpp"

namespace guides::authentication {

using namespace std::chrono_literals;

class account_service final : public AccountService {
 public:
  troupe::task<std::string> greet(troupe::context& ctx) override {
    const troupe::end_user* user = ctx.user();
    if (user == nullptr) throw troupe::application_error(troupe::code::unauthenticated, "sign in first");
    co_return "Hello, " + user->subject() + (user->has_claim("roles", "vip") ? "!" : ".");
  }
  troupe::task<> audit(troupe::context&) override { co_return; }
  troupe::task<InspectResults> inspect(troupe::context& ctx, std::string claim, std::string key) override {
    InspectResults results{
        .metadata = std::string(ctx.metadata(key)), .caller = ctx.caller(), .origin = ctx.origin_identity()};
    if (const auto* const user = ctx.user()) {
      results.subject = user->subject();
      results.claim = user->claim(claim);
    }
    co_return results;
  }
  troupe::task<> watch(troupe::context& ctx, std::uint64_t after, troupe::sink<Entry> entries) override {
    for (Entry entry{.number = after + 1, .subject = ctx.user()->subject()};; ++entry.number) {
      co_await entries.send(entry);
      co_await ctx.sleep(50ms);
    }
  }
  troupe::task<> upload(troupe::context& ctx, troupe::source<std::string> lines) override {
    (void)co_await lines.next();
    co_await ctx.sleep(1h);
  }
};

/// A service without authorization rules that passes its calls on to the service `next`.
class relay_service final : public AccountService {
 public:
  explicit relay_service(troupe::client<Account> next) : next_(std::move(next)) {}

  troupe::task<InspectResults> inspect(troupe::context& ctx, std::string claim, std::string key) override {
    co_return co_await next_.inspect(ctx, claim, key);
  }
  troupe::task<std::string> greet(troupe::context& ctx) override { co_return co_await next_.greet(ctx); }
  troupe::task<> audit(troupe::context& ctx) override { co_await next_.audit(ctx); }

 private:
  troupe::client<Account> next_;
};

/// Hosts a `relay_service` under `name`. An `allow` rule of the node must open it to everyone.
inline void host_relay(troupe::node& node, const std::string& name, const std::string& next) {
  node.host<relay_service>({.name = name}, node.client<Account>(next));
}

/// Replaces the annotations of `Account` for the relays, whose names start with "relay.".
inline const std::string open_relays_rule = "relay.*: anonymous";

}  // namespace guides::authentication
