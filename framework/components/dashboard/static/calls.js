// The Calls view: the outgoing calls that the nodes have recorded. Each one links to its trace.

import {onDemand, queryAll} from "./api.js";
import {byId, linkTo, setOptions, setTextOrHide} from "./dom.js";
import {describeFailures, formatDuration, formatTime} from "./format.js";
import {createTable, numberColumn} from "./table.js";

const adminServices = ["troupe.Admin", "troupe.ActorAdmin"];
const callsPerLoad = 2000; // The number of records to fetch, split among all nodes.

const kindSelect = byId("calls-kind");
const serviceSelect = byId("calls-service");
let selection = {};
let calls = [];

/// Adds the properties `caller` and `endedAt` to the calls in `responses`, and returns them as one list.
export const callsOf = (responses, now = Date.now()) =>
  responses.flatMap(([caller, {calls}]) =>
    calls.map(call => ({...call, caller, endedAt: now - Number(call.agoMicros) / 1000})),
  );

/// Returns a call from the list. A busy node may have dropped its own record by the time the user opens it.
export const findListedCall = id => calls.find(call => call.name === id);

export const describeStatus = code => ({
  text: code,
  status: code === "OK" ? "good" : code === "CANCELLED" ? "faint" : "bad",
});

/// Returns why a call failed or was retried, or else why it was recorded.
function describeCause({attempts, message, recordReason}) {
  const hedge = attempts.find(attempt => attempt.hedgeReason);
  if (message) return message;
  if (hedge) return `Hedged: ${hedge.hedgeReason}`;
  const failed = attempts.slice(0, -1).find(attempt => attempt.outcome !== "redirected");
  return failed ? `Retried after ${failed.node}: ${failed.outcomeDetail}` : recordReason;
}

const replicasOf = call => [...new Set(call.attempts.map(({node}) => node))].join(", ") || "–";

const showCalls = createTable(byId("calls-table"), {
  caption: "Recent calls, newest first",
  keyOf: call => call.name,
  emptyText: "No such calls have been recorded.",
  columns: [
    {title: "Method", content: call => ({text: `${call.service}.${call.method}`, route: ["trace", call.name]})},
    {title: "Completed", content: call => formatTime(call.endedAt)},
    {title: "Status", content: call => describeStatus(call.code)},
    numberColumn("Duration", call => formatDuration(call.elapsedMicros)),
    numberColumn("Attempts", call => call.attempts.length),
    {title: "Caller", content: call => call.caller},
    {title: "Actor key", content: call => ({text: call.actorKey || "–", className: "truncated"})},
    {title: "User", content: call => ({text: call.user || "–", className: "truncated"})},
    {title: "Replicas", content: replicasOf},
    {title: "Cause", className: "long", content: call => ({text: describeCause(call), className: "clamped"})},
  ],
});

function render() {
  const filter = byId("calls-filter").value.trim().toLowerCase();
  const textOf = call =>
    [call.method, call.code, call.caller, call.actorKey, call.user, replicasOf(call), describeCause(call)].join(" ");
  showCalls(calls.filter(call => textOf(call).toLowerCase().includes(filter)));
}

const loadCalls = onDemand(async ({summary, isCurrent}) => {
  const {kind, service} = selection;
  const limit = Math.min(200, Math.max(4, Math.floor(callsPerLoad / Math.max(summary.totals.nodes, 1))));
  const message = {service, limit, failedOnly: kind === "failed", retriedOnly: kind === "retried"};
  const {responses, failures} = await queryAll("calls", message);
  if (!isCurrent()) return;
  calls = callsOf(responses)
    .filter(call => service || !adminServices.includes(call.service))
    .sort((a, b) => b.endedAt - a.endedAt);
  render();
  setTextOrHide(byId("calls-missing"), describeFailures(failures));
});

for (const select of [kindSelect, serviceSelect])
  select.addEventListener("change", () => (location.hash = linkTo("calls", kindSelect.value, serviceSelect.value)));
byId("calls-filter").addEventListener("input", render);
byId("calls-search").addEventListener("submit", event => {
  event.preventDefault(); // The Content Security Policy forbids native form submission.
  location.hash = linkTo("trace", new FormData(event.target).get("id").trim());
});

export function open([kind, service = ""]) {
  selection = {kind: ["failed", "retried"].includes(kind) ? kind : "all", service};
  kindSelect.value = selection.kind;
}

export async function refresh(update) {
  const services = [...update.summary.services.map(({name}) => name), ...adminServices];
  setOptions(serviceSelect, [["", "All"], ...services.map(name => [name, name])]);
  serviceSelect.value = selection.service;
  await loadCalls(update);
}
