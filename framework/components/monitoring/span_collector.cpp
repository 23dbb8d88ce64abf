#include "monitoring/span_collector.hpp"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

#include <troupe/endpoint.hpp>
#include <troupe/trace_context.hpp>

#include "api/tracer.hpp"
#include "base/admin_services.hpp"
#include "base/key_value_list.hpp"
#include "router/calls/attempt_format.hpp"
#include "runtime/batch_signal.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

using telemetry::span;

// The limit on the calls in one batch, and separately on its requests and on its custom spans.
constexpr std::size_t max_batch_size = runtime::batch_signal::batch_size;

/// Converts time points of the node's clock to microseconds since the Unix epoch.
class wall_clock_converter {
 public:
  std::uint64_t micros(time_point time) const { return wall_ - to_micros(now_ - time); }

 private:
  time_point now_ = runtime::now();
  std::uint64_t wall_ = runtime::wall_micros();
};

span make_span(const std::string& service, const std::string& method, code status) {
  return {.name = service + "/" + method,
          .attributes = {{"rpc.system", "troupe"}, {"rpc.service", service}, {"rpc.method", method}},
          .failed = status != code::ok,
          .error_message = status != code::ok ? to_string(status) : ""};
}

std::int64_t to_int64(std::uint64_t value) { return static_cast<std::int64_t>(value); }

void add_attempt_attributes(span& target, const router::recent_call& call, std::size_t index) {
  const auto& attempt = call.attempts[index];
  if (const auto address = split_host_port(attempt.address)) {
    target.attributes.emplace_back("server.address", address->host);
    target.attributes.emplace_back("server.port", to_int64(address->port));
  }
  target.attributes.insert(target.attributes.end(),
                           {{"troupe.replica", attempt.name},
                            {"troupe.policy", call.policy},
                            {"troupe.score", attempt.record.score},
                            {"troupe.candidates", to_int64(attempt.candidates)},
                            {"troupe.pick_reason", call.pick_reason(index)},
                            {"troupe.outcome", router::describe_outcome(attempt.record)}});
  if (attempt.runner_up_score > 0)
    target.attributes.emplace_back("troupe.runner_up_score", attempt.runner_up_score);
  if (const auto next = call.next_step(index); !next.empty())
    target.attributes.emplace_back("troupe.next_step", next);
}

void add_call(std::vector<span>& spans, const router::recent_call& call, const identity& caller,
              const wall_clock_converter& clock) {
  auto call_span = make_span(call.service, call.method, call.code);
  call_span.trace = call.trace;
  if (call.local_parent_span != 0) call_span.trace.span = call.local_parent_span;
  call_span.start_micros = clock.micros(call.started);
  call_span.end_micros = clock.micros(call.started + call.elapsed);
  call_span.attributes.insert(call_span.attributes.end(),
                              {{"troupe.call_id", call_name(caller, call.id)},
                               {"troupe.record_reason", std::string(to_string(call.record_reason))}});
  if (!call.message.empty()) call_span.error_message += ": " + call.message;
  const auto& attempts = call.attempts;
  if (attempts.size() == 1) {
    call_span.id = rpc::span_of(attempts[0].id, caller);
    add_attempt_attributes(call_span, call, 0);
    return spans.push_back(std::move(call_span));
  }
  call_span.id = rpc::span_of(call.id, caller);
  call_span.span_kind = span::kind::internal;
  for (std::size_t i = 0; i < attempts.size(); ++i) {
    const auto& record = attempts[i].record;
    auto attempt_span = make_span(call.service, call.method, record.code);
    attempt_span.trace = call.trace;
    attempt_span.trace.span = call_span.id;
    attempt_span.id = rpc::span_of(attempts[i].id, caller);
    attempt_span.start_micros = clock.micros(record.started);
    attempt_span.end_micros = clock.micros(record.ended);
    add_attempt_attributes(attempt_span, call, i);
    spans.push_back(std::move(attempt_span));
  }
  spans.push_back(std::move(call_span));
}

/// Adds the application's attributes to `target`, except those whose keys Troupe has already used.
void add_custom_attributes(span& target, const rpc::span_attributes& custom) {
  target.dropped_attributes = custom.dropped;
  for (const auto& attribute : custom.entries) {
    if (std::ranges::any_of(target.attributes, [&](const auto& own) { return own.first == attribute.first; }))
      ++target.dropped_attributes;
    else
      target.attributes.push_back(attribute);
  }
}

void add_custom_span(std::vector<span>& spans, const custom_span& custom, const wall_clock_converter& clock) {
  auto& exported = spans.emplace_back();
  exported.trace = custom.trace;
  exported.link = custom.link;
  exported.id = custom.id;
  exported.name = custom.name;
  exported.span_kind = span::kind::internal;
  exported.start_micros = clock.micros(custom.started);
  exported.end_micros = clock.micros(custom.ended);
  exported.failed = custom.error_message.has_value();
  exported.error_message = custom.error_message.value_or("");
  add_custom_attributes(exported, custom.attributes);
}

void add_request(std::vector<span>& spans, const server::served_request& request,
                 const interface_descriptor* interface, const wall_clock_converter& clock) {
  const auto* const method = interface != nullptr ? interface->find_by_number(request.method) : nullptr;
  auto server_span =
      make_span(request.service, method != nullptr ? std::string(method->name) : "?", request.code);
  if (!request.message.empty()) server_span.error_message += ": " + request.message;
  server_span.trace = request.trace;
  server_span.id = rpc::server_span_of(request.trace.span);
  server_span.span_kind = span::kind::server;
  server_span.start_micros = clock.micros(request.arrived);
  server_span.end_micros = clock.micros(request.completed);
  server_span.attributes.insert(
      server_span.attributes.end(),
      {{"troupe.caller", request.caller},
       {"troupe.queue_time_us", to_int64(to_micros(request.timings.queued))},
       {"troupe.execution_time_us", to_int64(to_micros(request.timings.executing))}});
  add_custom_attributes(server_span, request.attributes);
  spans.push_back(std::move(server_span));
}

/// Returns the entries of event loop `loop` that go into a batch. If `lists` together have more than
/// `max_batch_size` entries, each loop gets a proportional share. Sets `has_more` if entries may remain.
template <class Entry>
std::span<const Entry> take_share(const std::vector<std::vector<Entry>>& lists, std::size_t loop,
                                  bool& has_more) {
  std::size_t total = 0;
  for (const auto& list : lists) total += list.size();
  if (total < max_batch_size) return lists[loop];
  has_more = true;
  return std::span(lists[loop]).first((lists[loop].size() * max_batch_size + total - 1) / total);
}

/// `calls` and `requests` have one list for each event loop.
telemetry::span_batch make_batch(const managed_node& node, const telemetry::span_position& since,
                                 const std::vector<std::vector<router::recent_call>>& calls,
                                 const std::vector<std::vector<server::served_request>>& requests) {
  const auto custom_spans = node.telemetry.spans->since(since.custom_spans, max_batch_size);
  telemetry::span_batch batch{.next_position = since, .has_more = custom_spans.size() == max_batch_size};
  const wall_clock_converter clock;
  const auto advance = [&batch](std::uint64_t& position, std::uint64_t sequence) {
    batch.dropped_count += sequence - std::exchange(position, sequence) - 1;
  };
  for (std::size_t loop = 0; loop < calls.size(); ++loop) {
    for (const auto& call : take_share(calls, loop, batch.has_more)) {
      advance(batch.next_position.calls[loop], call.sequence);
      if (!is_admin_service(call.service) && call.trace && !call.is_provisional &&
          call.record_reason != router::recent_call::reason::tapped)
        add_call(batch.spans, call, node.shared->self, clock);
    }
    for (const auto& request : take_share(requests, loop, batch.has_more)) {
      advance(batch.next_position.requests[loop], request.sequence);
      if (!is_admin_service(request.service))
        add_request(batch.spans, request, node.interface_of(request.service), clock);
    }
  }
  for (const auto& custom : custom_spans) {
    advance(batch.next_position.custom_spans, custom.sequence);
    add_custom_span(batch.spans, custom, clock);
  }
  return batch;
}

}  // namespace

void collect_spans(managed_node& node, telemetry::span_position since,
                   std::function<void(telemetry::span_writer)> on_ready) {
  const auto loop_count = node.shared->engine.loop_count();
  since.calls.resize(loop_count);
  since.requests.resize(loop_count);
  node.router().read_calls(
      since.calls, max_batch_size, [&node, since, on_ready = std::move(on_ready)](auto call_lists) {
        const auto calls = std::make_shared<decltype(call_lists)>(std::move(call_lists));
        node.server().read_request_logs(since.requests, max_batch_size,
                                        [&node, since, on_ready, calls](auto requests) {
                                          on_ready([&node, since, calls, requests = std::move(requests)] {
                                            return make_batch(node, since, *calls, requests);
                                          });
                                        });
      });
}

telemetry::span_origin describe_origin(const managed_node& node) {
  telemetry::span_origin origin = {{"service.name", trace_service_name(node.shared->name)},
                                   {"service.namespace", node.shared->cluster},
                                   {"service.instance.id", node.shared->name}};
  const auto& options = node.options.tracing;
  const auto configured = parse_key_value_list(options.resource_attributes);
  for (const auto& [key, value] : configured.value()) origin[key] = value;
  if (!options.service_name.empty()) origin["service.name"] = options.service_name;
  return origin;
}

std::string trace_service_name(const std::string& node) {
  const auto end = node.find_last_not_of("0123456789");
  const bool is_numbered = end != std::string::npos && end > 0 && end + 1 < node.size() && node[end] == '-';
  return is_numbered ? node.substr(0, end) : node;
}

}  // namespace troupe
