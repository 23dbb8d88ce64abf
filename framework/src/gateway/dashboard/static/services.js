// The Services view: the call rate, latency and error rate of each service and method, and the load of each replica.

import {ApiError, currentToken, NetworkError} from "./api.js";
import {showDialog} from "./dialog.js";
import {byId, element, paginate, renderList, setText, setTextOrHide, tableRow} from "./dom.js";
import {actionButton} from "./operator.js";
import {formatDuration, formatPercent, formatRate, pluralize} from "./format.js";

const maxAutoExpandedServices = 5; // If there are more services, all of them start collapsed.
const replicasPerPage = 20;
const trendSamples = 60;

let statsWorker = null;
const trends = new Map(); // Maps a service to its recent call rates.
const expandedByUser = new Map(); // Maps a service to true or false once the user has expanded or collapsed it.
let snapshot = null; // The worker's latest result, plus the `ready` summary.

/// Fills the cells that services, methods and replicas have in common.
function renderMetrics([rate, p50, p99, errors], metrics) {
  setText(rate, metrics.rate === undefined ? "–" : formatRate(metrics.rate));
  setText(p50, formatDuration(metrics.p50));
  setText(p99, formatDuration(metrics.p99));
  setText(errors, metrics.errors ? `${formatPercent(metrics.errors.share)} ${metrics.errors.topCode}` : "–");
  errors.classList.toggle("bad", Boolean(metrics.errors));
}

function createSparkline() {
  const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  const line = document.createElementNS("http://www.w3.org/2000/svg", "polyline");
  for (const [name, value] of Object.entries({
    viewBox: "0 0 120 24",
    preserveAspectRatio: "none",
    "aria-hidden": "true",
  }))
    svg.setAttribute(name, value);
  svg.append(line);
  const update = values => {
    const max = Math.max(1, ...values);
    const x = i => 120 - (values.length - 1 - i) * (120 / (trendSamples - 1));
    line.setAttribute(
      "points",
      values.map((value, i) => `${x(i).toFixed(1)},${(22.5 - (21 * value) / max).toFixed(1)}`).join(" "),
    );
  };
  return {svg, update};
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
  ["Queue time", "number"],
  ["Streams", "number"],
  ["Rejected", "number"],
  ["Actors", "number"],
  ["Actions"],
];

async function promptForFault(service, node) {
  const numberField = {type: "number", min: "0", value: "0", required: ""};
  const {choice, values} = await showDialog({
    title: `Inject a fault into ${service} on ${node}`,
    text: "Add latency or errors to this replica to test how its callers react.",
    fields: [
      {...numberField, label: "Delay (ms)", name: "delay"},
      {...numberField, label: "Fail (%)", name: "fail", max: "100"},
      {...numberField, label: "Reject (%)", name: "reject", max: "100"},
    ],
    buttons: [
      ["inject", "Inject"],
      ["clear", "Clear fault"],
    ],
  });
  const settings = ["delay", "fail", "reject"].map(name => (choice === "inject" ? Number(values[name]) : 0));
  const [delayMs, failPercent, rejectPercent] = settings;
  const message = {service, delayMicros: String(delayMs * 1000), failPercent, rejectPercent};
  const target = `${service} on ${node}`;
  const successText = settings.some(Boolean) ? `Injected a fault into ${target}.` : `Cleared the fault in ${target}.`;
  return choice && {node, message, successText};
}

const createReplicaRow = (service, {name}) => {
  const button = actionButton("Fault…", `on ${name}`, "fault", () => promptForFault(service, name));
  return tableRow(
    replicaColumns.map(([, className], i) => [i ? "td" : "th", className]),
    (replica, cells) => {
      setText(cells[0], replica.name);
      setText(cells[1], replica.share === undefined ? "–" : formatPercent(replica.share));
      renderMetrics(cells.slice(2, 6), replica);
      setText(cells[6], String(replica.inFlight));
      setText(cells[7], String(replica.queued));
      setText(cells[8], formatDuration(replica.queueMicros));
      setText(cells[9], String(replica.streams));
      setText(cells[10], String(replica.rejected));
      setText(cells[11], replica.actors ? String(replica.actors.live) : "–");
      if (!button.parentNode) cells[12].append(button);
    },
  );
};

function createReplicaTable(service) {
  const body = element("tbody");
  const moreButton = element("button", {type: "button"});
  const visibleReplicas = paginate(moreButton, replicasPerPage, render);
  const headers = replicaColumns.map(([text, className]) =>
    element("th", {scope: "col", text, ...(className && {class: className})}),
  );
  const caption = `Replicas of ${service}`;
  const table = element(
    "table",
    {},
    element("caption", {class: "visually-hidden", text: caption}),
    element("thead", {}, element("tr", {}, ...headers)),
    body,
  );
  const balancingLink = element("a", {
    href: `#balancing/${encodeURIComponent(service)}`,
    text: "View load balancing",
    "aria-label": `View load balancing for ${service}`,
  });
  const node = element(
    "tr",
    {class: "replicas"},
    element(
      "td",
      {colspan: "6"},
      element("div", {class: "nested-scroll", role: "region", tabindex: "0", "aria-label": caption}, table),
      element("p", {}, moreButton, balancingLink),
    ),
  );
  const createRow = replica => createReplicaRow(service, replica);
  return {node, update: replicas => renderList(body, visibleReplicas(replicas), replica => replica.name, createRow)};
}

const createMethodRow = () =>
  tableRow(
    [["th"], ["td", "number"], ["td", "number"], ["td", "number"], ["td"], ["td"]],
    (method, [title, ...metricCells]) => {
      setText(title, method.name || "(unknown method)");
      renderMetrics(metricCells, method);
    },
  );

function createServiceGroup({name}) {
  const button = element("button", {type: "button", class: "expander", text: name});
  const summary = element("span", {class: "hint"});
  const cells = ["number", "number", "number", ""].map(className => element("td", {class: className}));
  const trend = createSparkline();
  const node = element(
    "tbody",
    {},
    element(
      "tr",
      {class: "service"},
      element("th", {scope: "rowgroup"}, button, " ", summary),
      ...cells,
      element("td", {class: "trend"}, trend.svg),
    ),
  );
  const replicas = createReplicaTable(name);
  button.addEventListener("click", () => {
    expandedByUser.set(name, button.getAttribute("aria-expanded") !== "true");
    render();
  });
  const update = service => {
    const isExpanded = expandedByUser.get(name) ?? snapshot.services.length <= maxAutoExpandedServices;
    button.setAttribute("aria-expanded", String(isExpanded));
    const actors = service.replicas.reduce((sum, replica) => sum + Number(replica.actors?.live ?? 0), 0);
    const actorSummary = actors ? `, ${pluralize(actors, "active actor")}` : "";
    setText(summary, pluralize(service.replicas.length, "replica") + actorSummary);
    renderMetrics(cells, service);
    trend.update(trends.get(name) ?? []);
    renderList(node, service.methods, method => method.name, createMethodRow);
    if (!isExpanded) return replicas.node.remove();
    replicas.update(service.replicas);
    if (node.lastElementChild !== replicas.node) node.append(replicas.node);
  };
  return {node, update};
}

function render() {
  if (!snapshot) return;
  const {services, total, ready, failures} = snapshot;
  setText(byId("total-rate"), total.rate === undefined ? "–" : formatRate(total.rate));
  setText(byId("total-errors"), total.rate ? formatPercent(total.errors ? total.errors.share : 0) : "–");
  setText(byId("total-services"), String(services.length));
  setText(byId("total-ready"), ready);
  const failedNodes = failures
    .slice(0, 5)
    .map(([name, {code}]) => `${name} (${code})`)
    .join(", ");
  const overflow = failures.length > 5 ? " and others" : "";
  setTextOrHide(
    byId("services-missing"),
    failures.length ? `No data from ${pluralize(failures.length, "member")}: ${failedNodes}${overflow}` : "",
  );
  const filter = byId("services-filter").value.trim().toLowerCase();
  const matches = services.filter(({name}) => name.toLowerCase().includes(filter));
  renderList(byId("service-groups"), matches, service => service.name, createServiceGroup);
  setTextOrHide(
    byId("services-none"),
    matches.length ? "" : services.length ? "No services match the filter." : "No services are running.",
  );
}

byId("services-filter").addEventListener("input", render);

function fetchStats() {
  statsWorker ??= new Worker("page/stats_worker.js", {type: "module"});
  return new Promise((resolve, reject) => {
    statsWorker.addEventListener("message", ({data}) => resolve(data), {once: true});
    statsWorker.onerror = () => {
      // Discard the worker, so that the next refresh tries to load it again.
      statsWorker = null;
      reject(new NetworkError("the statistics worker failed to start"));
    };
    statsWorker.postMessage(currentToken());
  });
}

export async function refresh(members) {
  const stats = await fetchStats();
  if (stats.apiError) throw new ApiError(stats.apiError.code, stats.apiError.message);
  if (stats.networkError) throw new NetworkError(stats.networkError);
  for (const service of stats.services) {
    const trend = trends.get(service.name) ?? trends.set(service.name, []).get(service.name);
    if (service.rate !== undefined) trend.push(service.rate);
    if (trend.length > trendSamples) trend.shift();
  }
  const currentMembers = members.filter(({state}) => state !== "left");
  const readyCount = currentMembers.filter(({state, mode}) => state === "alive" && mode === "ready").length;
  snapshot = {...stats, ready: `${readyCount} of ${currentMembers.length}`};
  render();
}
