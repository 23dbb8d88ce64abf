// The view of recent calls: what each node remembers of those it made, and every attempt of the one that is open.

import {askAll, Refusal} from "./api.js";
import {beginning, byId, element, keep, mark, options, row, say, sayOrHide} from "./dom.js";
import {sumText} from "./terms.js";
import {adminService, clock, count, duration} from "./text.js";

const keptAtMost = 2000; // calls
const answeredAtMost = 2000; // calls at a time, of all nodes together

const all = new Map(); // by name: calls with `by` and `endedAt`; the newest last
let selected = ""; // a call's name
let shown = null;
let madeFor = new Map(); // by the spans of attempts: the calls that were made in their execution, of the selected one's trace

const service = byId("calls-service");
const failedOnly = byId("calls-failed");

const kindOf = code => (code === "OK" ? "good" : "bad");

const makeCall = ({name}) => {
  const link = element("a", {href: `#calls/${encodeURIComponent(name)}`});
  return row([["td"], ["th"], ["td"], ["td", "number"], ["td", "number"], ["td"], ["td", "reason"]], (call, cells) => {
    if (!link.parentNode) {
      cells[1].append(link);
      say(link, `${call.service}.${call.method}`);
      say(cells[0], clock(call.endedAt));
      mark(cells[2], kindOf(call.code), call.code);
      say(cells[3], duration(call.elapsedMicros));
      say(cells[4], String(call.attempts.length));
      say(cells[5], call.by);
      say(cells[6], call.recordReason);
    }
    link.closest("tr").classList.toggle("selected", call.name === selected);
    call.name === selected ? link.setAttribute("aria-current", "true") : link.removeAttribute("aria-current");
  });
};

function attemptText(one, number) {
  const facts = [
    ["Chosen", one.pickReason],
    ["Outcome", one.outcomeDetail],
    ["Then", one.nextStep],
  ];
  if (one.score >= 0) {
    const next = one.runnerUpScore > 0 ? `, the next best had ${one.runnerUpScore.toFixed(3)}` : "";
    const terms = one.terms.length ? ` = ${sumText(one.terms)}` : "";
    facts.splice(1, 0, [
      "Score",
      `${one.score.toFixed(3)}${terms}${next}${one.candidates ? `; ${count(one.candidates, "candidate")}` : ""}`,
    ]);
  }
  return {title: `${number}. ${one.node || one.address}`, facts: facts.filter(([, text]) => text)};
}

const madeLink = call =>
  element("a", {
    href: `#calls/${encodeURIComponent(call.name)}`,
    text: `${call.service}.${call.method}, ${call.code} after ${duration(call.elapsedMicros)}`,
  });

/// A line of the waterfall: when it began and ended within the call, and why.
function attemptItem(call, one, number) {
  const whole = Math.max(Number(call.elapsedMicros), 1);
  const [start, took] = [one.startedMicros, one.elapsedMicros].map(Number);
  const {title, facts} = attemptText(one, number);
  const state = element("span");
  mark(state, kindOf(one.code), one.code === "OK" ? "OK" : one.code || one.outcome);
  const span = element("span", {class: `span ${kindOf(one.code)}`});
  span.style.left = `${Math.min((100 * start) / whole, 99)}%`;
  span.style.width = `${Math.min((100 * took) / whole, 100 - Math.min((100 * start) / whole, 99))}%`;
  return element(
    "li",
    {},
    element(
      "div",
      {class: "attempt"},
      element("strong", {text: title}),
      state,
      element("span", {class: "hint", text: `${start ? `after ${duration(start)}, ` : ""}took ${duration(took)}`}),
    ),
    element("div", {class: "track", "aria-hidden": "true"}, span),
    element(
      "dl",
      {},
      ...facts.flatMap(([name, text]) => [element("dt", {text: name}), element("dd", {text})]),
      ...(madeFor.get(one.span) ?? []).flatMap(made => [element("dt", {text: "Called"}), element("dd", {}, madeLink(made))]),
    ),
  );
}

function drawSelected() {
  const call = all.get(selected);
  byId("call").hidden = !selected;
  if (!selected || call === shown) return;
  shown = call;
  say(byId("call-title"), call ? `${call.service}.${call.method}` : selected);
  if (!call) {
    say(byId("call-result"), "No node remembers this call.");
    say(byId("call-facts"), "");
    return byId("attempts").replaceChildren();
  }
  mark(
    byId("call-result"),
    kindOf(call.code),
    `${call.code} after ${duration(call.elapsedMicros)} of ${duration(call.timeoutMicros)}${call.message ? `: ${call.message}` : ""}`,
  );
  say(
    byId("call-facts"),
    [
      `called by ${call.by} at ${clock(call.endedAt)}`,
      `idempotency ${call.idempotency}`,
      `policy ${call.policy}`,
      `kept because: ${call.recordReason}`,
      call.resumption && `goes on with the stream of ${call.resumption}`,
      call.name,
    ]
      .filter(Boolean)
      .join(" · "),
  );
  byId("attempts").replaceChildren(...call.attempts.map((one, i) => attemptItem(call, one, i + 1)));
}

const firstCalls = beginning(byId("calls-more"), 50, draw);

function draw() {
  const fitting = [...all.values()]
    .reverse()
    .filter(
      call =>
        (service.value ? call.service === service.value : call.service !== adminService) &&
        (!failedOnly.checked || call.code !== "OK"),
    );
  keep(byId("call-rows"), firstCalls(fitting), call => call.name, makeCall);
  sayOrHide(
    byId("calls-none"),
    fitting.length ? "" : failedOnly.checked ? "No call has failed." : "Nobody has called anything yet.",
  );
  drawSelected();
}

function learn(answers) {
  const fresh = answers.flatMap(([by, {calls}]) =>
    calls
      .filter(({name}) => !all.has(name))
      .map(call => ({...call, by, endedAt: Date.now() - Number(call.agoMicros) / 1000})),
  );
  if (!fresh.length) return;
  const sorted = [...all.values(), ...fresh].sort((a, b) => a.endedAt - b.endedAt).slice(-keptAtMost);
  all.clear();
  for (const call of sorted) all.set(call.name, call);
}

async function learnTrace(name) {
  const trace = all.get(name)?.trace;
  madeFor = new Map();
  if (!trace) return;
  const {answers} = await askAll("trace", {id: trace}).catch(() => ({answers: []}));
  learn(answers);
  if (name !== selected) return;
  for (const call of answers.flatMap(([, {calls}]) => calls))
    madeFor.set(call.parentSpan, [...(madeFor.get(call.parentSpan) ?? []), call]);
  shown = null;
}

export async function open(name = "") {
  const before = selected;
  selected = name;
  if (name && !all.has(name)) {
    const {answers} = await askAll("explainCall", {call: name}).catch(() => ({answers: []}));
    learn(answers.map(([node, {call}]) => [node, {calls: [call]}]));
  }
  await learnTrace(name);
  draw();
  if (name) byId("call-title").focus({preventScroll: matchMedia("(min-width: 1100px)").matches});
  else if (before) document.querySelector(`#call-rows a[href$="${CSS.escape(before)}"]`)?.focus();
}

service.addEventListener("change", draw);
failedOnly.addEventListener("change", draw);

export async function refresh(members) {
  const services = [...new Set(members.flatMap(one => one.services))].filter(name => name !== adminService).sort();
  options(service, [["", "all"], ...services.map(name => [name, name]), [adminService, adminService]]);
  const limit = Math.min(200, Math.max(4, Math.floor(answeredAtMost / Math.max(members.length, 1))));
  const {answers, missing} = await askAll("calls", {service: service.value, limit});
  learn(answers);
  draw();
  const denial = missing.map(([, error]) => error).find(error => error.code === "permission_denied");
  if (denial && !answers.length) throw new Refusal(denial.code, `this view needs an operator's token (${denial.message})`);
}
