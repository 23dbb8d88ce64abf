// The Graph view: which services call each other, as a drawing and as a table.

import {byId, linkTo, setOptions} from "./dom.js";
import {formatDuration, formatPercent, formatRate} from "./format.js";
import {clientsName, createGraph, edgesOf} from "./graph_drawing.js";
import {createTable, numberColumn} from "./table.js";

const focusSelect = byId("graph-focus");
let focus = "";

const showGraph = createGraph(byId("graph"));
const showEdges = createTable(byId("graph-edges"), {
  caption: "Edges",
  keyOf: ({from, to}) => `${from} ${to}`,
  emptyText: "No requests were seen.",
  columns: [
    {title: "Caller", content: edge => edge.from || clientsName},
    {title: "Service", content: ({to}) => ({text: to, route: ["service", to]})},
    numberColumn("Requests/s", edge => formatRate(edge.rate)),
    numberColumn("Mean latency", edge => formatDuration(edge.mean)),
    numberColumn("Errors", edge => (edge.rate ? formatPercent(edge.errorShare) : "–")),
  ],
});

focusSelect.addEventListener("change", () => (location.hash = linkTo("graph", focusSelect.value)));

export function open([service = ""]) {
  focus = service;
}

export function refresh({summary}) {
  setOptions(focusSelect, [["", "All services"], ...summary.services.map(({name}) => [name, `Neighbors of ${name}`])]);
  focusSelect.value = focus;
  showGraph(summary, focus);
  showEdges(edgesOf(summary).filter(({from, to}) => !focus || from === focus || to === focus));
}
