// The Actors view: the number of virtual actors on each node, and the busiest and largest ones.

import {fetchView, onDemand, queryEach} from "./api.js";
import {byId, linkTo, setOptions, setTextOrHide} from "./dom.js";
import {compareNames, describeFailures, formatBytes, formatCount, formatPercent} from "./format.js";
import {createProblemList, describeState} from "./problems.js";
import {createTable, numberColumn} from "./table.js";

const rankingSize = 10;
const shardCount = 1024; // The number of equal parts into which the keys are divided.
const serviceSelect = byId("actors-service");
let service;

/// Returns the names of the running nodes that host a service, given the gateway's view of that service.
export const runningNodesOf = ({replicas}) => replicas.filter(({state}) => state === "alive").map(({name}) => name);

const showProblems = createProblemList(byId("actors-problems"));
const showNodes = createTable(byId("actors-nodes"), {
  caption: "Actors on each node",
  keyOf: replica => replica.name,
  emptyText: "No node hosts this service.",
  pageSize: 20,
  columns: [
    {title: "Node", content: ({name}) => ({text: name, route: ["node", name]})},
    {title: "State", content: replica => describeState(replica.state, [])},
    numberColumn("Active actors", replica => formatCount(replica.actors)),
    numberColumn("Memory", replica => formatBytes(replica.actorBytes)),
    numberColumn("Share of all keys", replica => formatPercent(replica.shards && replica.shards / shardCount)),
    {
      title: "Store and shards",
      className: "long",
      content: ({storeProblem}) =>
        storeProblem ? {text: storeProblem, status: "bad"} : storeProblem === "" ? "OK" : "–",
    },
  ],
});

const createRanking = (id, title, column) =>
  createTable(byId(id), {
    caption: `${title} actors`,
    keyOf: actor => `${actor.node} ${actor.key}`,
    emptyText: "No actor is active.",
    columns: [
      {title, className: "long", content: ({key}) => ({text: key || "(empty key)", route: ["actor", service, key]})},
      column,
      {title: "Node", content: actor => actor.node},
    ],
  });
const showBusiest = createRanking(
  "actors-busiest",
  "Busiest",
  numberColumn("Calls since activation", actor => formatCount(actor.calls)),
);
const showLargest = createRanking(
  "actors-largest",
  "Largest",
  numberColumn("Saved size", actor => formatBytes(actor.bytes)),
);

const loadRankings = onDemand(async ({nodes, isCurrent}) => {
  const {responses, failures} = await queryEach("actors", nodes, {service, limit: rankingSize});
  if (!isCurrent()) return;
  const rank = (list, measure) =>
    responses
      .flatMap(([node, response]) => response[list].map(actor => ({...actor, node})))
      .sort((a, b) => b[measure] - a[measure])
      .slice(0, rankingSize);
  showBusiest(rank("busiest", "calls"));
  showLargest(rank("largest", "bytes"));
  setTextOrHide(byId("actors-missing"), describeFailures(failures));
});

serviceSelect.addEventListener("change", () => (location.hash = linkTo("actors", serviceSelect.value)));
byId("actors-search").addEventListener("submit", event => {
  event.preventDefault(); // The Content Security Policy forbids native form submission.
  location.hash = linkTo("actor", service, new FormData(event.target).get("key"));
});

export function open([name]) {
  service = name;
}

export async function refresh(update) {
  const {summary, isCurrent} = update;
  const services = summary.services.filter(({hasActors}) => hasActors).map(({name}) => name);
  // Prefer the application's services to the built-in ones.
  service ??= services.find(name => !name.startsWith("troupe.")) ?? services[0];
  byId("actors-none").hidden = Boolean(service);
  byId("actors-data").hidden = !service;
  if (!service) return;
  setOptions(
    serviceSelect,
    [...new Set([...services, service])].map(name => [name, name]),
  );
  serviceSelect.value = service;
  const details = await fetchView("service", {service});
  if (!isCurrent()) return;
  showProblems(summary, problem => problem.services.includes(service));
  showNodes(details.replicas.sort((a, b) => compareNames(a.name, b.name)));
  await loadRankings({...update, nodes: runningNodesOf(details)});
}
