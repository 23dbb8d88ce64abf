// The Overview: the cluster's problems, its totals and their history, the service graph, and the latest events.

import {fetchView} from "./api.js";
import {createCharts} from "./charts.js";
import {byId, setContent, setText} from "./dom.js";
import {formatCount, formatDuration, formatPercent, formatRate, pluralize} from "./format.js";
import {createGraph} from "./graph_drawing.js";
import {createEventList, createProblemList, worstStatusOf} from "./problems.js";
import {errorChart, latencyChart, rateChart, shareChart} from "./service_charts.js";
import {createTable, numberColumn} from "./table.js";

const maxGraphServices = 12; // With more services, the graph shows only the bottleneck and its neighbors.

const showProblems = createProblemList(byId("overview-problems"));
const showCharts = createCharts(byId("overview-charts"), [
  {
    ...shareChart,
    title: ({featured}) => `Share of requests by replica of ${featured.name}`,
    lines: ({featured}) => featured && shareChart.lines(featured),
    events: ({featured}) => featured.events,
  },
  rateChart,
  latencyChart,
  errorChart,
]);
const showGatewayRequests = createTable(byId("overview-gateways"), {
  caption: "Requests at the gateways",
  keyOf: ({method, port, status, code, reason}) => [method, port, status, code, reason].join(),
  emptyText: "No request has ended in the last 10 s.",
  pageSize: 8,
  columns: [
    {title: "Method", content: ({method, port}) => (port === "outbound" ? `${method} (outbound)` : method)},
    numberColumn("Requests/s", ({rate}) => formatRate(rate)),
    {title: "HTTP status", content: ({status}) => (status === "0" ? "none" : status)},
    {title: "Code", content: ({code}) => code},
    {title: "Reason", content: ({reason, isRejection}) => (isRejection ? {text: reason, status: "bad"} : reason)},
  ],
});
const showGraph = createGraph(byId("overview-graph"));
const showEvents = createEventList(byId("overview-events"), 5);

/// Returns the service whose replicas are charted: the busiest one that the first problem affects, or else the busiest.
function featuredServiceOf({problems, resolved, services}) {
  const byRate = services.toSorted((a, b) => b.rate - a.rate).map(({name}) => name);
  const affected = [...problems, ...resolved].map(problem => byRate.find(name => problem.services.includes(name)));
  return affected.find(Boolean) ?? byRate[0];
}

function renderGateways({requests, metrics, closedConnections}) {
  const rank = ({isRejection, code}) => (isRejection ? 0 : code === "OK" ? 2 : 1);
  showGatewayRequests(requests.toSorted((a, b) => rank(a) - rank(b) || b.rate - a.rate));
  const usage = name =>
    `${formatCount(metrics[`gateway_${name}`] ?? 0)} of ${formatCount(metrics[`gateway_${name}_limit`])} ${name}`;
  const closed = Object.entries(closedConnections).map(([reason, rate]) => `${formatRate(rate)} ${reason}`);
  setText(
    byId("overview-gateway-usage"),
    `Open: ${usage("connections")}, ${usage("streams")}. Connections closed per second: ${closed.join(", ") || 0}.`,
  );
}

function renderTotals({totals, gateways, services}) {
  setText(byId("total-external"), formatRate(gateways.rate));
  setText(byId("total-rate"), formatRate(totals.rate));
  // Replicas, callers and gateways each miss some failures and share others, so a sum would count those twice.
  const errorShare = Math.max(totals.errorShare, totals.failedCallShare ?? 0, gateways.errorShare);
  setText(byId("total-errors"), totals.rate || errorShare ? formatPercent(errorShare) : "–");
  setText(byId("total-retried"), formatRate(totals.retriedRate));
  setText(byId("total-p99"), formatDuration(totals.p99));
  setText(byId("total-services"), String(services.filter(({running, lost}) => running + lost > 0).length));
  setText(byId("total-nodes"), `${totals.aliveNodes} of ${totals.nodes}`);
}

export async function refresh({summary, isCurrent}) {
  setContent(byId("overview-status"), {
    text: summary.problemCount ? pluralize(summary.problemCount, "problem") : "No problems found",
    status: worstStatusOf(summary.problems) || "good",
  });
  showProblems(summary);
  renderTotals(summary);
  renderGateways(summary.gateways);
  const service = featuredServiceOf(summary);
  showGraph(summary, summary.services.length > maxGraphServices ? (summary.bottleneck?.service ?? service) : "");
  const [history, featured] = await Promise.all([fetchView("history"), service && fetchView("history", {service})]);
  if (!isCurrent()) return;
  // If the gateway polled between the two requests, the series do not line up until the next update.
  const isAligned = !featured || featured.times.at(-1) === history.times.at(-1);
  if (isAligned) showCharts({...history, featured: featured && {...featured, name: service}});
  showEvents(history.events.filter(({kind}) => kind !== "changed"));
}
