// The view of one node: its problems, its properties, and the history of its resource usage.

import {fetchView} from "./api.js";
import {createCharts} from "./charts.js";
import {byId, setFacts, setText} from "./dom.js";
import {formatAge, formatBytes, formatCount, formatDuration, formatPercent, formatTime, pluralize} from "./format.js";
import {drainButton, serviceLinks} from "./nodes.js";
import {createEventList, createProblemList, describeState} from "./problems.js";

export const parent = "nodes";
let name = "";

const chartOf = (title, label, key, format, minimumMax) => ({
  title,
  format,
  minimumMax,
  lines: history => [{label, values: history[key]}],
});

const showProblems = createProblemList(byId("node-problems"));
const showCharts = createCharts(byId("node-charts"), [
  chartOf("CPU, relative to one core", "CPU", "cpu", formatPercent, 0.05),
  {
    title: "Memory",
    format: mebibytes => formatBytes(mebibytes * 2 ** 20),
    lines: ({memory}) => [{label: "Resident", values: memory.map(bytes => bytes && bytes / 2 ** 20)}],
  },
  chartOf("Event loop lag, highest of 5 s", "Lag", "eventLoopLag", formatDuration, 5000),
  chartOf("Connections to other nodes and clients", "Connections", "connections", formatCount, 4),
]);
const showEvents = createEventList(byId("node-events"));

const describeExpiry = ({secondsLeft}) =>
  secondsLeft > 0 ? `expires in ${formatAge(secondsLeft * 1e6)}` : "has expired";

export function open([node = ""]) {
  name = node;
  setText(byId("node-title"), `Node ${node}`);
}

export async function refresh({summary, isCurrent}) {
  const history = await fetchView("history", {node: name});
  if (!isCurrent()) return;
  const {node} = history;
  const hasStatus = node.uptime !== undefined;
  showProblems(summary, problem => problem.node === name);
  setFacts(byId("node-facts"), [
    ["State", [describeState(node.state, []), node.state !== "unreachable" && ` since ${formatTime(node.since)}`]],
    ["Services", serviceLinks(node)],
    ["Address", node.address],
    ["Zone", node.zone],
    ["Version", node.version],
    ["Uptime", hasStatus && formatAge(node.uptime)],
    ["CPU", hasStatus && `${formatPercent(node.cpu)} of one core, with ${pluralize(node.cores, "core")} available`],
    ["Memory", hasStatus && `${formatBytes(node.memory)} of ${formatBytes(node.memoryLimit)}`],
    ["Round trip", node.roundTrip > 0 && `${formatDuration(node.roundTrip)} from ${summary.gateway}`],
    ...(node.certificates ?? []).map(certificate => [
      certificate.option === "certificate" ? "Node certificate" : "HTTPS certificate",
      describeExpiry(certificate),
    ]),
    ["Actions", drainButton(node)],
  ]);
  showCharts(history);
  showEvents(history.events);
}
