// The Calls view: the outgoing calls that each node has recorded, and the attempts of the selected call.

import {ApiError, queryAll} from "./api.js";
import {byId, element, paginate, renderList, setOptions, setStatus, setText, setTextOrHide, tableRow} from "./dom.js";
import {formatTerms} from "./terms.js";
import {adminService, formatDuration, formatTime, pluralize} from "./format.js";

const maxStoredCalls = 2000;
const callsPerRefresh = 2000; // The number of call records to fetch, split among all nodes.

const callsById = new Map(); // Oldest first. Each call has the additional properties `caller` and `endedAt`.
let selectedId = "";
let renderedCall = null;
let callsByParentSpan = new Map(); // The calls in the selected call's trace, by the attempt that caused them.

const serviceSelect = byId("calls-service");
const failedOnly = byId("calls-failed");

const statusKind = code => (code === "OK" ? "good" : "bad");

const createCallRow = ({name}) => {
  const link = element("a", {href: `#calls/${encodeURIComponent(name)}`});
  const columns = [["td"], ["th"], ["td"], ["td", "number"], ["td", "number"], ["td"], ["td", "reason"]];
  return tableRow(columns, (call, cells) => {
    if (!link.parentNode) {
      cells[1].append(link);
      setText(link, `${call.service}.${call.method}`);
      setText(cells[0], formatTime(call.endedAt));
      setStatus(cells[2], statusKind(call.code), call.code);
      setText(cells[3], formatDuration(call.elapsedMicros));
      setText(cells[4], String(call.attempts.length));
      setText(cells[5], call.caller);
      setText(cells[6], call.recordReason);
    }
    link.closest("tr").classList.toggle("selected", call.name === selectedId);
    call.name === selectedId ? link.setAttribute("aria-current", "true") : link.removeAttribute("aria-current");
  });
};

function describeAttempt(attempt, number) {
  const details = [
    ["Pick reason", attempt.pickReason],
    ["Outcome", attempt.outcomeDetail],
    ["Next step", attempt.nextStep],
  ];
  if (attempt.score >= 0) {
    const terms = attempt.terms.length ? ` = ${formatTerms(attempt.terms)}` : "";
    const runnerUp = attempt.runnerUpScore > 0 ? `; runner-up ${attempt.runnerUpScore.toFixed(3)}` : "";
    const candidates = attempt.candidates ? `; ${pluralize(attempt.candidates, "candidate")}` : "";
    details.splice(1, 0, ["Score", `${attempt.score.toFixed(3)}${terms}${runnerUp}${candidates}`]);
  }
  return {title: `${number}. ${attempt.node || attempt.address}`, details: details.filter(([, text]) => text)};
}

const createCallLink = call =>
  element("a", {
    href: `#calls/${encodeURIComponent(call.name)}`,
    text: `${call.service}.${call.method}, ${call.code} after ${formatDuration(call.elapsedMicros)}`,
  });

/// Creates one entry of the waterfall chart, which shows when an attempt ran within its call, and its details.
function createAttemptItem(call, attempt, number) {
  const callMicros = Math.max(Number(call.elapsedMicros), 1);
  const [start, elapsed] = [attempt.startedMicros, attempt.elapsedMicros].map(Number);
  const {title, details} = describeAttempt(attempt, number);
  const status = element("span");
  setStatus(status, statusKind(attempt.code), attempt.code === "OK" ? "OK" : attempt.code || attempt.outcome);
  const span = element("span", {class: `span ${statusKind(attempt.code)}`});
  const leftPercent = Math.min((100 * start) / callMicros, 99);
  span.style.left = `${leftPercent}%`;
  span.style.width = `${Math.min((100 * elapsed) / callMicros, 100 - leftPercent)}%`;
  const timing = `${start ? `started after ${formatDuration(start)}, ` : ""}took ${formatDuration(elapsed)}`;
  return element(
    "li",
    {},
    element(
      "div",
      {class: "attempt"},
      element("strong", {text: title}),
      status,
      element("span", {class: "hint", text: timing}),
    ),
    element("div", {class: "track", "aria-hidden": "true"}, span),
    element(
      "dl",
      {},
      ...details.flatMap(([name, text]) => [element("dt", {text: name}), element("dd", {text})]),
      ...(callsByParentSpan.get(attempt.span) ?? []).flatMap(child => [
        element("dt", {text: "Child call"}),
        element("dd", {}, createCallLink(child)),
      ]),
    ),
  );
}

function renderSelectedCall() {
  const call = callsById.get(selectedId);
  byId("call").hidden = !selectedId;
  if (!selectedId || call === renderedCall) return;
  renderedCall = call;
  setText(byId("call-title"), call ? `${call.service}.${call.method}` : selectedId);
  if (!call) {
    setText(byId("call-result"), "No node has a record of this call.");
    setText(byId("call-details"), "");
    return byId("attempts").replaceChildren();
  }
  const timing = `after ${formatDuration(call.elapsedMicros)} (timeout ${formatDuration(call.timeoutMicros)})`;
  const message = call.message ? `: ${call.message}` : "";
  setStatus(byId("call-result"), statusKind(call.code), `${call.code} ${timing}${message}`);
  setText(
    byId("call-details"),
    [
      `Caller: ${call.caller}`,
      `Completed: ${formatTime(call.endedAt)}`,
      `Idempotency: ${call.idempotency}`,
      `Policy: ${call.policy}`,
      `Record reason: ${call.recordReason}`,
      call.resumption && `Resumed stream: ${call.resumption}`,
      `Call ID: ${call.name}`,
    ]
      .filter(Boolean)
      .join(" · "),
  );
  byId("attempts").replaceChildren(...call.attempts.map((attempt, i) => createAttemptItem(call, attempt, i + 1)));
}

const visibleCalls = paginate(byId("calls-more"), 50, render);

function render() {
  const matches = [...callsById.values()]
    .reverse()
    .filter(
      call =>
        (serviceSelect.value ? call.service === serviceSelect.value : call.service !== adminService) &&
        (!failedOnly.checked || call.code !== "OK"),
    );
  renderList(byId("call-rows"), visibleCalls(matches), call => call.name, createCallRow);
  setTextOrHide(
    byId("calls-none"),
    matches.length ? "" : failedOnly.checked ? "No failed calls have been recorded." : "No calls have been recorded.",
  );
  renderSelectedCall();
}

function storeCalls(responses) {
  const newCalls = responses.flatMap(([caller, {calls}]) =>
    calls
      .filter(({name}) => !callsById.has(name))
      .map(call => ({...call, caller, endedAt: Date.now() - Number(call.agoMicros) / 1000})),
  );
  if (!newCalls.length) return;
  const sorted = [...callsById.values(), ...newCalls].sort((a, b) => a.endedAt - b.endedAt).slice(-maxStoredCalls);
  callsById.clear();
  for (const call of sorted) callsById.set(call.name, call);
}

async function loadTrace(callId) {
  const trace = callsById.get(callId)?.trace;
  callsByParentSpan = new Map();
  if (!trace) return;
  const {responses} = await queryAll("trace", {id: trace}).catch(() => ({responses: []}));
  storeCalls(responses);
  if (callId !== selectedId) return;
  for (const call of responses.flatMap(([, {calls}]) => calls))
    callsByParentSpan.set(call.parentSpan, [...(callsByParentSpan.get(call.parentSpan) ?? []), call]);
  renderedCall = null;
}

export async function open(callId = "") {
  const previousId = selectedId;
  selectedId = callId;
  if (callId && !callsById.has(callId)) {
    const {responses} = await queryAll("explainCall", {call: callId}).catch(() => ({responses: []}));
    storeCalls(responses.map(([node, {call}]) => [node, {calls: [call]}]));
  }
  await loadTrace(callId);
  render();
  if (callId) byId("call-title").focus({preventScroll: matchMedia("(min-width: 1100px)").matches});
  else if (previousId) document.querySelector(`#call-rows a[href$="${CSS.escape(previousId)}"]`)?.focus();
}

serviceSelect.addEventListener("change", render);
failedOnly.addEventListener("change", render);

export async function refresh(members) {
  const services = [...new Set(members.flatMap(member => member.services))]
    .filter(name => name !== adminService)
    .sort();
  setOptions(serviceSelect, [["", "All"], ...services.map(name => [name, name]), [adminService, adminService]]);
  const limit = Math.min(200, Math.max(4, Math.floor(callsPerRefresh / Math.max(members.length, 1))));
  const {responses, failures} = await queryAll("calls", {service: serviceSelect.value, limit});
  storeCalls(responses);
  render();
  const denial = failures.map(([, error]) => error).find(error => error.code === "permission_denied");
  if (denial && !responses.length)
    throw new ApiError(denial.code, `this view requires an operator token (${denial.message})`);
}
