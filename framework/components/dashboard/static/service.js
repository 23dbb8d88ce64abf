// The view of one service: its problems, its replicas, its history and its methods.

import {fetchView} from "./api.js";
import {createCharts} from "./charts.js";
import {showDialog} from "./dialog.js";
import {byId, setContent, setText} from "./dom.js";
import {compareNames, formatCount, formatDuration, formatPercent, formatRate} from "./format.js";
import {actionButton} from "./operator.js";
import {createEventList, createProblemList, describeState, rankOf, worstStatusOf} from "./problems.js";
import {errorChart, latencyChart, rateChart, replicaLatencyChart, shareChart} from "./service_charts.js";
import {createTable, metricColumns, numberColumn} from "./table.js";

export const parent = "services";
let service = "";

async function promptForFault(node) {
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

const showProblems = createProblemList(byId("service-problems"));
const showReplicas = createTable(byId("service-replicas"), {
  caption: "Replicas",
  keyOf: replica => replica.name,
  classOf: replica => worstStatusOf(replica.problems),
  emptyText: "The service has no replicas.",
  pageSize: 20,
  columns: [
    {
      title: "Replica",
      content: ({name, version}) => [
        {text: name, route: ["node", name]},
        version && {text: ` ${version}`, className: "hint"},
      ],
    },
    {title: "State", content: replica => describeState(replica.state, replica.problems)},
    numberColumn("Share", replica => formatPercent(replica.share)),
    ...metricColumns,
    numberColumn("Shed/s", replica => formatRate(replica.shedRate)),
    numberColumn("Network", replica => formatDuration(replica.network)),
    numberColumn("Queue time", replica => formatDuration(replica.queueDelay)),
    numberColumn("In flight", replica => formatCount(replica.inFlight)),
    numberColumn("Queued", replica => formatCount(replica.queued)),
    numberColumn("Streams", replica => formatCount(replica.streams)),
    {
      title: "Actions",
      content: ({name, state}) =>
        state === "alive" && actionButton("Fault…", `on ${name}`, "fault", () => promptForFault(name)),
    },
  ],
});
const showCharts = createCharts(byId("service-charts"), [
  shareChart,
  replicaLatencyChart,
  rateChart,
  latencyChart,
  errorChart,
]);
const showMethods = createTable(byId("service-methods"), {
  caption: "Methods",
  keyOf: method => method.name,
  emptyText: "No method has been called.",
  columns: [{title: "Method", content: method => method.name}, ...metricColumns],
});
const showEvents = createEventList(byId("service-events"));

export function open([name = ""]) {
  service = name;
  setText(byId("service-title"), name);
}

export async function refresh({summary, isCurrent}) {
  const [details, history] = await Promise.all([fetchView("service", {service}), fetchView("history", {service})]);
  if (!isCurrent()) return;
  setContent(byId("service-links"), [
    {text: "Failed calls", route: ["calls", "failed", service]},
    {text: "Retried calls", route: ["calls", "retried", service]},
    {text: "Scores", route: ["balancing", service]},
    {text: "Callers and dependencies", route: ["graph", service]},
    summary.services.some(({name, hasActors}) => name === service && hasActors) && {
      text: "Active actors",
      route: ["actors", service],
    },
  ]);
  const concernsService = problem => problem.services.includes(service);
  showProblems(summary, concernsService);
  const problems = summary.problems.filter(concernsService);
  const rank = replica => rankOf(worstStatusOf(replica.problems));
  showReplicas(
    details.replicas
      .map(replica => ({...replica, problems: problems.filter(problem => problem.node === replica.name)}))
      .sort((a, b) => rank(a) - rank(b) || compareNames(a.name, b.name)),
  );
  showCharts(history);
  showMethods(details.methods);
  showEvents(history.events);
}
