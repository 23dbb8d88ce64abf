// The view of members: who is there, problems first, and what happened to them.

import {inquire} from "./dialog.js";
import {beginning, byId, element, keep, mark, row, say, sayOrHide} from "./dom.js";
import {orderButton} from "./operator.js";
import {adminService, age, clock, count, duration} from "./text.js";

const eventsKept = 256; // as many as a node keeps
let members = [];
let events = []; // newest first

/// The worst first; up to `degraded` they are problems.
const ranks = {dead: 0, suspect: 1, degraded: 2, changing: 3, ready: 4, left: 5};
function rank(one) {
  if (one.state !== "alive") return ranks[one.state] ?? 0;
  if (one.degraded || one.workerLag > 0 || one.stuckServices?.length) return ranks.degraded;
  return one.mode === "ready" ? ranks.ready : ranks.changing;
}
export const problemsOf = all => all.filter(one => rank(one) <= ranks.degraded).length;

const stateKinds = {alive: "good", suspect: "warn", dead: "bad", left: "faint"};
const lags = [
  "",
  "work waits a little for its workers",
  "work waits long for its workers",
  "its workers get nothing done",
];

function remark(one) {
  const all = [];
  if (one.reporter) all.push(`${one.state === "dead" ? "declared dead" : "suspected"} by ${one.reporter}`);
  if (one.degraded) all.push(`its packets get lost, say ${one.lossReporters.join(", ")}`);
  else if (one.lossReporters?.length) all.push(`packets lost, says ${one.lossReporters.join(", ")}`);
  for (const service of one.stuckServices ?? []) all.push(`${service} is stuck`);
  if (one.workerLag > 0) all.push(lags[one.workerLag] ?? `worker lag ${one.workerLag}`);
  return all.join("; ") || "–";
}

async function confirmDrain(node) {
  const done = `${node} finishes what it has, leaves and ends.`;
  const {answer} = await inquire({title: `Drain ${node}?`, text: done, buttons: [["drain", "Drain"]]});
  return answer && {node, message: {reason: "an order on the gateway's page"}, done};
}

const makeMember = ({name}) => {
  const button = orderButton("Drain", name, "drain", () => confirmDrain(name));
  return row(
    [
      ["th"],
      ["td"],
      ["td"],
      ["td", "long"],
      ["td", "long"],
      ["td"],
      ["td", "number"],
      ["td", "number"],
      ["td", "faint"],
      ["td"],
    ],
    (one, cells) => {
      say(cells[0], one.name);
      mark(cells[1], stateKinds[one.state] ?? "warn", one.state);
      const isThere = one.state === "alive" || one.state === "suspect";
      isThere && one.mode !== "ready" ? mark(cells[2], "warn", one.mode) : say(cells[2], isThere ? one.mode : "–");
      say(cells[3], remark(one));
      say(cells[4], one.services.filter(name => name !== adminService).join(", ") || "–");
      say(cells[5], one.zone || "–");
      say(cells[6], duration(one.roundTripMicros));
      say(cells[7], age(one.sinceMicros));
      say(cells[8], one.address);
      if (!button.parentNode) cells[9].append(button);
      button.hidden = one.state !== "alive" || one.mode === "draining";
    },
  );
};

const firstMembers = beginning(byId("members-more"), 100, draw);
const firstEvents = beginning(byId("events-more"), 30, draw);

const eventKinds = {
  joined: "good",
  refuted: "good",
  suspected: "warn",
  died: "bad",
  left: "faint",
  forgotten: "faint",
  changed: "faint",
};
function eventText(one) {
  const serving = one.services > 1 ? `, ${count(one.services - 1, "service")}` : ""; // besides troupe.Admin
  const by = one.reporter ? ` by ${one.reporter}` : "";
  switch (one.kind) {
    case "joined":
      return `joined: ${one.mode}${serving}`;
    case "suspected":
      return `was suspected${by}`;
    case "refuted":
      return "refuted the suspicion";
    case "died":
      return `died${one.reporter ? `, says ${one.reporter}` : ""}`;
    case "left":
      return "left";
    case "forgotten":
      return "was forgotten";
    case "changed": {
      const trouble = `${one.degraded ? ", degraded" : ""}${one.workerLag ? `, worker lag ${one.workerLag}` : ""}`;
      return `is ${one.state === "alive" ? one.mode : one.state}${serving}${trouble}`;
    }
    default:
      return one.kind;
  }
}

function makeEvent(one) {
  const sign = element("span");
  mark(sign, eventKinds[one.kind] ?? "faint", "");
  const node = element(
    "li",
    {},
    element("time", {datetime: new Date(one.at).toISOString(), text: clock(one.at)}),
    sign,
    element("span", {}, element("strong", {text: one.name}), ` ${eventText(one)}`),
  );
  return {node, show() {}};
}

function draw() {
  const wanted = byId("members-filter").value.trim().toLowerCase();
  const fitting = members.filter(one =>
    [one.name, one.zone, ...one.services].some(text => text.toLowerCase().includes(wanted)),
  );
  keep(byId("member-rows"), firstMembers(fitting), one => `${one.name} ${one.id}`, makeMember);
  const wrong = problemsOf(members);
  const there = members.filter(one => one.state !== "left").length;
  say(byId("members-summary"), `${count(there, "member")}, ${wrong ? `${wrong} with a problem` : "no problems"}`);
  keep(byId("events"), firstEvents(events), one => one.number, makeEvent);
  byId("events-none").hidden = events.length > 0;
}

byId("members-filter").addEventListener("input", draw);

/// One of those that the gateway's node keeps; they come in their order, and again from the first whenever the page
/// begins to listen.
export function note(event) {
  if (events.length && Number(event.number) <= Number(events[0].number)) events = [];
  events.unshift({...event, at: Date.now() - Number(event.agoMicros) / 1000});
  events.length = Math.min(events.length, eventsKept);
}

export function refresh(all, seeds = []) {
  sayOrHide(byId("seeds"), seeds.map(one => `The seed ${one.address} does not answer: ${one.error}`).join(" "));
  const named = (a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, "en", {numeric: true});
  members = [...all].sort(named);
  draw();
}
