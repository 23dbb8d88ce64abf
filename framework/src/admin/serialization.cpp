#include "admin/serialization.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include "router/core/attempt_format.hpp"

namespace troupe {

namespace {

void write_terms(capnp::List<admin::Term>::Builder to, const std::vector<balancing::term>& from) {
  for (capnp::uint i = 0; i < to.size(); ++i) {
    to[i].setName(std::string(from[i].name));
    to[i].setValue(from[i].value);
    to[i].setWeight(from[i].weight);
  }
}

/// Of a member; its id where it is not known.
std::string name_of(node_id who, const std::vector<membership::member>& known) {
  const auto found =
      std::find_if(known.begin(), known.end(), [who](const auto& one) { return one.id.node == who; });
  return found == known.end() ? to_hex(who.value) : found->name;
}

void write_candidate(admin::Candidate::Builder to, const balancing::candidate& from, time_point now) {
  to.setNode(from.name);
  to.setAddress(from.address);
  to.setScore(from.score);
  to.setInFlight(from.in_flight);
  to.setShare(from.share);
  to.setPickProbability(from.pick_probability);
  to.setWeight(from.weight);
  std::string state = from.exclusion_reason.empty() ? "healthy" : from.exclusion_reason;
  if (from.ejected_until > now && from.ejected_until != never)
    state += ", for " + format_duration(from.ejected_until - now) + " yet";
  to.setState(state);
  write_terms(to.initTerms(static_cast<capnp::uint>(from.terms.size())), from.terms);
}

void write_attempt(admin::Attempt::Builder to, const router::recent_call& of, std::size_t attempt,
                   const identity& caller) {
  const auto& from = of.attempts()[attempt];
  const auto& record = from.record;
  to.setNode(from.name);
  to.setAddress(from.address);
  to.setScore(record.score);
  to.setRunnerUpScore(from.runner_up_score);
  to.setCandidates(from.candidates);
  write_terms(to.initTerms(static_cast<capnp::uint>(from.terms.size())), from.terms);
  to.setPickReason(of.pick_reason(attempt));
  to.setStartedMicros(to_micros(record.started - of.started));
  to.setElapsedMicros(to_micros(record.ended - record.started));
  to.setOutcome(std::string(to_string(record.outcome)));
  to.setCode(to_string(record.code));
  to.setOutcomeDetail(outcome_text(record));
  to.setNextStep(of.next_step(attempt));
  to.setSpan(to_hex(rpc::span_of(from.id, caller)));
}

void write_method(admin::MethodTotals::Builder to, const method_totals& from,
                  const interface_descriptor* offers) {
  if (const auto* const known = offers != nullptr ? offers->find_by_number(from.method) : nullptr)
    to.setName(std::string(known->name));
  auto ended = to.initCountsByCode(static_cast<capnp::uint>(from.ended.size()));
  for (capnp::uint i = 0; i < ended.size(); ++i) ended.set(i, from.ended[i]);
  auto took = to.initDurations(static_cast<capnp::uint>(from.took.size()));
  for (capnp::uint i = 0; i < took.size(); ++i) {
    const bool is_last = i == method_totals::bounds.size();
    took[i].setUpperBoundMicros(is_last ? UINT64_MAX : to_micros(method_totals::bounds[i]));
    took[i].setCount(from.took[i]);
  }
}

void write_rejections(admin::ServiceInfo::Builder to, const admission::admission_counters& counters) {
  std::vector<admission::admission_counters::rejections> occurred;
  std::copy_if(counters.rejected.begin(), counters.rejected.end(), std::back_inserter(occurred),
               [](const auto& by_reason) { return by_reason.count > 0; });
  auto list = to.initRejections(static_cast<capnp::uint>(occurred.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setReason(std::string(to_string(occurred[i].latest.reason)));
    list[i].setCount(occurred[i].count);
    list[i].setLastMessage(describe(occurred[i].latest));
  }
}

}  // namespace

void write_member(admin::Member::Builder to, const membership::member& from,
                  const std::vector<membership::member>& known, time_point now) {
  to.setId(from.id.node.value);
  to.setEpoch(from.id.epoch.value);
  to.setIncarnation(from.incarnation);
  to.setName(from.name);
  to.setAddress(to_string(from.address));
  to.setState(std::string(to_string(from.state)));
  to.setMode(std::string(to_string(from.mode)));
  to.setSinceMicros(to_micros(now - from.state_since));
  if (from.reporter) to.setReporter(name_of(from.reporter, known));
  to.setRoundTripMicros(to_micros(from.round_trip));
  to.setZone(from.registration.zone);
  auto services = to.initServices(static_cast<capnp::uint>(from.registration.services.size()));
  for (capnp::uint i = 0; i < services.size(); ++i) services.set(i, from.registration.services[i].name);
  std::vector<capnp::Text::Reader> stuck;
  for (const auto& service : from.registration.services)
    if (service.stuck) stuck.emplace_back(service.name.c_str());
  to.setStuckServices(kj::arrayPtr(std::as_const(stuck).data(), stuck.size()));
  to.setWorkerLag(from.worker_lag);
  to.setDegraded(from.degraded);
  auto observers = to.initLossReporters(static_cast<capnp::uint>(from.loss_reporters.size()));
  for (capnp::uint i = 0; i < observers.size(); ++i) observers.set(i, name_of(from.loss_reporters[i], known));
}

void write_line(admin::LogLine::Builder to, const call_line& from) {
  to.setCall(from.call);
  to.setSpan(to_hex(from.trace.span));
  to.setLevel(from.level);
  to.setMessage(from.text);
}

void write_event(admin::MemberEvent::Builder to, const membership::past_event& from, time_point now) {
  const auto& subject = from.subject;
  to.setNumber(from.number);
  to.setAgoMicros(to_micros(now - from.at));
  to.setKind(std::string(to_string(from.kind)));
  to.setName(subject.name);
  to.setId(subject.id.node.value);
  to.setEpoch(subject.id.epoch.value);
  to.setIncarnation(subject.incarnation);
  to.setAddress(to_string(subject.address));
  to.setState(std::string(to_string(subject.state)));
  to.setMode(std::string(to_string(subject.mode)));
  to.setReporter(from.accuser);
  to.setWorkerLag(subject.worker_lag);
  to.setDegraded(subject.degraded);
  to.setServices(static_cast<std::uint32_t>(from.services));
}

void write_service(admin::ServiceInfo::Builder to, const server::service_report& from,
                   const interface_descriptor* offers) {
  to.setName(from.name);
  to.setInterfaceId(from.interface_id);
  to.setPlacement(std::string(to_string(from.runs_on)));
  to.setInFlight(from.in_flight);
  to.setOverdue(from.overdue);
  to.setStreams(from.streams);
  to.setLimit(from.limit);
  to.setRequests(from.counted.requests);
  to.setQueued(from.queued);
  to.setCongested(from.congested);
  to.setRejected(from.counted.total_rejected());
  write_rejections(to, from.counted);
  to.setRedirected(from.counted.redirected);
  to.setExpired(from.counted.expired);
  to.setFailed(from.counted.failed);
  to.setRestarts(from.restarts);
  to.setQueueMicros(static_cast<std::uint32_t>(to_micros(from.queue_delay)));
  to.setServiceMicros(static_cast<std::uint32_t>(to_micros(from.service_time)));
  auto methods = to.initMethods(static_cast<capnp::uint>(from.methods.size()));
  for (capnp::uint i = 0; i < methods.size(); ++i) write_method(methods[i], from.methods[i], offers);
  auto askers = to.initCallers(static_cast<capnp::uint>(from.askers.size()));
  for (capnp::uint i = 0; i < askers.size(); ++i) {
    askers[i].setService(from.askers[i].service);
    askers[i].setCompleted(from.askers[i].ended);
    askers[i].setFailed(from.askers[i].failed);
    askers[i].setTotalDurationMicros(to_micros(from.askers[i].took));
  }
}

void write_links(admin::Admin::ConnectionsResults::Builder results, const server::server_actor::report& in,
                 const router::router_actor::report& out, const membership::gossip_actor::report& gossip) {
  auto links = results.initConnections(static_cast<capnp::uint>(in.links.size() + out.links.size()));
  capnp::uint next = 0;
  const auto write = [&](const runtime::connection_stats& link, const char* direction) {
    auto to = links[next++];
    to.setNode(link.node);
    to.setAddress(link.address);
    to.setDirection(direction);
    to.setState(link.state);
    to.setQueuedBytes(link.queued_bytes);
    to.setSentBytes(link.sent_bytes);
    to.setReceivedBytes(link.received_bytes);
    to.setAuthentication(link.proof);
  };
  for (const auto& link : out.links) write(link, "out");
  for (const auto& link : in.links) write(link, "in");
  auto counters = results.initCounters(
      static_cast<capnp::uint>(in.counted.size() + out.counted.size() + gossip.counted.size()));
  next = 0;
  for (const auto* list : {&in.counted, &out.counted, &gossip.counted})
    for (const auto& [name, value] : *list) {
      counters[next].setName(name);
      counters[next++].setValue(value);
    }
}

void write_explanation(admin::Explanation::Builder to, const router::router_actor::service_view& from,
                       time_point now) {
  to.setService(from.replicas.service);
  to.setPolicy(from.replicas.policy);
  to.setIsDefault(from.replicas.set_by == balancing::policy_source::built_in_default);
  constexpr std::array sources{"default", "interface", "options", "runtime"};
  to.setSetBy(sources.at(static_cast<std::size_t>(from.replicas.set_by)));
  to.setMethod(from.method.ordinal);
  to.setInterfaceId(from.method.interface_id);
  auto candidates = to.initCandidates(static_cast<capnp::uint>(from.replicas.candidates.size()));
  for (capnp::uint i = 0; i < candidates.size(); ++i)
    write_candidate(candidates[i], from.replicas.candidates[i], now);
  auto methods = to.initMethods(static_cast<capnp::uint>(from.times.size()));
  for (capnp::uint i = 0; i < methods.size(); ++i) {
    methods[i].setMethod(from.times[i].method.ordinal);
    methods[i].setInterfaceId(from.times[i].method.interface_id);
    methods[i].setMedianMicros(to_micros(from.times[i].median));
    methods[i].setP99Micros(to_micros(from.times[i].p99));
  }
}

void write_call(admin::RecentCall::Builder to, const router::recent_call& from, const identity& caller,
                time_point now) {
  to.setName(call_name(caller, from.id));
  to.setService(from.service);
  to.setMethod(from.method);
  to.setPolicy(from.policy);
  to.setIdempotency(std::string(to_string(from.idempotency)));
  to.setRecordReason(std::string(to_string(from.record_reason)));
  to.setAgoMicros(to_micros(now - from.started - from.elapsed));
  to.setElapsedMicros(to_micros(from.elapsed));
  to.setChainAgeMicros(to_micros(from.chain_age));
  to.setTimeoutMicros(to_micros(from.timeout));
  to.setCode(to_string(from.code));
  to.setMessage(from.message);
  to.setResumption(from.resumption);
  to.setTrace(from.trace.id());
  if (from.trace.span != 0) to.setParentSpan(to_hex(from.trace.span));
  auto attempts = to.initAttempts(static_cast<capnp::uint>(from.attempts().size()));
  for (capnp::uint i = 0; i < attempts.size(); ++i) write_attempt(attempts[i], from, i, caller);
}

}  // namespace troupe
