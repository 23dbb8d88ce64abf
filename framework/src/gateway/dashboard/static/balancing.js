// The Load balancing view: shows how one calling node scores the replicas of a service, and sets its policy.

import {get, query, queryAll} from "./api.js";
import {byId, element, paginate, renderList, setOptions, setStatus, setText, setTextOrHide, tableRow} from "./dom.js";
import {runAction} from "./operator.js";
import {createScoreBar, formatTerms, renderLegend} from "./terms.js";
import {adminService, formatDuration, formatPercent} from "./format.js";

const maxNodesToScan = 32; // In larger clusters, asking every node whether it calls the service is too costly.
const methodKey = (interfaceId, ordinal) => `${interfaceId}:${ordinal}`;
const anyMethod = methodKey(0, 65535);

const hashingDescription =
  "Sends a call with an affinity key to the key's owner, unless the owner is overloaded. " +
  "Other calls go to the replica with the lowest score.";

/// The built-in policies. Keep this list in sync with framework/include/troupe/balancing/policies.def.
const policyDescriptions = {
  dynamic_score: "Picks the replica with the lowest score.",
  by_load: "Picks the replica with the lowest load relative to its capacity.",
  by_latency: "Picks the replica with the lowest expected latency.",
  by_success_rate: "Picks the replica with the highest success rate, and breaks ties by load.",
  round_robin: "Picks each replica in turn.",
  weighted: "Picks replicas in proportion to their static weights.",
  weighted_by_metrics: "Picks replicas in proportion to weights computed from capacity, success rate and speed.",
  random: "Picks a replica uniformly at random.",
  least_request: "Samples two replicas and picks the one with fewer calls in flight from this node.",
  least_loaded: "Samples two replicas and picks the one with the lower load relative to its capacity.",
  peak_ewma: "Samples two replicas and picks the one with the lower expected latency.",
  consistent_hash: hashingDescription,
  maglev: hashingDescription,
  prequal: "Excludes the most heavily loaded replicas and picks the fastest of the rest.",
  c3: "Picks the replica with the lowest value of network latency + service time × queue length³.",
};

const serviceSelect = byId("balancing-service");
const callerSelect = byId("balancing-caller");
const methodSelect = byId("balancing-method");
const methodNames = new Map(); // Maps a service to its method names, which are indexed by `methodKey`.
let loadedService = ""; // The service whose calling nodes are listed in `callers`.
let callers = new Set();
let preselectedService = ""; // The service named in the URL.
let currentExplanation = null;

const sortedUnique = names => [...new Set(names)].sort((a, b) => a.localeCompare(b, "en", {numeric: true}));

/// Finds the nodes that call a service. Only these nodes have measurements of its replicas.
async function findCallers(service, members) {
  callers = new Set();
  if (members.length > maxNodesToScan) return;
  const {responses} = await queryAll("explain", {service});
  for (const [node, {explanation}] of responses) if (explanation.methods.length) callers.add(node);
}

/// Loads method names from /openapi.json, because explanations identify a method only by interface id and ordinal.
async function loadMethodNames(service) {
  if (methodNames.has(service)) return;
  const {paths} = await get("/openapi.json");
  const names = {};
  for (const [path, {post}] of Object.entries(paths)) {
    const [, pathService, method] = path.split("/");
    if (pathService === service) names[methodKey(post["x-interface-id"], post["x-ordinal"])] = method;
  }
  methodNames.set(service, names);
}

const createCandidateRow = () => {
  const bar = createScoreBar();
  const formula = element("span", {class: "hint"});
  return tableRow(
    [["th"], ["td", "number"], ["td", "wide"], ["td", "number"], ["td", "number"], ["td", "long"]],
    ({candidate, scale}, cells) => {
      if (!bar.node.parentNode) cells[2].append(bar.node, formula);
      setText(cells[0], candidate.node);
      setText(cells[1], candidate.score.toFixed(3));
      bar.update(candidate.terms, scale);
      setText(formula, formatTerms(candidate.terms));
      setText(cells[3], formatPercent(candidate.share));
      setText(cells[4], String(candidate.inFlight));
      const {state} = candidate;
      setStatus(cells[5], state === "healthy" ? "good" : state.startsWith("ejected") ? "bad" : "warn", state);
    },
  );
};

const visibleCandidates = paginate(byId("candidates-more"), 50, render);

function render() {
  if (!currentExplanation) return;
  const {candidates, policy, isDefault} = currentExplanation;
  const description =
    policy === "owner"
      ? "Sends each call to the owner of its key."
      : (policyDescriptions[policy] ?? policyDescriptions.dynamic_score);
  const sorted = [...candidates].sort((a, b) => a.score - b.score);
  // Cap the scale at twice the median. Otherwise an ejected replica's high score would flatten all other bars.
  const median = sorted[Math.floor((sorted.length - 1) / 2)]?.score;
  const scale = Math.min(sorted.at(-1)?.score, 2 * median) || 1;
  renderList(
    byId("candidates"),
    visibleCandidates(sorted).map(candidate => ({candidate, scale})),
    ({candidate}) => `${candidate.node} ${candidate.address}`,
    createCandidateRow,
  );
  renderLegend(byId("balancing-legend"), candidates[0]?.terms ?? []);
  setText(byId("balancing-policy"), `Policy: ${policy}${isDefault ? " (default)" : ""}. ${description}`);
  setTextOrHide(
    byId("balancing-none"),
    candidates.length ? "" : `${callerSelect.value} has not discovered any replicas of ${serviceSelect.value}.`,
  );
}

function renderMethodOptions(explanation) {
  const names = methodNames.get(serviceSelect.value) ?? {};
  const nameOf = entry => names[methodKey(entry.interfaceId, entry.method)] ?? `method ${entry.method}`;
  const options = explanation.methods.map(stats => [
    methodKey(stats.interfaceId, stats.method),
    `${nameOf(stats)}: p50 ${formatDuration(stats.medianMicros)}, p99 ${formatDuration(stats.p99Micros)}`,
  ]);
  setOptions(methodSelect, [[anyMethod, `Automatic (${nameOf(explanation)})`], ...options]);
}

setOptions(byId("policy-name"), [["", "No override"], ...Object.keys(policyDescriptions).map(name => [name, name])]);
byId("policy-set").addEventListener("click", () => {
  const name = byId("policy-name").value;
  const node = byId("policy-callers").value || callerSelect.value;
  const target = `${serviceSelect.value} on ${node === "*" ? "all callers" : node}`;
  const successText = name ? `Set the policy for ${target} to ${name}.` : `Removed the policy override for ${target}.`;
  runAction("policy", () => ({node, message: {service: serviceSelect.value, ...(name && {name})}, successText}));
});

export function open(service) {
  if (service) preselectedService = service;
}

export async function refresh(members) {
  const alive = members.filter(member => member.state === "alive");
  const services = sortedUnique(alive.flatMap(member => member.services)).filter(name => name !== adminService);
  setOptions(
    serviceSelect,
    services.map(name => [name, name]),
  );
  if (services.includes(preselectedService)) serviceSelect.value = preselectedService;
  preselectedService = "";
  if (!serviceSelect.value) return setTextOrHide(byId("balancing-none"), "No services are running.");
  const service = serviceSelect.value;
  const isNewService = loadedService !== service;
  if (isNewService) await Promise.all([findCallers(service, members), loadMethodNames(service)]);
  loadedService = service;
  const [activeCallers, otherNodes] = [true, false].map(isCaller =>
    sortedUnique(alive.map(member => member.name)).filter(name => callers.has(name) === isCaller),
  );
  setOptions(callerSelect, [
    ...activeCallers.map(name => [name, `${name} (calls this service)`]),
    ...otherNodes.map(name => [name, name]),
  ]);
  if (isNewService && activeCallers.length) callerSelect.value = activeCallers[0];
  const [interfaceId, ordinal] = (isNewService ? anyMethod : methodSelect.value || anyMethod).split(":");
  const message = {service: serviceSelect.value, method: Number(ordinal), interfaceId};
  const selection = [serviceSelect.value, callerSelect.value].join();
  const {explanation} = await query("explain", {node: callerSelect.value, message});
  // Discard the response if the user changed the selection while the request was in flight.
  if (selection !== [serviceSelect.value, callerSelect.value].join()) return;
  currentExplanation = explanation;
  renderMethodOptions(explanation);
  if (isNewService) methodSelect.value = anyMethod;
  render();
}
