// The view of choices: how one node sees the replicas of a service, and why it prefers which.

import {ask, askAll, get} from "./api.js";
import {beginning, byId, element, keep, mark, options, row, say, sayOrHide} from "./dom.js";
import {order} from "./operator.js";
import {bar, showLegend, sumText} from "./terms.js";
import {adminService, duration, percent} from "./text.js";

const allAskedAtMost = 32; // members: each answers with all replicas
const methodKey = (interfaceId, ordinal) => `${interfaceId}:${ordinal}`;
const anyMethod = methodKey(0, 65535);

/// What decides; as framework/include/troupe/balancing/policies.def says it.
const rules = {
  dynamic_score: "The lowest score is chosen.",
  by_load: "The least load per capacity is chosen.",
  by_latency: "The least expected latency is chosen.",
  by_success_rate: "The fewest failures are chosen; among equals the least load.",
  round_robin: "Each is chosen in turn.",
  weighted: "Each is chosen in proportion to its static weight.",
  weighted_by_metrics: "Each is chosen in proportion to a weight that is measured.",
  random: "All are equally likely.",
  least_request: "Of two drawn at random, the one with fewer calls of this node in flight is chosen.",
  least_loaded: "Of two drawn at random, the one with less load per capacity is chosen.",
  peak_ewma: "Of two drawn at random, the one with less expected latency is chosen.",
  consistent_hash:
    "Calls with a key go to the key's owner unless that is too full; of the others the lowest score is chosen.",
  maglev: "Calls with a key go to the key's owner unless that is too full; of the others the lowest score is chosen.",
  prequal: "The fastest of those that are not among the fullest is chosen.",
  c3: "The lowest sum of network time and service time × queue³ is chosen.",
};

const service = byId("choosing-service");
const caller = byId("choosing-caller");
const method = byId("choosing-method");
const methodNames = new Map(); // by service: names by methodKey
let asked = ""; // the service whose callers are known
let callers = new Set();
let wanted = ""; // from the address
let shown = null;

const names = members => [...new Set(members)].sort((a, b) => a.localeCompare(b, "en", {numeric: true}));

/// Who calls a service sees it best; the others have measured nothing.
async function findCallers(name, members) {
  callers = new Set();
  if (members.length > allAskedAtMost) return;
  const {answers} = await askAll("explain", {service: name});
  for (const [node, {explanation}] of answers) if (explanation.methods.length) callers.add(node);
}

/// Explanations identify a method by interface id and ordinal. /openapi.json maps these to names.
async function learnMethods(name) {
  if (methodNames.has(name)) return;
  const {paths} = await get("/openapi.json");
  const known = {};
  for (const [path, {post}] of Object.entries(paths)) {
    const [, of, method] = path.split("/");
    if (of === name) known[methodKey(post["x-interface-id"], post["x-ordinal"])] = method;
  }
  methodNames.set(name, known);
}

const makeCandidate = () => {
  const terms = bar();
  const sum = element("span", {class: "hint"});
  return row(
    [["th"], ["td", "number"], ["td", "wide"], ["td", "number"], ["td", "number"], ["td", "long"]],
    ({one, scale}, cells) => {
      if (!terms.node.parentNode) cells[2].append(terms.node, sum);
      say(cells[0], one.node);
      say(cells[1], one.score.toFixed(3));
      terms.show(one.terms, scale);
      say(sum, sumText(one.terms));
      say(cells[3], percent(one.share));
      say(cells[4], String(one.inFlight));
      mark(cells[5], one.state === "healthy" ? "good" : one.state.startsWith("ejected") ? "bad" : "warn", one.state);
    },
  );
};

const firstCandidates = beginning(byId("candidates-more"), 50, draw);

function draw() {
  if (!shown) return;
  const {candidates, policy, isDefault} = shown;
  const rule = policy === "owner" ? "Each call goes to the owner of its key." : (rules[policy] ?? rules.dynamic_score);
  const sorted = [...candidates].sort((a, b) => a.score - b.score);
  // One that is ejected has many times the others' score: it would leave them no room to differ.
  const median = sorted[Math.floor((sorted.length - 1) / 2)]?.score;
  const scale = Math.min(sorted.at(-1)?.score, 2 * median) || 1;
  keep(
    byId("candidates"),
    firstCandidates(sorted).map(one => ({one, scale})),
    ({one}) => `${one.node} ${one.address}`,
    makeCandidate,
  );
  showLegend(byId("choosing-legend"), candidates[0]?.terms ?? []);
  say(
    byId("choosing-policy"),
    `Policy ${policy}${isDefault ? ", the default" : ""}. ${rule}`,
  );
  sayOrHide(byId("choosing-none"), candidates.length ? "" : `${caller.value} knows no replica of ${service.value}.`);
}

function showMethods(explanation) {
  const known = methodNames.get(service.value) ?? {};
  const named = entry => known[methodKey(entry.interfaceId, entry.method)] ?? `method ${entry.method}`;
  const times = explanation.methods.map(one => [
    methodKey(one.interfaceId, one.method),
    `${named(one)}: p50 ${duration(one.medianMicros)}, p99 ${duration(one.p99Micros)}`,
  ]);
  options(method, [[anyMethod, `first measured: ${named(explanation)}`], ...times]);
}

options(byId("policy-name"), [["", "As declared"], ...Object.keys(rules).map(name => [name, name])]);
byId("policy-set").addEventListener("click", () => {
  const name = byId("policy-name").value;
  const node = byId("policy-callers").value || caller.value;
  const who = node === "*" ? "All callers choose" : `${node} chooses`;
  const done = `${who} replicas of ${service.value} ${name ? `by ${name}` : "as declared"} from now on.`;
  order("policy", () => ({node, message: {service: service.value, ...(name && {name})}, done}));
});

export function open(name) {
  if (name) wanted = name;
}

export async function refresh(members) {
  const alive = members.filter(one => one.state === "alive");
  const services = names(alive.flatMap(one => one.services)).filter(name => name !== adminService);
  options(
    service,
    services.map(name => [name, name]),
  );
  if (services.includes(wanted)) service.value = wanted;
  wanted = "";
  if (!service.value) return sayOrHide(byId("choosing-none"), "Nobody serves anything yet.");
  const name = service.value;
  const isNew = asked !== name;
  if (isNew) await Promise.all([findCallers(name, members), learnMethods(name)]);
  asked = name;
  const [first, others] = [true, false].map(calls =>
    names(alive.map(one => one.name)).filter(name => callers.has(name) === calls),
  );
  options(caller, [...first.map(name => [name, `${name} (calls it)`]), ...others.map(name => [name, name])]);
  if (isNew && first.length) caller.value = first[0];
  const [interfaceId, ordinal] = (isNew ? anyMethod : method.value || anyMethod).split(":");
  const message = {service: service.value, method: Number(ordinal), interfaceId};
  const of = [service.value, caller.value].join();
  const {explanation} = await ask("explain", {node: caller.value, message});
  if (of !== [service.value, caller.value].join()) return; // somebody has chosen another one meanwhile
  shown = explanation;
  showMethods(explanation);
  if (isNew) method.value = anyMethod;
  draw();
}
