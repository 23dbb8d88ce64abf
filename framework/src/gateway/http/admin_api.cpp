#include "gateway/http/admin_api.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include <kj/compat/url.h>

#include <troupe/admin.capnp.h>
#include <troupe/base/principal.hpp>
#include <troupe/reflection/json.hpp>

#include "base/json_writer.hpp"
#include "gateway/http/response_stream_writer.hpp"
#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

namespace {

constexpr duration answers_within = std::chrono::seconds(1);

// What a later release adds is not told to everybody by itself.
constexpr std::array<std::string_view, 10> questions = {"node",        "members", "services",    "explain",
                                                        "connections", "calls",   "explainCall", "events",
                                                        "trace",       "watch"};
constexpr std::array<std::string_view, 3> orders = {"drain", "policy", "fault"};

error no_such(const std::string& name, std::span<const std::string_view> among) {
  std::string all;
  for (const auto each : among) all.append(all.empty() ? "" : ", ").append(each);
  return {code::not_found, "there is no /api/" + name + "; there are " + all};
}

}  // namespace

admin_api::admin_api(const node_interface& node, kj::Timer& timer, shutdown_signal& closing)
    : node_(node),
      timer_(timer),
      closing_(closing),
      admin_(std::make_shared<reflection::interface_view>(
          reflection::interface_view::load("troupe.Admin", capnp::Schema::from<admin::Admin>()).value())) {}

kj::Maybe<kj::Promise<void>> admin_api::answer(kj::HttpMethod verb, kj::StringPtr url,
                                               const std::string& principal, request::stream_form form,
                                               const responder& to) {
  if (!url.startsWith("/api/")) return nullptr;
  const bool reads = verb == kj::HttpMethod::GET || verb == kj::HttpMethod::HEAD;
  if (!reads && verb != kj::HttpMethod::POST)
    return to.say(refusal(405, {code::unimplemented, "below /api questions go by GET, and orders by POST"}));
  // Against cross-site request forgery: any web page can send a POST, but not with an Authorization header.
  if (!reads && principal == principal_kind::anonymous)
    return to.say(refusal(
        403, {code::permission_denied,
              "a POST to /api needs credentials; send a token from the file given by gateway.tokens"}));
  auto asked = reads ? read(url, questions) : read(url, orders);
  if (!asked) return to.say(refusal(asked.error()));
  using members = std::vector<named_node>;
  (*asked)->principal = principal;
  return promised<members>([this](auto told) { node_.members(std::move(told)); })
      .then([this, to, form, what = *std::move(asked)](const std::shared_ptr<members>& all) {
        return ask(what, *all, form, to);
      });
}

result<admin_api::question_ptr> admin_api::read(kj::StringPtr url,
                                                std::span<const std::string_view> among) const {
  auto parsed = kj::Url::tryParse(url, kj::Url::HTTP_REQUEST);
  KJ_IF_MAYBE (where, parsed) {
    const std::string name = where->path.size() == 2 ? where->path[1].cStr() : "";
    if (std::find(among.begin(), among.end(), name) == among.end()) return no_such(name, among);
    auto made = std::make_shared<question>();
    made->method = admin_->find(name);
    std::string message = "{}";
    for (const auto& each : where->query) {
      if (each.name == "node") made->node = each.value.cStr();
      if (each.name == "message") message = each.value.cStr();
    }
    made->params = made->message.initRoot<capnp::DynamicStruct>(made->method->params);
    if (auto filled = reflection::fill_params(*made->method, message, made->params); !filled)
      return filled.error();
    return made;
  }
  return error{code::invalid_argument, "this is no URL"};
}

kj::Promise<void> admin_api::ask(const question_ptr& what, const std::vector<named_node>& members,
                                 request::stream_form form, const responder& to) {
  if (what->node == "*" && !what->method->result_item_type)
    return ask_all(what, members).then([to](const reply& said) { return to.say(said); });
  const auto one = whom(*what, members);
  if (!one) return to.say(refusal(one.error()));
  if (what->method->result_item_type) return follow(what, *one, form, to);
  return ask_one(what, *one).then([to](const reply& said) { return to.say(said); });
}

result<node_id> admin_api::whom(const question& what, const std::vector<named_node>& members) const {
  const auto& name = what.node.empty() ? node_.name : what.node;
  const auto found =
      std::find_if(members.begin(), members.end(), [&](const auto& each) { return each.name == name; });
  if (found != members.end()) return found->id;
  if (!what.node.empty()) return error{code::not_found, "no node '" + name + "' is there"};
  if (members.empty()) return error{code::unavailable, "this gateway sees no member of its cluster"};
  return members.front().id;  // this node only looks on
}

kj::Promise<reply> admin_api::ask_one(const question_ptr& what, node_id whom) {
  using response = troupe::response<capnp::AnyPointer>;
  return promised<response>([&](auto told) {
           node_.calls.on_behalf_of(what->principal)
               .start(*what->method, what->params.asReader())
               .to_node(whom)
               .timeout(answers_within)
               .then(std::move(told));
         })
      .then([what](const std::shared_ptr<response>& said) { return reply_of(*said, what->method->results); });
}

kj::Promise<reply> admin_api::ask_all(const question_ptr& what, const std::vector<named_node>& members) {
  auto asked = kj::heapArrayBuilder<kj::Promise<std::string>>(members.size());
  for (const auto& each : members)
    asked.add(ask_one(what, each.id).then([name = json_string(each.name)](const reply& said) {
      return name + ": " + (said.status == 200 ? said.body : R"({"error": )" + said.body + "}");
    }));
  return kj::joinPromises(asked.finish()).then([](const kj::Array<std::string>& told) {
    std::string all;
    for (const auto& each : told) all.append(all.empty() ? "{" : ",\n").append(each);
    return reply{200, all.empty() ? "{}" : all + "}"};
  });
}

kj::Promise<void> admin_api::follow(const question_ptr& what, node_id whom, request::stream_form form,
                                    const responder& to) {
  auto memory = std::make_shared<stream_memory>(to.memory(), what->method->resume_fields.has_value());
  auto started = promised<response_stream_writer::stream>([&](auto told) {
    node_.calls.on_behalf_of(what->principal)
        .start_stream(*what->method, what->params.asReader(), memory->admission())
        .to_node(whom)
        .then(std::move(told));
  });
  return started.then([this, what, form, to, memory = std::move(memory)](
                          std::shared_ptr<response_stream_writer::stream> items) mutable {
    return response_stream_writer::answer(to, std::move(items), std::move(memory), *what->method, form,
                                          timer_, closing_)
        .attach(what);
  });
}

}  // namespace troupe::gateway
