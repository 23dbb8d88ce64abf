#include "telemetry/exporters/span_collector.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <troupe/admin.troupe.hpp>
#include <troupe/base/endpoint.hpp>
#include <troupe/rpc/trace_context.hpp>

#include "router/core/attempt_format.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

using telemetry::span;

constexpr std::size_t batch_max = 512;  // calls, and requests

/// Times of the node's clock as those of the day.
class calendar {
 public:
  std::uint64_t micros(time_point when) const { return wall_ - to_micros(now_ - when); }

 private:
  time_point now_ = runtime::now();
  std::uint64_t wall_ = runtime::wall_micros();
};

span begin_span(const std::string& service, const std::string& method, code how) {
  span made;
  made.name = service + "/" + method;
  made.attributes = {{"rpc.system", "troupe"}, {"rpc.service", service}, {"rpc.method", method}};
  if (how != code::ok) {
    made.failed = true;
    made.problem = to_string(how);
  }
  return made;
}

std::int64_t number(std::uint64_t value) { return static_cast<std::int64_t>(value); }

void tell_attempt(span& of, const router::recent_call& call, std::size_t which) {
  const auto& tried = call.attempts()[which];
  if (const auto where = split_host_port(tried.address)) {
    of.attributes.emplace_back("server.address", where->host);
    of.attributes.emplace_back("server.port", number(where->port));
  }
  of.attributes.insert(of.attributes.end(), {{"troupe.replica", tried.name},
                                             {"troupe.policy", call.policy},
                                             {"troupe.score", tried.record.score},
                                             {"troupe.candidates", number(tried.candidates)},
                                             {"troupe.pick_reason", call.pick_reason(which)},
                                             {"troupe.outcome", router::outcome_text(tried.record)}});
  if (tried.runner_up_score > 0) of.attributes.emplace_back("troupe.runner_up_score", tried.runner_up_score);
  if (const auto next = call.next_step(which); !next.empty())
    of.attributes.emplace_back("troupe.next_step", next);
}

void add_call(std::vector<span>& to, const router::recent_call& call, const identity& caller,
              const calendar& at) {
  auto whole = begin_span(call.service, call.method, call.code);
  whole.trace = call.trace;
  whole.begin = at.micros(call.started);
  whole.end = at.micros(call.started + call.elapsed);
  whole.attributes.insert(whole.attributes.end(),
                          {{"troupe.call_id", call_name(caller, call.id)},
                           {"troupe.record_reason", std::string(to_string(call.record_reason))}});
  if (!call.message.empty()) whole.problem = call.message;
  const auto tries = call.attempts();
  if (tries.size() == 1) {
    whole.id = rpc::span_of(tries[0].id, caller);
    tell_attempt(whole, call, 0);
    return to.push_back(std::move(whole));
  }
  whole.id = rpc::span_of(call.id, caller);
  whole.what = span::kind::internal;
  for (std::size_t i = 0; i < tries.size(); ++i) {
    const auto& record = tries[i].record;
    auto one = begin_span(call.service, call.method, record.code);
    one.trace = call.trace;
    one.trace.span = whole.id;
    one.id = rpc::span_of(tries[i].id, caller);
    one.begin = at.micros(record.started);
    one.end = at.micros(record.ended);
    tell_attempt(one, call, i);
    to.push_back(std::move(one));
  }
  to.push_back(std::move(whole));
}

void add_request(std::vector<span>& to, const server::served_request& from,
                 const interface_descriptor* offers, const calendar& at) {
  const auto* const method = offers != nullptr ? offers->find_by_number(from.method) : nullptr;
  auto made = begin_span(from.service, method != nullptr ? std::string(method->name) : "?", from.code);
  made.trace = from.trace;
  made.id = rpc::server_span_of(from.trace.span);
  made.what = span::kind::server;
  made.begin = at.micros(from.arrived);
  made.end = at.micros(from.completed);
  made.attributes.insert(made.attributes.end(),
                         {{"troupe.caller", from.caller},
                          {"troupe.queue_time_us", number(to_micros(from.spent.waited))},
                          {"troupe.execution_time_us", number(to_micros(from.spent.worked))}});
  to.push_back(std::move(made));
}

telemetry::span_batch write(const managed_node& of, telemetry::span_position since,
                            const std::vector<router::recent_call>& calls,
                            const std::vector<server::served_request>& requests) {
  telemetry::span_batch made{.end = since, .more = std::max(calls.size(), requests.size()) == batch_max};
  const calendar at;
  const auto own = admin::AdminService::descriptor().service;
  for (const auto& each : calls) {
    made.end.calls = each.sequence;
    if (each.service != own && each.trace && each.record_reason != router::recent_call::reason::tapped)
      add_call(made.spans, each, of.shared->self, at);
  }
  for (const auto& each : requests) {
    made.end.requests = each.order;
    if (each.service != own) add_request(made.spans, each, of.interface_of(each.service), at);
  }
  return made;
}

}  // namespace

void ask_spans(managed_node& of, telemetry::span_position since,
               std::function<void(telemetry::span_writer)> told) {
  of.router().recall([since](const router::recent_calls& all) { return all.since(since.calls, batch_max); },
                     [&of, since, told = std::move(told)](std::vector<router::recent_call> calls) {
                       of.server().recall(since.requests, batch_max,
                                          [&of, since, told, calls = std::move(calls)](
                                              std::vector<server::served_request> requests) {
                                            told([&of, since, calls, requests = std::move(requests)] {
                                              return write(of, since, calls, requests);
                                            });
                                          });
                     });
}

std::string group_of(const std::string& node) {
  const auto end = node.find_last_not_of("0123456789");
  const bool is_numbered = end != std::string::npos && end > 0 && end + 1 < node.size() && node[end] == '-';
  return is_numbered ? node.substr(0, end) : node;
}

}  // namespace troupe
