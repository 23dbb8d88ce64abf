// A simulated shop whose nodes can run different releases.
//
// One program cannot link several versions of a schema. A release therefore announces an edited copy of the
// schema, and its handlers read the bytes as that copy declares.
#pragma once

#include <bit>
#include <fstream>
#include <map>
#include <sstream>

#include <doctest/doctest.h>

#include <troupe/reflection/json.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "api/callback_awaiter.hpp"
#include "components/reflection/random_schema.hpp"
#include "gateway/exposed_service.hpp"
#include "node/node_access.hpp"
#include "purse.troupe.hpp"
#include "support/contains.hpp"
#include "support/scratch_directory.hpp"
#include "till.troupe.hpp"

namespace shop {

using namespace troupe;
using testing::simulation;

enum class schema_edit : std::uint8_t { none, retyped, renamed, extended, hidden };
enum class behavior : std::uint8_t { correct, fails, hangs };

struct release {
  schema_edit edit = schema_edit::none;
  shop::behavior behavior = behavior::correct;
  std::vector<std::string> rules{};
  std::string policy_file{}, label{};
  bool is_warming_up = false;
};

/// The descriptor of `Generated`, with an edited schema.
template <class Generated>
class edited_interface final : loaded_interface {
 public:
  edited_interface(const std::string& file, schema_edit edit) {
    std::ostringstream content;
    content << std::ifstream(SCHEMA_DIR "/" + file).rdbuf();
    auto text = content.str();
    const auto replace = [&](const std::string& before, const std::string& after) {
      for (auto at = text.find(before); at != std::string::npos; at = text.find(before, at + after.size()))
        text.replace(at, before.size(), after);
    };
    if (edit == schema_edit::retyped)
      replace("cents :Int64", "cents :Float64"), replace("cents @1 :Int64", "cents @1 :Float64");
    if (edit == schema_edit::renamed) replace("cents :", "amount :"), replace("(total :", "(sum :");
    if (edit == schema_edit::hidden) replace("expose(true)", "expose(false)");
    if (edit != schema_edit::none) replace(":Int64)", ":Int64, note :Text = \"\")");
    view_ = random_schema::compile_service(text, std::string(descriptor.service));
    descriptor.loaded = this;
  }

  interface_descriptor descriptor = Generated::descriptor();

 private:
  capnp::InterfaceSchema schema() const override { return view_.schema(); }
  cost_function cost_function_of(const method_descriptor&) const override { return {}; }

  reflection::interface_view view_;
};

inline std::int64_t read_cents(schema_edit edit, std::int64_t bits) {
  return edit == schema_edit::retyped ? static_cast<std::int64_t>(std::bit_cast<double>(bits)) : bits;
}

inline task<> behave(context& ctx, behavior kind) {
  co_await ctx.sleep(kind == behavior::hangs ? 1h : 5ms);
  if (kind == behavior::fails) throw application_error(code::internal, "a bug");
}

template <schema_edit Edit>
struct till_service final : till::ServiceService {
  explicit till_service(release version) : settings(std::move(version)) {}
  static const interface_descriptor& descriptor() {
    static const edited_interface<till::ServiceService> edited("till.capnp", Edit);
    return edited.descriptor;
  }
  task<> on_start(context& ctx) override {
    if (settings.is_warming_up) ctx.set_ready(false, "warming up");
    co_return;
  }
  task<std::int64_t> charge(context& ctx, std::int64_t cents) override {
    co_await behave(ctx, settings.behavior);
    co_return read_cents(Edit, cents);
  }
  task<> prices(context& ctx, std::uint64_t after, sink<till::Price> out) override {
    const auto cents = Edit == schema_edit::retyped ? std::bit_cast<std::int64_t>(100.0) : 100;
    for (;;) {
      co_await out.send({.position = ++after, .cents = cents});
      co_await ctx.sleep(100ms);
    }
  }
  release settings;
};

template <schema_edit Edit>
struct purse_actor final : purse::ServiceService {
  explicit purse_actor(behavior kind) : mistake(kind) {}
  static const interface_descriptor& descriptor() {
    static const edited_interface<purse::ServiceService> edited("purse.capnp", Edit);
    return edited.descriptor;
  }
  task<> give(context& ctx, std::string to) override {
    co_return send_message(ctx.actor<purse::Service>(to).add(100));
  }
  task<> add(context& ctx, std::int64_t cents) override {
    co_await behave(ctx, mistake);
    state_.edit()->balance += read_cents(Edit, cents);
  }
  task<std::int64_t> get(context&) override { co_return state_->balance; }
  behavior mistake;
};

/// Calls `visit` with `edit` as a constant.
inline void visit_edit(schema_edit edit, const auto& visit) {
  using enum schema_edit;
  [&]<schema_edit... Edits>() {
    ((edit == Edits ? visit(std::integral_constant<schema_edit, Edits>()) : void()), ...);
  }
  .template operator()<none, retyped, renamed, extended, hidden>();
}

enum class outcome : std::uint8_t { right, failed, wrong };

/// The part of a gateway that resolves, converts and forwards calls. Its sockets cannot be simulated.
class gateway_core {
 public:
  explicit gateway_core(const node& host)
      : client(reflection::dynamic_client(host).on_behalf_of("anonymous")),
        resolver(reflection::schema_resolver::create(
            node_access(host).managed(), "shop.Till",
            {.is_exposed = [](const auto& method) { return gateway::is_exposed(method, {}); }})) {}

  /// Charges 100 cents, with the names and numbers of the first release.
  task<outcome> charge(bool is_grpc) {
    const auto schema = co_await await_callback<reflection::schema_resolver::outcome>(
        [this](auto on_resolved) { resolver->resolve(on_resolved); });
    if (!schema) co_return outcome::failed;
    if (!exposed_ || &exposed_->full_schema() != schema->get())
      exposed_ = std::make_shared<const gateway::exposed_service>(*schema, std::vector<std::string>());
    const auto service = exposed_;
    const auto* const method = service->find("charge");
    if (method == nullptr) co_return outcome::failed;
    const auto& mapping = *(*service->protobuf_mapping())->find("Charge");
    const std::string hundred = "\x08\x64";
    capnp::MallocMessageBuilder message;
    const auto params = message.initRoot<capnp::DynamicStruct>(method->params);
    const auto decoded = is_grpc ? mapping.decode_params(hundred, protobuf::encoding::binary, params)
                                 : reflection::fill_params(*method, R"({"cents": 100})", params);
    if (!decoded) co_return outcome::failed;
    const auto reply = co_await client.start(*method, params.asReader()).result();
    if (!reply) co_return last_error = reply.error().message, outcome::failed;
    const bool is_right =
        is_grpc ? mapping.encode_results(*reply, protobuf::encoding::binary, 1000).value() == hundred
                : reflection::to_json_line(*reply, method->results).value().starts_with(R"({"total":"100")");
    co_return is_right ? outcome::right : outcome::wrong;
  }

  const reflection::dynamic_client client;
  const std::shared_ptr<reflection::schema_resolver> resolver;
  std::string last_error;

 private:
  gateway::service_ptr exposed_;
};

struct tally {
  int right = 0, failed = 0, wrong = 0;

  void add(outcome result) {
    ++(result == outcome::right ? right : result == outcome::failed ? failed : wrong);
  }
  double failed_share() const { return static_cast<double>(failed) / (right + failed + wrong); }
};

/// Node 0 makes all calls.
class deployment {
 public:
  explicit deployment(simulation& owner) : sim(owner) {
    sim.add("gateway", 1, [](node&) {});
    gateway.emplace(sim[0]);
  }

  /// Starts a node, and returns its index. Its purses stay unready while it is warming up.
  std::size_t start(const std::string& group, const release& version, bool has_purses = false) {
    auto options = sim.options;
    sim.options.trust.allow = version.rules;
    sim.options.version_label = version.label;
    if (!version.policy_file.empty()) {
      static const scratch_directory files;  // The log has the path, and must be the same in each run.
      sim.options.traffic_policy = (files.path() / std::to_string(sim.size())).string();
      std::ofstream(sim.options.traffic_policy) << version.policy_file;
    }
    const auto host_purses = [version, store = testing::store_of(sim)](node& host) {
      visit_edit(version.edit,
                 [&](auto edit) { host_virtual<purse_actor<edit()>>(host, store, version.behavior); });
    };
    const auto index =
        sim.add(group, 1,
                [=](node& host) {
                  visit_edit(version.edit, [&](auto edit) { host.host<till_service<edit()>>({}, version); });
                  if (has_purses && !version.is_warming_up) host_purses(host);
                })
            .front();
    sim.options = std::move(options);
    if (has_purses && version.is_warming_up) {
      sim.impair_store(index, {.is_down = true});
      host_purses(sim[index]);
    }
    return index;
  }

  server::readiness_status readiness_of(std::size_t index) {
    return node_access(sim[index]).managed().health.get("shop.Till").status;
  }
  /// Returns the disagreements that a node reports.
  std::string reports_of(std::size_t index) {
    std::string text;
    for (const auto& entry : node_access(sim[index]).managed().disagreements.list())
      text += entry.second + "\n";
    return text;
  }
  void run_on_gateway(std::function<task<>(context&)> work) {
    node_access(sim[0]).managed().run_task("a caller", std::move(work), never);
  }
  /// Makes `count` JSON calls, one after another.
  tally charge_json(int count) {
    tally results;
    bool is_done = false;
    run_on_gateway([&](context&) -> task<> {
      for (int i = 0; i < count; ++i) results.add(co_await gateway->charge(false));
      is_done = true;
    });
    sim.check(sim.eventually([&] { return is_done; }, 10min), "the calls end");
    return results;
  }

  simulation& sim;
  std::optional<gateway_core> gateway;
};

}  // namespace shop
