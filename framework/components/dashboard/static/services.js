// The Services view: one row for each service, with its problems, its replicas and its traffic.

import {byId} from "./dom.js";
import {compareNames, formatRate} from "./format.js";
import {marksOf, rankOf, worstStatusOf} from "./problems.js";
import {createTable, metricColumns, numberColumn} from "./table.js";

let services = [];

function describeHealth({problems, running, hasData}) {
  const marks = marksOf(problems.filter(({kind}) => kind !== "node_down"));
  if (marks) return marks;
  if (problems.length) return {text: "replica lost", status: worstStatusOf(problems)};
  if (!running) return {text: "stopped", status: "faint"};
  return hasData ? {text: "healthy", status: "good"} : {text: "no data", status: "faint"};
}

const showServices = createTable(byId("services-table"), {
  caption: "Services",
  keyOf: service => service.name,
  classOf: service => worstStatusOf(service.problems),
  emptyText: "No services were found.",
  pageSize: 100,
  columns: [
    {title: "Service", content: ({name}) => ({text: name, route: ["service", name]})},
    {title: "Health", content: describeHealth},
    {
      title: "Replicas",
      content: ({running, lost}) => [`${running} running`, lost > 0 && {text: `, ${lost} lost`, className: "bad"}],
    },
    ...metricColumns,
    numberColumn("Shed/s", service => formatRate(service.shedRate)),
    numberColumn("Retried/s", service => formatRate(service.retriedRate)),
  ],
});

function render() {
  const filter = byId("services-filter").value.trim().toLowerCase();
  showServices(services.filter(({name}) => name.toLowerCase().includes(filter)));
}

byId("services-filter").addEventListener("input", render);

export function refresh({summary}) {
  const rank = service => rankOf(worstStatusOf(service.problems));
  services = summary.services
    .map(service => ({
      ...service,
      problems: summary.problems.filter(problem => problem.services.includes(service.name)),
    }))
    .sort((a, b) => rank(a) - rank(b) || compareNames(a.name, b.name));
  render();
}
