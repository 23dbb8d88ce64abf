// The view of services: how often each method is called, how long that takes, what fails; and of each replica how
// full it is.

import {Refusal, Silence, tokenInUse} from "./api.js";
import {inquire} from "./dialog.js";
import {beginning, byId, element, keep, row, say, sayOrHide} from "./dom.js";
import {orderButton} from "./operator.js";
import {count, duration, percent, rate} from "./text.js";

const openAtFirst = 5; // services: where there are no more, their replicas are shown
const replicasAtFirst = 20;
const trendLength = 60; // answers

let looking = null; // look.js
const trends = new Map(); // by service: calls/s
const opened = new Map(); // by service: whether somebody opened or closed it
let shown = null; // what look.js told last, and `ready`

/// The cells that services, methods and replicas have in common.
function showFigures([calls, p50, p99, errors], one) {
  say(calls, one.rate === undefined ? "–" : rate(one.rate));
  say(p50, duration(one.p50));
  say(p99, duration(one.p99));
  say(errors, one.errors ? `${percent(one.errors.share)} ${one.errors.most}` : "–");
  errors.classList.toggle("bad", Boolean(one.errors));
}

function trendLine() {
  const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  const line = document.createElementNS("http://www.w3.org/2000/svg", "polyline");
  for (const [name, value] of Object.entries({
    viewBox: "0 0 120 24",
    preserveAspectRatio: "none",
    "aria-hidden": "true",
  }))
    svg.setAttribute(name, value);
  svg.append(line);
  const show = values => {
    const most = Math.max(1, ...values);
    const x = i => 120 - (values.length - 1 - i) * (120 / (trendLength - 1));
    line.setAttribute(
      "points",
      values.map((value, i) => `${x(i).toFixed(1)},${(22.5 - (21 * value) / most).toFixed(1)}`).join(" "),
    );
  };
  return {svg, show};
}

const replicaColumns = [
  ["Replica"],
  ["Share", "number"],
  ["Calls/s", "number"],
  ["p50", "number"],
  ["p99", "number"],
  ["Errors"],
  ["In flight", "number"],
  ["Queued", "number"],
  ["Wait", "number"],
  ["Streams", "number"],
  ["Rejected", "number"],
  ["Actors", "number"],
  ["Order"],
];

async function askForFault(service, node) {
  const number = {type: "number", min: "0", value: "0", required: ""};
  const {answer, values} = await inquire({
    title: `Fault of ${service} on ${node}`,
    text: "Its calls take longer or go wrong, to see what its callers do.",
    fields: [
      {...number, label: "Delay (ms)", name: "delay"},
      {...number, label: "Fail (%)", name: "fail", max: "100"},
      {...number, label: "Refuse (%)", name: "refuse", max: "100"},
    ],
    buttons: [
      ["begin", "Begin"],
      ["end", "End the fault"],
    ],
  });
  const numbers = ["delay", "fail", "refuse"].map(name => (answer === "begin" ? Number(values[name]) : 0));
  const [delayMs, failPercent, rejectPercent] = numbers;
  const message = {service, delayMicros: String(delayMs * 1000), failPercent, rejectPercent};
  const done = `${service} on ${node} has ${numbers.some(Boolean) ? "a fault from now on" : "no fault any more"}.`;
  return answer && {node, message, done};
}

const makeReplica = (service, {name}) => {
  const button = orderButton("Fault…", `on ${name}`, "fault", () => askForFault(service, name));
  return row(
    replicaColumns.map(([, look], i) => [i ? "td" : "th", look]),
    (one, cells) => {
      say(cells[0], one.name);
      say(cells[1], one.share === undefined ? "–" : percent(one.share));
      showFigures(cells.slice(2, 6), one);
      say(cells[6], String(one.inFlight));
      say(cells[7], String(one.queued));
      say(cells[8], duration(one.queueMicros));
      say(cells[9], String(one.streams));
      say(cells[10], String(one.rejected));
      say(cells[11], one.actors ? String(one.actors.live) : "–");
      if (!button.parentNode) cells[12].append(button);
    },
  );
};

function replicaTable(service) {
  const body = element("tbody");
  const more = element("button", {type: "button"});
  const first = beginning(more, replicasAtFirst, draw);
  const heads = replicaColumns.map(([text, look]) => element("th", {scope: "col", text, ...(look && {class: look})}));
  const table = element(
    "table",
    {},
    element("caption", {class: "unseen", text: `Replicas of ${service}`}),
    element("thead", {}, element("tr", {}, ...heads)),
    body,
  );
  const choosing = element("a", {
    href: `#choosing/${encodeURIComponent(service)}`,
    text: "How callers choose among these",
    "aria-label": `How callers choose among these replicas of ${service}`,
  });
  const node = element(
    "tr",
    {class: "replicas"},
    element(
      "td",
      {colspan: "6"},
      element("div", {class: "within", role: "region", tabindex: "0", "aria-label": `Replicas of ${service}`}, table),
      element("p", {}, more, choosing),
    ),
  );
  const make = one => makeReplica(service, one);
  return {node, show: replicas => keep(body, first(replicas), one => one.name, make)};
}

const makeMethod = () =>
  row([["th"], ["td", "number"], ["td", "number"], ["td", "number"], ["td"], ["td"]], (one, [title, ...rest]) => {
    say(title, one.name || "(no such method)");
    showFigures(rest, one);
  });

function makeService({name}) {
  const button = element("button", {type: "button", class: "opens", text: name});
  const replicaCount = element("span", {class: "hint"});
  const cells = ["number", "number", "number", ""].map(look => element("td", {class: look}));
  const trend = trendLine();
  const node = element(
    "tbody",
    {},
    element(
      "tr",
      {class: "service"},
      element("th", {scope: "rowgroup"}, button, " ", replicaCount),
      ...cells,
      element("td", {class: "trend"}, trend.svg),
    ),
  );
  const replicas = replicaTable(name);
  button.addEventListener("click", () => {
    opened.set(name, button.getAttribute("aria-expanded") !== "true");
    draw();
  });
  const show = service => {
    const isOpen = opened.get(name) ?? shown.services.length <= openAtFirst;
    button.setAttribute("aria-expanded", String(isOpen));
    const actors = service.replicas.reduce((sum, one) => sum + Number(one.actors?.live ?? 0), 0);
    say(replicaCount, count(service.replicas.length, "replica") + (actors ? `, ${count(actors, "live actor")}` : ""));
    showFigures(cells, service);
    trend.show(trends.get(name) ?? []);
    keep(node, service.methods, method => method.name, makeMethod);
    if (!isOpen) return replicas.node.remove();
    replicas.show(service.replicas);
    if (node.lastElementChild !== replicas.node) node.append(replicas.node);
  };
  return {node, show};
}

function draw() {
  if (!shown) return;
  const {services, all, ready, missing} = shown;
  say(byId("all-rate"), all.rate === undefined ? "–" : rate(all.rate));
  say(byId("all-errors"), all.rate ? percent(all.errors ? all.errors.share : 0) : "–");
  say(byId("all-services"), String(services.length));
  say(byId("all-ready"), ready);
  const named = missing
    .slice(0, 5)
    .map(([name, {code}]) => `${name} (${code})`)
    .join(", ");
  sayOrHide(
    byId("services-missing"),
    missing.length
      ? `${count(missing.length, "member")} did not answer: ${named}${missing.length > 5 ? " and others" : ""}`
      : "",
  );
  const wanted = byId("services-filter").value.trim().toLowerCase();
  const fitting = services.filter(({name}) => name.toLowerCase().includes(wanted));
  keep(byId("service-groups"), fitting, service => service.name, makeService);
  sayOrHide(
    byId("services-none"),
    fitting.length ? "" : services.length ? "No service has this in its name." : "Nobody serves anything yet.",
  );
}

byId("services-filter").addEventListener("input", draw);

function look() {
  looking ??= new Worker("/page/look.js", {type: "module"});
  return new Promise((done, failed) => {
    looking.addEventListener("message", ({data}) => done(data), {once: true});
    looking.onerror = () => {
      // it could not be loaded: the next time, perhaps
      looking = null;
      failed(new Silence("look.js did not start"));
    };
    looking.postMessage(tokenInUse());
  });
}

export async function refresh(members) {
  const told = await look();
  if (told.refusal) throw new Refusal(told.refusal.code, told.refusal.message);
  if (told.silence) throw new Silence(told.silence);
  for (const one of told.services) {
    const trend = trends.get(one.name) ?? trends.set(one.name, []).get(one.name);
    if (one.rate !== undefined) trend.push(one.rate);
    if (trend.length > trendLength) trend.shift();
  }
  const there = members.filter(({state}) => state !== "left");
  shown = {
    ...told,
    ready: `${there.filter(one => one.state === "alive" && one.mode === "ready").length} of ${there.length}`,
  };
  draw();
}
