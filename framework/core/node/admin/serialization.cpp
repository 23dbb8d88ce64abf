#include "node/admin/serialization.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>
#include <vector>

#include "router/calls/attempt_format.hpp"

namespace troupe {

namespace {

void write_term(admin::Term::Builder builder, const balancing::term& term) {
  builder.setName(term.name);
  builder.setValue(term.value);
  builder.setWeight(term.weight);
  builder.setIsMetric(term.is_metric);
  builder.setIsReported(term.reported.has_value());
  builder.setReported(term.reported.value_or(0));
}

/// Returns the name of a member, or its id in hexadecimal if it is not in `members`.
std::string name_of(node_id id, const std::vector<membership::member>& members) {
  const auto found = std::ranges::find(members, id, [](const auto& member) { return member.id.node; });
  return found == members.end() ? to_hex(id.value) : found->name;
}

void write_inputs(admin::ScoreInputs::Builder builder, const balancing::term_inputs& inputs) {
  const auto micros = [](double seconds) { return static_cast<std::uint64_t>(std::max(seconds, 0.) * 1e6); };
  builder.setMeasured(inputs.is_measured);
  builder.setLatencyMicros(micros(inputs.latency));
  builder.setSuccessRate(inputs.success_rate);
  builder.setCostMicros(micros(inputs.cost));
  builder.setMedianCostMicros(micros(inputs.median_cost));
  builder.setRelativeCost(inputs.relative_cost);
  builder.setServiceMicros(micros(inputs.service_time));
  builder.setSlownessMicros(micros(inputs.slowness));
  builder.setSlowStartMicros(micros(inputs.slow_start_left));
  builder.setLoad(inputs.load);
  builder.setMedianLoad(inputs.median_load);
  constexpr std::array distances{"same node", "same zone", "same region", "remote"};
  builder.setDistance(distances.at(static_cast<std::size_t>(inputs.distance)));
}

void write_candidate(admin::Candidate::Builder builder, const balancing::candidate& candidate,
                     time_point now) {
  builder.setNode(candidate.name);
  builder.setAddress(candidate.address);
  builder.setScore(candidate.score);
  builder.setInFlight(candidate.in_flight);
  builder.setShare(candidate.share);
  builder.setPickProbability(candidate.pick_probability);
  builder.setWeight(candidate.weight);
  builder.setVersion(candidate.version);
  std::string state = candidate.exclusion_reason.empty() ? "healthy" : candidate.exclusion_reason;
  if (candidate.ejected_until > now && candidate.ejected_until != never)
    state += ", " + format_duration(candidate.ejected_until - now) + " remaining";
  builder.setState(state);
  write_inputs(builder.initInputs(), candidate.inputs);
  write_list(builder.initTerms(count_of(candidate.terms)), candidate.terms, write_term);
}

void write_attempt(admin::Attempt::Builder builder, const router::recent_call& call, std::size_t index,
                   const identity& caller) {
  const auto& attempt = call.attempts[index];
  const auto& record = attempt.record;
  builder.setNode(attempt.name);
  builder.setAddress(attempt.address);
  builder.setScore(record.score);
  builder.setRunnerUpScore(attempt.runner_up_score);
  builder.setCandidates(attempt.candidates);
  auto terms = attempt.terms;
  std::erase_if(terms, [](const balancing::term& term) { return term.name == "metrics" && term.value == 0; });
  write_list(builder.initTerms(count_of(terms)), terms, write_term);
  builder.setPickReason(call.pick_reason(index));
  builder.setStartedMicros(to_micros(record.started - call.started));
  builder.setElapsedMicros(to_micros(record.ended - record.started));
  builder.setOutcome(std::string(to_string(record.outcome)));
  builder.setCode(to_string(record.code));
  builder.setOutcomeDetail(describe_outcome(record));
  builder.setNextStep(call.next_step(index));
  builder.setSpan(to_hex(rpc::span_of(attempt.id, caller)));
  builder.setHedgeReason(std::string(describe(attempt.hedge)));
  builder.setQueueMicros(to_micros(attempt.time_at_replica.queued));
  builder.setExecutionMicros(to_micros(attempt.time_at_replica.executing));
  builder.setSuspendedMicros(to_micros(attempt.time_at_replica.suspended));
}

void write_series(admin::Metric::Series::Builder builder, const std::pair<const label_list, metric>& entry) {
  const auto& [labels, series] = entry;
  auto values = builder.initLabelValues(count_of(labels));
  for (capnp::uint i = 0; i < values.size(); ++i) values.set(i, labels[i].second);
  builder.setValue(series.value);
  if (series.kind == metric_kind::histogram)
    builder.setBucketCounts(kj::arrayPtr(series.bucket_counts.data(), series.bucket_counts.size()));
  if (!series.detail.empty()) builder.setDetail(series.detail);
}

void write_metric(admin::Metric::Builder builder, const metric_set::value_type& family) {
  const auto& all_series = family.second;
  const auto& [labels, first] = *all_series.begin();
  builder.setName(std::string(first.name));
  auto names = builder.initLabels(count_of(labels));
  for (capnp::uint i = 0; i < names.size(); ++i) names.set(i, std::string(labels[i].first));
  auto bounds = builder.initBucketBounds(count_of(first.bucket_bounds));
  for (capnp::uint i = 0; i < bounds.size(); ++i) bounds.set(i, to_seconds(first.bucket_bounds[i]));
  write_list(builder.initSeries(count_of(all_series)), all_series, write_series);
}

bool is_zero(const metric& series) {
  return series.value == 0 && std::ranges::all_of(series.bucket_counts, std::logical_not());
}

}  // namespace

void write_member(admin::Member::Builder builder, const membership::member& member,
                  const std::vector<membership::member>& members, time_point now) {
  builder.setId(member.id.node.value);
  builder.setEpoch(member.id.epoch.value);
  builder.setIncarnation(member.incarnation);
  builder.setName(member.name);
  builder.setAddress(to_string(member.address));
  builder.setState(std::string(to_string(member.state)));
  builder.setMode(std::string(to_string(member.mode)));
  builder.setSinceMicros(to_micros(now - member.state_since));
  if (member.reporter) builder.setReporter(name_of(member.reporter, members));
  builder.setRoundTripMicros(to_micros(member.round_trip));
  builder.setZone(member.registration.zone);
  builder.setVersion(member.registration.version_label);
  auto services = builder.initServices(count_of(member.registration.services));
  for (capnp::uint i = 0; i < services.size(); ++i) services.set(i, member.registration.services[i].name);
  std::vector<capnp::Text::Reader> stuck;
  std::vector<const membership::service_entry*> unready;
  for (const auto& service : member.registration.services) {
    if (service.stuck) stuck.emplace_back(service.name.c_str());
    if (service.readiness != ready_state::ready) unready.push_back(&service);
  }
  builder.setStuckServices(kj::arrayPtr(std::as_const(stuck).data(), stuck.size()));
  write_list(builder.initUnreadyServices(count_of(unready)), unready, [](auto entry, const auto* service) {
    entry.setName(service->name);
    entry.setState(std::string(to_string(service->readiness)));
  });
}

void write_log_line(admin::LogLine::Builder builder, const call_log_line& line) {
  builder.setCall(line.call);
  builder.setSpan(to_hex(line.trace.span));
  builder.setLevel(line.level);
  builder.setMessage(line.message);
}

void write_event(admin::MemberEvent::Builder builder, const membership::past_event& event, time_point now) {
  const auto& subject = event.subject;
  builder.setNumber(event.number);
  builder.setAgoMicros(to_micros(now - event.time));
  builder.setKind(std::string(to_string(event.kind)));
  builder.setName(subject.name);
  builder.setId(subject.id.node.value);
  builder.setEpoch(subject.id.epoch.value);
  builder.setIncarnation(subject.incarnation);
  builder.setAddress(to_string(subject.address));
  builder.setState(std::string(to_string(subject.state)));
  builder.setMode(std::string(to_string(subject.mode)));
  builder.setReporter(event.reporter_name);
  builder.setServices(static_cast<std::uint32_t>(event.service_count));
}

void write_revision(admin::PolicyRevision::Builder builder, const policy_revision& revision) {
  builder.setService(revision.service);
  builder.setVersion(revision.version);
  builder.setUnixMicros(revision.wall_micros);
  builder.setAuthor(revision.author);
  builder.setText(revision.text);
  builder.setSignature(kj::arrayPtr(revision.signature.data(), revision.signature.size()).asBytes());
}

void write_metrics(admin::NodeStatus::Builder status, metric_set metrics) {
  for (auto& [name, series] : metrics)
    std::erase_if(series, [](const auto& entry) { return is_zero(entry.second); });
  std::erase_if(metrics, [](const auto& entry) { return entry.second.empty(); });
  write_list(status.initMetrics(count_of(metrics)), metrics, write_metric);
}

void write_counters(admin::Admin::ConnectionsResults::Builder results, metric_set metrics) {
  std::erase_if(metrics, [](const auto& entry) { return !entry.second.contains(label_list()); });
  write_list(results.initCounters(count_of(metrics)), metrics, [](auto builder, const auto& family) {
    builder.setName(std::string(family.first));
    builder.setValue(static_cast<std::uint64_t>(family.second.begin()->second.value));
  });
}

void write_connections(admin::Admin::ConnectionsResults::Builder results, const node_snapshot& snapshot) {
  std::size_t count = 0;
  for (const auto& outbound : snapshot.routers) count += outbound.connections.size();
  for (const auto& inbound : snapshot.servers) count += inbound.connections.size();
  auto connections = results.initConnections(static_cast<capnp::uint>(count));
  capnp::uint next = 0;
  const auto write = [&](const runtime::connection_stats& stats, const char* direction) {
    auto builder = connections[next++];
    builder.setNode(stats.node);
    builder.setAddress(stats.address);
    builder.setDirection(direction);
    builder.setState(stats.state);
    builder.setQueuedBytes(stats.queued_bytes);
    builder.setSentBytes(stats.sent_bytes);
    builder.setReceivedBytes(stats.received_bytes);
    builder.setAuthentication(stats.authentication);
  };
  for (const auto& outbound : snapshot.routers)
    for (const auto& stats : outbound.connections) write(stats, "out");
  for (const auto& inbound : snapshot.servers)
    for (const auto& stats : inbound.connections) write(stats, "in");
}

void write_explanation(admin::Explanation::Builder builder, const router::router_actor::service_view& view,
                       time_point now) {
  builder.setService(view.replicas.service);
  builder.setPolicy(view.replicas.policy);
  builder.setIsDefault(view.replicas.set_by == balancing::policy_source::built_in_default);
  constexpr std::array sources{"default", "interface", "options", "policy"};
  builder.setSetBy(sources.at(static_cast<std::size_t>(view.replicas.set_by)));
  builder.setPolicyVersion(view.replicas.policy_version);
  builder.setMethod(view.method.ordinal);
  builder.setInterfaceId(view.method.interface_id);
  write_list(builder.initCandidates(count_of(view.replicas.candidates)), view.replicas.candidates,
             write_candidate, now);
  const auto& canaries = view.replicas.canaries;
  write_list(builder.initCanaries(count_of(canaries)), canaries, [](auto entry, const auto& canary) {
    entry.setVersion(canary.version);
    entry.setPercent(canary.percent);
    entry.setReplicas(canary.replicas);
  });
  write_list(builder.initMethods(count_of(view.times)), view.times, [](auto entry, const auto& latency) {
    entry.setMethod(latency.method.ordinal);
    entry.setInterfaceId(latency.method.interface_id);
    entry.setMedianMicros(to_micros(latency.median));
    entry.setP99Micros(to_micros(latency.p99));
  });
}

void write_call(admin::RecentCall::Builder builder, const router::recent_call& call, const identity& caller,
                time_point now) {
  builder.setName(call_name(caller, call.id));
  builder.setService(call.service);
  builder.setMethod(call.method);
  builder.setActorKey(call.subject.actor_key);
  builder.setUser(call.subject.user);
  builder.setPolicy(call.policy);
  builder.setIdempotency(std::string(to_string(call.idempotency)));
  builder.setRecordReason(std::string(to_string(call.record_reason)));
  builder.setAgoMicros(to_micros(now - call.started - call.elapsed));
  builder.setElapsedMicros(to_micros(call.elapsed));
  builder.setChainAgeMicros(to_micros(call.chain_age));
  builder.setTimeoutMicros(to_micros(call.timeout));
  builder.setCode(to_string(call.code));
  builder.setMessage(call.message);
  builder.setResumption(call.resumption);
  builder.setTrace(call.trace.id());
  if (call.trace.span != 0) builder.setParentSpan(to_hex(call.trace.span));
  auto attempts = builder.initAttempts(count_of(call.attempts));
  for (capnp::uint i = 0; i < attempts.size(); ++i) write_attempt(attempts[i], call, i, caller);
}

}  // namespace troupe
