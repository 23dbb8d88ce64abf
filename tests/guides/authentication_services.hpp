// The services of framework/docs/guides/authentication.md. The gateway's tests host them too.
#pragma once

#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "authentication.troupe.hpp"

namespace guides::authentication {

using namespace std::chrono_literals;

class account_service final : public AccountService {
 public:
  troupe::task<> greet(troupe::context& ctx, GreetParams::Reader, GreetResults::Builder results) override {
    const troupe::end_user* user = ctx.user();
    if (user == nullptr) co_return ctx.fail(troupe::code::unauthenticated, "sign in first");
    results.setText("Hello, " + user->subject() + (user->has_claim("roles", "vip") ? "!" : "."));
  }
  troupe::task<> audit(troupe::context&, AuditParams::Reader, AuditResults::Builder) override { co_return; }
  troupe::task<> inspect(troupe::context& ctx, InspectParams::Reader params,
                         InspectResults::Builder results) override {
    if (const auto* const user = ctx.user()) {
      results.setSubject(user->subject());
      results.setClaim(std::string(user->claim(params.getClaim().cStr())));
    }
    results.setMetadata(std::string(ctx.metadata(params.getKey().cStr())));
    results.setCaller(ctx.caller());
    results.setOrigin(ctx.origin_identity());
    co_return;
  }
  troupe::task<> watch(troupe::context& ctx, WatchParams::Reader params, WatchResults::Builder,
                       troupe::sink<Entry> entries) override {
    for (auto number = params.getAfter() + 1;; ++number) {
      co_await entries.send([&](Entry::Builder entry) {
        entry.setNumber(number);
        entry.setSubject(ctx.user()->subject());
      });
      co_await ctx.sleep(50ms);
    }
  }
  troupe::task<> upload(troupe::context& ctx, UploadParams::Reader, UploadResults::Builder,
                        troupe::source<capnp::Text> lines) override {
    (void)co_await lines.next();
    co_await ctx.sleep(1h);
  }
};

/// A service without authorization rules that passes its calls on to the service `next`.
class relay_service final : public AccountService {
 public:
  explicit relay_service(troupe::client<Account> next) : next_(std::move(next)) {}

  troupe::task<> inspect(troupe::context& ctx, InspectParams::Reader params,
                         InspectResults::Builder results) override {
    const auto reply = co_await next_.inspect(ctx, params.getClaim().cStr(), params.getKey().cStr());
    results.setSubject(reply.value().getSubject());
    results.setClaim(reply->getClaim());
    results.setMetadata(reply->getMetadata());
    results.setCaller(reply->getCaller());
    results.setOrigin(reply->getOrigin());
  }
  troupe::task<> greet(troupe::context& ctx, GreetParams::Reader, GreetResults::Builder results) override {
    const auto reply = co_await next_.greet(ctx);
    results.setText(reply.value().getText());
  }
  troupe::task<> audit(troupe::context& ctx, AuditParams::Reader, AuditResults::Builder) override {
    const auto reply = co_await next_.audit(ctx);
    if (!reply) ctx.fail(reply.error());
  }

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
