// The Load balancing view: shows how one calling node scores the replicas of a service, and its traffic policy.

import {ApiError, fetchView, get, query} from "./api.js";
import {byId, linkTo, requestUpdate, setFacts, setOptions, setText, setTextOrHide} from "./dom.js";
import {compareNames, formatDuration, formatPercent} from "./format.js";
import {runAction} from "./operator.js";
import {createTable} from "./table.js";
import {createScoreBar, describeInput, describeMetric, explainTerm, formatProduct, weightedValue} from "./terms.js";

const methodKey = (interfaceId, ordinal) => `${interfaceId}:${ordinal}`;
const anyMethod = methodKey(0, 65535);

/// The built-in policies. Keep this list in sync with framework/core/balancing/policy_kind.hpp.
const policyDescriptions = {
  dynamic_score: "Picks the replica with the lowest score.",
  by_load: "Picks the replica with the lowest load relative to its capacity.",
  by_latency: "Picks the replica with the lowest expected latency.",
  by_success_rate: "Picks the replica with the highest success rate, and breaks ties by load.",
  round_robin: "Picks each replica in turn.",
  weighted: "Picks replicas in proportion to their static weights.",
  weighted_by_metrics: "Picks replicas in proportion to weights computed from capacity, success rate and speed.",
  least_request: "Samples two replicas and picks the one with fewer calls in flight from this node.",
  consistent_hash:
    "Sends a call with an affinity key to the key's owner, unless the owner is overloaded. " +
    "Other calls go to the replica with the lowest score.",
};

const scoredPolicies = ["dynamic_score", "consistent_hash"];

const serviceSelect = byId("balancing-service");
const callerSelect = byId("balancing-caller");
const methodSelect = byId("balancing-method");
let methodNames = null; // Maps `methodKey` to the name of each exposed method.
let requested = {}; // The service and the caller in the URL.
let shownPolicy = null; // The revision of the traffic policy that the view shows.

/// Loads method names from /openapi.json, because explanations identify a method only by interface id and ordinal.
async function loadMethodNames() {
  const {paths} = await get("/openapi.json");
  const entries = Object.entries(paths).filter(([, {post}]) => post);
  return new Map(
    entries.map(([path, {post}]) => [methodKey(post["x-interface-id"], post["x-ordinal"]), path.split("/")[2]]),
  );
}

const termOf = (candidate, name) => candidate.terms.find(term => term.name === name);

/// A column that shows what a term adds to the score, and below that, the measurement behind it.
const termColumn = (title, name) => ({
  title,
  className: "term",
  content: candidate => [
    {text: formatProduct(termOf(candidate, name)), className: "product"},
    {text: describeInput(name, candidate), className: "hint input"},
  ],
});

function describePenalties(candidate) {
  const penalties = candidate.terms.filter(
    term => !["cost", "load", "zone"].includes(term.name) && !term.isMetric && weightedValue(term) > 0,
  );
  if (!penalties.length) return "–";
  return penalties.map(term => [
    {text: formatProduct(term), className: "product"},
    {text: describeInput(term.name, candidate), className: "hint input"},
  ]);
}

function describeMetrics(candidate) {
  const metrics = candidate.terms.filter(term => term.isMetric);
  if (!metrics.length) return "–";
  return metrics.map(term => [
    {text: formatProduct(term), className: "product"},
    {text: describeMetric(term), className: "hint input"},
  ]);
}

const stateStatus = state => (state === "healthy" ? "good" : state.startsWith("ejected") ? "bad" : "warn");

const showCandidates = createTable(byId("candidates"), {
  caption: "Replicas, lowest score first",
  keyOf: candidate => `${candidate.node} ${candidate.address}`,
  emptyText: "This caller knows of no replica of the service.",
  columns: [
    {title: "Replica", content: candidate => ({text: candidate.node, route: ["node", candidate.node]})},
    {title: "Score", className: "score", create: createScoreBar},
    termColumn("Cost", "cost"),
    termColumn("Load", "load"),
    termColumn("Zone", "zone"),
    {title: "Metrics", className: "term", content: describeMetrics},
    {title: "Penalties", className: "term", content: describePenalties},
    {title: "Share, last 10 s", className: "number", content: candidate => formatPercent(candidate.share)},
    {title: "State", className: "long", content: ({state}) => ({text: state, status: stateStatus(state)})},
  ],
});

function renderExplanation({candidates, policy, isDefault}) {
  const description =
    policy === "owner"
      ? "Sends each call to the owner of its key."
      : (policyDescriptions[policy] ?? "This is a custom policy.");
  const ignoresScore = policy === "owner" || (policy in policyDescriptions && !scoredPolicies.includes(policy));

  setText(
    byId("balancing-policy"),
    [
      `Policy: ${policy}${isDefault ? " (default)" : ""}. ${description}`,
      ignoresScore && "This policy does not use the score.",
    ]
      .filter(Boolean)
      .join(" "),
  );
  const sorted = [...candidates].sort((a, b) => a.score - b.score || compareNames(a.node, b.node));
  // Cap the scale at twice the median. Otherwise an ejected replica's high score would flatten all other bars.
  const median = sorted[Math.floor((sorted.length - 1) / 2)]?.score;
  const scale = Math.min(sorted.at(-1)?.score, 2 * median) || 1;
  const isZoneShared = sorted.length > 1 && new Set(sorted.map(({inputs}) => inputs.distance)).size === 1;
  showCandidates(sorted.map(candidate => ({...candidate, scale, isZoneShared})));
  setFacts(
    byId("balancing-legend"),
    (candidates[0]?.terms ?? []).map(term => [term.name, explainTerm(term)]),
  );
}

function renderMethodOptions(explanation) {
  const nameOf = entry => methodNames.get(methodKey(entry.interfaceId, entry.method)) ?? `method ${entry.method}`;
  const options = explanation.methods.map(stats => [
    methodKey(stats.interfaceId, stats.method),
    `${nameOf(stats)}: p50 ${formatDuration(stats.medianMicros)}, p99 ${formatDuration(stats.p99Micros)}`,
  ]);
  setOptions(methodSelect, options);
}

/// Returns the `methodKey` of the method with the most requests, among those that the caller has measured.
function busiestMethodOf(explanation, {methods}) {
  const rateOf = key => methods.find(({name}) => name === methodNames.get(key))?.rate ?? 0;
  const keys = explanation.methods.map(stats => methodKey(stats.interfaceId, stats.method));
  return keys.sort((a, b) => rateOf(b) - rateOf(a))[0];
}

/// Lists the nodes that call the service, because only they have measurements.
function renderCallerOptions({callers}) {
  const isKept = callers.includes(callerSelect.value);
  setOptions(
    callerSelect,
    callers.toSorted(compareNames).map(name => [name, name]),
  );
  if (!isKept) callerSelect.value = callers.includes(requested.caller) ? requested.caller : callers[0];
}

function renderTrafficPolicy(service, [revision]) {
  shownPolicy = revision ?? {service, version: "0", text: ""};
  const {version, author, text} = shownPolicy;
  const source =
    author === "(file)" ? "From a policy file." : `Version ${version}, by ${author}. It applies to all callers.`;
  setText(byId("policy-version"), text ? source : "This service has no traffic policy.");
  setTextOrHide(byId("policy-text"), text);
}

/// Returns the text of a revision with the key `policy` set to `name`, or removed if `name` is empty. The text has a
/// header, and then one line for each setting.
function withBalancingPolicy({service, text}, name) {
  const settings = text.split("\n").filter((line, index) => index > 0 && !line.startsWith("policy = "));
  return [`[service."${service}"]`, ...(name ? [`policy = "${name}"`] : []), ...settings].join("\n");
}

setOptions(byId("policy-name"), [["", "No override"], ...Object.keys(policyDescriptions).map(name => [name, name])]);
byId("policy-set").addEventListener("click", () => {
  const name = byId("policy-name").value;
  const {service, version} = shownPolicy;
  const changes = [{service, baseVersion: version, text: withBalancingPolicy(shownPolicy, name)}];
  const successText = name
    ? `Set the policy for ${service} to ${name}.`
    : `Removed the policy override for ${service}.`;
  runAction("applyTrafficPolicies", () => ({node: callerSelect.value, message: {changes}, successText}));
});
serviceSelect.addEventListener("change", () => (location.hash = linkTo("balancing", serviceSelect.value)));
for (const select of [callerSelect, methodSelect]) select.addEventListener("change", requestUpdate);

export function open([service, caller]) {
  requested = {service, caller};
  setOptions(callerSelect, []);
  setOptions(methodSelect, []);
}

async function explain(service, key) {
  const [interfaceId, ordinal] = key.split(":");
  const message = {service, method: Number(ordinal), interfaceId};
  return (await query("explain", {node: callerSelect.value, message})).explanation;
}

export async function refresh({summary, isCurrent}) {
  if (!summary.services.length) throw new ApiError("not_found", "no services are running");
  setOptions(
    serviceSelect,
    summary.services.map(({name}) => [name, name]),
  );
  requested.service ??= summary.services.toSorted((a, b) => b.callerRate - a.callerRate)[0].name;
  const service = (serviceSelect.value = requested.service);
  methodNames ??= await loadMethodNames();
  const details = await fetchView("service", {service});
  if (!isCurrent()) return;
  renderCallerOptions(details);
  if (!callerSelect.value)
    throw new ApiError(
      "not_found",
      `each caller keeps its own scores, and no member of the cluster has called ${service}`,
    );
  const method = methodSelect.value || busiestMethodOf(await explain(service, anyMethod), details) || anyMethod;
  const explanation = await explain(service, method);
  const {inEffect} = await query("trafficPolicies", {node: callerSelect.value, message: {service}});
  if (!isCurrent()) return;
  renderTrafficPolicy(service, inEffect ?? []);
  renderMethodOptions(explanation);
  methodSelect.value = method;
  renderExplanation(explanation);
}
