// The Trace view: a waterfall of the recorded calls of one trace, with their attempts and their handlers' log lines.

import {ApiError, onDemand, queryAll} from "./api.js";
import {callsOf, describeStatus, findListedCall} from "./calls.js";
import {byId, element, setContent, setFacts, setText, setTextOrHide} from "./dom.js";
import {describeFailures, formatDuration, formatTime} from "./format.js";
import {formatTerms} from "./terms.js";
import {layOutTrace, segmentsOf} from "./trace_layout.js";

export const parent = "calls";
const maxCalls = 500;
let requestedId = ""; // A call ID or a trace ID.

const withContent = (node, content) => (setContent(node, content), node);
const capitalize = text => text.charAt(0).toUpperCase() + text.slice(1);
const note = (className, text) => text && element("p", {class: `note ${className}`, text});
const logNote = line => note("log", `${line.node} [${line.level}] ${line.message}`);

function createBar({attempt, start, micros}, totalMicros) {
  const bar = element("div", {class: "span"});
  bar.style.left = `${Math.min((100 * start) / totalMicros, 99.5)}%`;
  bar.style.width = `${(100 * micros) / totalMicros}%`;
  for (const segment of attempt ? segmentsOf(attempt) : [{kind: "call", micros}]) {
    const part = element("span", {class: segment.kind});
    part.style.flexGrow = Math.max(segment.micros, segment.kind === "network" ? 1 : 0);
    bar.append(part);
  }
  return element("div", {class: "track", "aria-hidden": "true"}, bar);
}

function describeTimes(attempt) {
  if (attempt.outcome !== "responded") return "";
  const [oneWay, ...atReplica] = segmentsOf(attempt)
    .slice(0, 4)
    .map(({micros}) => micros);
  const names = ["network", "queue", "execution", "awaiting"];
  const times = [2 * oneWay, ...atReplica].map((micros, i) => micros >= 1 && `${names[i]} ${formatDuration(micros)}`);
  return capitalize(times.filter(Boolean).join(", "));
}

function describeScore({score, terms, runnerUpScore}) {
  if (score < 0) return "";
  const sum = terms.length ? ` = ${formatTerms(terms)}` : "";
  return `${score.toFixed(3)}${sum}${runnerUpScore > 0 ? `; the runner-up had ${runnerUpScore.toFixed(3)}` : ""}`;
}

function createDetails({call, attempt}) {
  const facts = element("dl", {class: "facts"});
  setFacts(facts, [
    ["Call ID", call.name],
    ["Actor key", call.actorKey],
    ["User", call.user],
    ["Timeout", formatDuration(call.timeoutMicros)],
    ["Idempotency", call.idempotency],
    ["Policy", call.policy],
    ["Replica choice", attempt?.pickReason],
    ["Score", attempt && describeScore(attempt)],
    ["Next step", attempt?.nextStep],
    ["Recorded as", call.recordReason],
  ]);
  return element("details", {}, element("summary", {text: (attempt && describeTimes(attempt)) || "Details"}), facts);
}

/// Returns the notes that explain a row: its error, why it was hedged or retried, and its log lines.
function notesOf({call, attempt}, logLines) {
  const isWholeCall = !attempt || call.attempts.length === 1;
  const callNotes = isWholeCall
    ? [note("error", call.message), note("", call.resumption && `Resumes a stream: ${call.resumption}`)]
    : [];
  if (!attempt) return callNotes;
  const hasResponse = attempt.outcome === "responded";
  const isCancelled = !hasResponse && attempt.code === "CANCELLED";
  const startedAfter = formatDuration(attempt.startedMicros);
  return [
    note("reason", attempt.hedgeReason && `Hedge, sent after ${startedAfter} because ${attempt.hedgeReason}.`),
    isCancelled
      ? note("", "Cancelled, because its response was no longer needed.")
      : note("reason", !hasResponse && `${capitalize(attempt.outcomeDetail)}. ${capitalize(attempt.nextStep)}.`),
    ...callNotes,
    ...logLines.filter(line => line.span === attempt.span).map(logNote),
  ];
}

function labelOf({call, attempt, number}) {
  const method = {text: `${call.service}.${call.method}`, className: "method"};
  const replica = attempt && {text: attempt.node, route: ["node", attempt.node]};
  if (!attempt) return [method, {text: ` from ${call.caller}`, className: "hint"}];
  if (call.attempts.length === 1) return [method, {text: ` from ${call.caller} to `, className: "hint"}, replica];
  const isRedirect = call.attempts[number - 2]?.outcome === "redirected";
  return [
    `${number === 1 ? "First attempt" : attempt.hedgeReason ? "Hedge" : isRedirect ? "Redirect" : "Retry"} to `,
    replica,
  ];
}

function createRow(row, totalMicros, logLines) {
  const code = row.attempt && row.call.attempts.length > 1 ? row.attempt.code : row.call.code;
  const duration = {text: formatDuration(row.micros), className: "duration"};
  const node = element(
    "li",
    {class: row.call.name === requestedId ? "selected" : ""},
    element(
      "div",
      {class: "span-row"},
      withContent(element("span", {class: "label"}), labelOf(row)),
      createBar(row, totalMicros),
      withContent(element("span", {class: "result"}), [describeStatus(code), " ", duration]),
    ),
    element("div", {class: "notes"}, ...notesOf(row, logLines).filter(Boolean), createDetails(row)),
  );
  node.style.setProperty("--depth", row.depth);
  return node;
}

function renderAxis(totalMicros) {
  const ticks = [0, 0.5, 1].map(share => element("span", {text: share ? formatDuration(share * totalMicros) : "0"}));
  byId("trace-axis").replaceChildren(element("span"), element("div", {class: "ticks"}, ...ticks), element("span"));
}

function render({traceId, calls, logLines, failures}) {
  const rows = layOutTrace(calls.slice(0, maxCalls));
  const totalMicros = Math.max(1, ...rows.map(row => row.start + row.micros));
  const main = calls.find(call => call.name === requestedId) ?? rows[0]?.call;
  setText(byId("trace-title"), main ? `Trace of ${main.service}.${main.method}` : "Trace");
  setFacts(byId("trace-facts"), [
    [
      "Result",
      main && [
        describeStatus(main.code),
        ` after ${formatDuration(main.elapsedMicros)}, at ${formatTime(main.endedAt)}`,
      ],
    ],
    ["Trace ID", traceId],
  ]);
  byId("trace-partial").hidden = !rows.some(row => row.depth === 0 && row.call.parentSpan);
  const warnings = [
    describeFailures(failures),
    calls.length > maxCalls && `Only ${maxCalls} of ${calls.length} calls are shown.`,
  ];
  setTextOrHide(byId("trace-missing"), warnings.filter(Boolean).join(" "));
  renderAxis(totalMicros);
  byId("waterfall").replaceChildren(...rows.map(row => createRow(row, totalMicros, logLines)));
  const otherLines = logLines.filter(line => !rows.some(row => row.attempt?.span === line.span));
  const heading = element("h3", {text: "Log lines of calls that were not recorded"});
  byId("trace-logs").replaceChildren(...(otherLines.length ? [heading, ...otherLines.map(logNote)] : []));
}

async function findCall(id) {
  const listed = findListedCall(id);
  if (listed) return listed;
  const {responses, failures} = await queryAll("explainCall", {call: id});
  const [call] = callsOf(responses.map(([node, response]) => [node, {calls: [response.call]}]));
  if (call) return call;
  const errors = failures.filter(([, {code}]) => code !== "not_found");
  const rejection = errors.find(([, error]) => !error.isTransient);
  if (rejection) throw rejection[1];
  const message =
    `no running node has a record of the call ${id}. Only the caller keeps one, until newer calls replace it. ` +
    "If the caller was a command such as 'troupe call', its error message has all the details.";
  throw new ApiError("not_found", `${message} ${describeFailures(errors)}`.trimEnd());
}

const loadTrace = onDemand(async ({isCurrent}) => {
  const call = /^[0-9a-f]{32}$/.test(requestedId) ? null : await findCall(requestedId);
  const traceId = call?.trace ?? requestedId;
  const {responses, failures} = await queryAll("trace", {id: traceId});
  if (!isCurrent()) return;
  const calls = callsOf(responses);
  if (call && !calls.some(({name}) => name === call.name)) calls.push(call);
  const logLines = responses.flatMap(([node, response]) => response.logLines.map(line => ({...line, node})));
  if (!calls.length && !logLines.length)
    throw new ApiError("not_found", `no node has a record of the trace ${traceId}`);
  render({traceId, calls, logLines, failures});
});

export function open([id = ""]) {
  requestedId = id;
  setText(byId("trace-title"), "Trace");
}

export const refresh = loadTrace;
