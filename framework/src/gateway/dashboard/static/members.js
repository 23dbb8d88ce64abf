// The Members view: the cluster's members, unhealthy ones first, and the history of membership events.

import {showDialog} from "./dialog.js";
import {byId, element, paginate, renderList, setStatus, setText, setTextOrHide, tableRow} from "./dom.js";
import {actionButton} from "./operator.js";
import {adminService, formatAge, formatDuration, formatTime, pluralize} from "./format.js";

const maxEvents = 256; // Matches the number of membership events that a node keeps.
let members = [];
let events = []; // Newest first.

/// The sort order of members. Ranks up to and including `degraded` count as unhealthy.
const ranks = {dead: 0, suspect: 1, degraded: 2, changing: 3, ready: 4, left: 5};
function rankOf(member) {
  if (member.state !== "alive") return ranks[member.state] ?? 0;
  if (member.degraded || member.workerLag > 0 || member.stuckServices?.length) return ranks.degraded;
  if (member.unreadyServices?.some(service => service.state !== "starting")) return ranks.degraded;
  return member.mode === "ready" ? ranks.ready : ranks.changing;
}
export const countUnhealthy = list => list.filter(member => rankOf(member) <= ranks.degraded).length;

const stateKinds = {alive: "good", suspect: "warn", dead: "bad", left: "faint"};
const workerLagDescriptions = [
  "",
  "moderate scheduling delay",
  "high scheduling delay",
  "worker threads make no progress",
];

function describeProblems(member) {
  const problems = [];
  if (member.reporter)
    problems.push(`${member.state === "dead" ? "declared dead" : "suspected"} by ${member.reporter}`);
  if (member.degraded) problems.push(`degraded: packet loss reported by ${member.lossReporters.join(", ")}`);
  else if (member.lossReporters?.length) problems.push(`packet loss reported by ${member.lossReporters.join(", ")}`);
  for (const service of member.stuckServices ?? []) problems.push(`${service} is stuck`);
  for (const service of member.unreadyServices ?? []) problems.push(`${service.name} is ${service.state}`);
  if (member.workerLag > 0) problems.push(workerLagDescriptions[member.workerLag] ?? `worker lag ${member.workerLag}`);
  return problems.join("; ") || "–";
}

async function confirmDrain(node) {
  const text = `${node} will finish its calls in flight, leave the cluster and exit.`;
  const {choice} = await showDialog({title: `Drain ${node}?`, text, buttons: [["drain", "Drain"]]});
  return choice && {node, message: {reason: "requested from the dashboard"}, successText: `${node} is draining.`};
}

const createMemberRow = ({name}) => {
  const button = actionButton("Drain", name, "drain", () => confirmDrain(name));
  return tableRow(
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
    (member, cells) => {
      setText(cells[0], member.name);
      setStatus(cells[1], stateKinds[member.state] ?? "warn", member.state);
      const isLive = member.state === "alive" || member.state === "suspect";
      if (isLive && member.mode !== "ready") setStatus(cells[2], "warn", member.mode);
      else setText(cells[2], isLive ? member.mode : "–");
      setText(cells[3], describeProblems(member));
      setText(cells[4], member.services.filter(name => name !== adminService).join(", ") || "–");
      setText(cells[5], member.zone || "–");
      setText(cells[6], formatDuration(member.roundTripMicros));
      setText(cells[7], formatAge(member.sinceMicros));
      setText(cells[8], member.address);
      if (!button.parentNode) cells[9].append(button);
      button.hidden = member.state !== "alive" || member.mode === "draining";
    },
  );
};

const visibleMembers = paginate(byId("members-more"), 100, render);
const visibleEvents = paginate(byId("events-more"), 30, render);

const eventKinds = {
  joined: "good",
  refuted: "good",
  suspected: "warn",
  died: "bad",
  left: "faint",
  forgotten: "faint",
  changed: "faint",
};
function describeEvent(event) {
  // Do not count troupe.Admin, which every node hosts.
  const services = event.services > 1 ? `, ${pluralize(event.services - 1, "service")}` : "";
  const byReporter = event.reporter ? ` by ${event.reporter}` : "";
  switch (event.kind) {
    case "joined":
      return `joined: ${event.mode}${services}`;
    case "suspected":
      return `was suspected${byReporter}`;
    case "refuted":
      return "refuted the suspicion";
    case "died":
      return `was declared dead${byReporter}`;
    case "left":
      return "left";
    case "forgotten":
      return "was removed from the member list";
    case "changed": {
      const degraded = event.degraded ? ", degraded" : "";
      const workerLag = event.workerLag ? `, worker lag ${event.workerLag}` : "";
      return `is ${event.state === "alive" ? event.mode : event.state}${services}${degraded}${workerLag}`;
    }
    default:
      return event.kind;
  }
}

function createEventItem(event) {
  const icon = element("span");
  setStatus(icon, eventKinds[event.kind] ?? "faint", "");
  const node = element(
    "li",
    {},
    element("time", {datetime: new Date(event.time).toISOString(), text: formatTime(event.time)}),
    icon,
    element("span", {}, element("strong", {text: event.name}), ` ${describeEvent(event)}`),
  );
  return {node, update() {}};
}

function render() {
  const filter = byId("members-filter").value.trim().toLowerCase();
  const matches = members.filter(member =>
    [member.name, member.zone, ...member.services].some(text => text.toLowerCase().includes(filter)),
  );
  renderList(byId("member-rows"), visibleMembers(matches), member => `${member.name} ${member.id}`, createMemberRow);
  const unhealthyCount = countUnhealthy(members);
  const memberCount = members.filter(member => member.state !== "left").length;
  setText(
    byId("members-summary"),
    `${pluralize(memberCount, "member")}, ${unhealthyCount ? `${unhealthyCount} unhealthy` : "all healthy"}`,
  );
  renderList(byId("events"), visibleEvents(events), event => event.number, createEventItem);
  byId("events-none").hidden = events.length > 0;
}

byId("members-filter").addEventListener("input", render);

/// Adds a membership event to the history. Events arrive in order, and the gateway replays its stored events for each
/// new subscription, so the history is reset if the sequence number does not increase.
export function addEvent(event) {
  if (events.length && Number(event.number) <= Number(events[0].number)) events = [];
  events.unshift({...event, time: Date.now() - Number(event.agoMicros) / 1000});
  events.length = Math.min(events.length, maxEvents);
}

export function refresh(latestMembers, seeds = []) {
  setTextOrHide(byId("seeds"), seeds.map(seed => `Seed ${seed.address} is unreachable: ${seed.error}`).join(" "));
  const compare = (a, b) => rankOf(a) - rankOf(b) || a.name.localeCompare(b.name, "en", {numeric: true});
  members = [...latestMembers].sort(compare);
  render();
}
