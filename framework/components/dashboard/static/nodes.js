// The Nodes view: the state and resource usage of each member, and the history of membership events.

import {fetchView} from "./api.js";
import {showDialog} from "./dialog.js";
import {byId, joinParts, setTextOrHide} from "./dom.js";
import {compareNames, formatAge, formatBytes, formatDuration, formatPercent} from "./format.js";
import {actionButton} from "./operator.js";
import {createEventList, describeState, rankOf, worstStatusOf} from "./problems.js";
import {createTable, numberColumn} from "./table.js";

let nodes = [];

async function confirmDrain(node) {
  const text = `${node} will finish its calls in flight, leave the cluster and exit.`;
  const {choice} = await showDialog({title: `Drain ${node}?`, text, buttons: [["drain", "Drain"]]});
  return choice && {node, message: {reason: "requested from the dashboard"}, successText: `${node} is draining.`};
}

export const drainButton = ({name, state}) =>
  state === "alive" && actionButton("Drain", name, "drain", () => confirmDrain(name));
export const serviceLinks = ({services}) =>
  services.length ? joinParts(services.map(name => ({text: name, route: ["service", name]}))) : "–";

const showNodes = createTable(byId("nodes-table"), {
  caption: "Nodes",
  keyOf: node => node.name,
  classOf: node => worstStatusOf(node.problems),
  emptyText: "No nodes were found.",
  columns: [
    {title: "Node", content: ({name}) => ({text: name, route: ["node", name]})},
    {title: "State", content: node => describeState(node.state, node.problems)},
    numberColumn("CPU", node => formatPercent(node.cpu)),
    numberColumn("Memory", node => formatBytes(node.memory)),
    numberColumn("Event loop lag", node => formatDuration(node.eventLoopLag)),
    numberColumn("Connections", node =>
      node.inbound === undefined ? "–" : `${node.inbound} in, ${node.outbound} out`,
    ),
    numberColumn("Uptime", node => (node.uptime === undefined ? "–" : formatAge(node.uptime))),
    {title: "Services", className: "long", content: serviceLinks},
    {title: "Zone", content: node => node.zone || "–"},
    {title: "Actions", content: drainButton},
  ],
});
const showEvents = createEventList(byId("nodes-events"), 30);

function render() {
  const filter = byId("nodes-filter").value.trim().toLowerCase();
  showNodes(
    nodes.filter(node => [node.name, node.zone, ...node.services].some(text => text.toLowerCase().includes(filter))),
  );
}

byId("nodes-filter").addEventListener("input", render);

export async function refresh({summary, isCurrent}) {
  const view = await fetchView("nodes");
  if (!isCurrent()) return;
  const rank = node => (node.state === "left" ? Infinity : rankOf(worstStatusOf(node.problems)));
  nodes = view.nodes
    .map(node => ({...node, problems: summary.problems.filter(problem => problem.node === node.name)}))
    .sort((a, b) => rank(a) - rank(b) || compareNames(a.name, b.name));
  render();
  setTextOrHide(
    byId("seeds"),
    view.unreachableSeeds.map(seed => `The gateway cannot reach the seed node ${seed}.`).join(" "),
  );
  showEvents(view.events);
}
