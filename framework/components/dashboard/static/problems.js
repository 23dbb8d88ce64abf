// Lists of problems and of events, and the marks that tables show for them.

import {element, joinParts, paginate, renderList, setContent, setText, setTextOrHide} from "./dom.js";
import {formatAge, formatTime} from "./format.js";

/// The short name of each kind of problem.
const labels = {
  no_replicas: "no replicas",
  node_down: "down",
  load_shedding: "overloaded",
  store: "store or shards",
  errors: "errors",
  latency: "high latency",
  stuck: "stuck",
  not_ready: "not ready",
  ejected: "ejected",
  slow: "slow",
  crash: "crashed",
  node_restarted: "restarted",
  stuck_messages: "stuck messages",
  dead_letters: "dead letters",
  certificate: "certificate",
  disagreement: "replicas differ",
};
const nodeKinds = ["node_down", "node_restarted", "certificate"];
const maxServiceLinks = 3;

const statusOf = problem => (problem.resolvedAt ? "faint" : problem.severity === "critical" ? "bad" : "warn");

/// Returns the view that shows the cause of a problem.
function causeOf({kind, node, services: [service]}) {
  if (nodeKinds.includes(kind)) return ["node", node];
  if (["gateway_failures", "gateway_connections", "gateway_denials"].includes(kind)) return ["overview"];
  if (!service) return ["nodes"];
  return [["store", "stuck_messages", "dead_letters"].includes(kind) ? "actors" : "service", service];
}

/// Returns links to further views that help with a problem.
function linksOf({kind, node, services, caller, hasActors}) {
  if (nodeKinds.includes(kind))
    return services.slice(0, maxServiceLinks).map(name => ({text: name, route: ["service", name]}));
  const [service] = services;
  const link = (text, ...route) => ({text, route, label: `${text} of ${service}`});
  return [
    ["errors", "load_shedding", "no_replicas", "stuck_messages"].includes(kind) &&
      link("Failed calls", "calls", "failed", service),
    ["ejected", "load_shedding"].includes(kind) && link("Retried calls", "calls", "retried", service),
    ["ejected", "slow"].includes(kind) && link("Scores", "balancing", service, ...(caller ? [caller] : [])),
    kind === "latency" && link("Dependencies", "graph", service),
    hasActors &&
      ["errors", "load_shedding", "latency", "slow"].includes(kind) &&
      link("Busiest actors", "actors", service),
    node && {text: `Node ${node}`, route: ["node", node]},
  ].filter(Boolean);
}

function createProblemItem() {
  const [title, age, detail, links] = ["title", "hint age", "detail", "links"].map(name =>
    element("span", {class: name}),
  );
  const node = element("li", {}, title, age, element("p", {}, detail, " ", links));
  const update = problem => {
    node.className = statusOf(problem);
    setContent(title, {text: problem.title, status: statusOf(problem), route: causeOf(problem)});
    setText(
      age,
      problem.resolvedAt
        ? `${formatTime(problem.since)} to ${formatTime(problem.resolvedAt)}`
        : `${problem.severity}, first seen ${formatTime(problem.since)} (${formatAge((problem.now - problem.since) * 1000)} ago)`,
    );
    setText(detail, problem.detail);
    setContent(links, linksOf(problem));
  };
  return {node, update};
}

/// Creates a list of the active and the resolved problems in `container`. Returns a function that takes the summary and
/// a predicate that selects the problems to show.
export function createProblemList(container) {
  const createList = (parent, label, pageSize) => {
    const list = element("ul", {class: "problems", "aria-label": label});
    parent.append(list);
    const keyOf = ({kind, node, services, since}) => [kind, node, services[0], since].join();
    return paginate(parent, pageSize, problems => renderList(list, problems, keyOf, createProblemItem));
  };
  const showActive = createList(container, "Problems", 8);
  const heading = element("summary");
  const details = element("details", {class: "resolved", hidden: ""}, heading);
  container.append(details);
  const showResolved = createList(details, "Resolved problems", 8);
  return (summary, isShown = () => true) => {
    const hasActors = problem =>
      summary.services.some(({name, hasActors}) => hasActors && name === problem.services[0]);
    showActive(
      summary.problems.filter(isShown).map(problem => ({...problem, now: summary.time, hasActors: hasActors(problem)})),
    );
    const resolved = summary.resolved.filter(isShown);
    showResolved(resolved);
    details.hidden = !resolved.length;
    setText(heading, `${resolved.length} resolved in the last 15 minutes. Latest: ${resolved[0]?.title}`);
  };
}

/// Returns content that marks a table row with `problems`, or `undefined` if the list is empty.
export function marksOf(problems) {
  const byLabel = new Map(
    problems.toReversed().map(problem => [labels[problem.kind] ?? problem.kind, statusOf(problem)]),
  );
  return byLabel.size
    ? joinParts(
        [...byLabel].reverse().map(([text, status]) => ({text, status})),
        " ",
      )
    : undefined;
}

/// Returns "bad", "warn" or "", for the most severe of `problems`.
export const worstStatusOf = problems => (problems.length ? statusOf(problems[0]) : "");
/// Orders a status from `worstStatusOf`, the most severe first.
export const rankOf = status => ["bad", "warn", ""].indexOf(status);

const stateStatuses = {
  alive: "good",
  joining: "faint",
  draining: "faint",
  left: "faint",
  removed: "faint",
  dead: "bad",
};
/// Returns content for the state of a node or a replica, followed by the marks of its problems.
export function describeState(state, problems) {
  const marks = marksOf(problems.filter(({kind}) => kind !== "node_down"));
  if (marks && state === "alive") return marks;
  return [{text: state, status: stateStatuses[state] ?? "warn"}, marks && [" ", marks]];
}

const eventStatuses = {
  joined: "good",
  refuted: "good",
  suspected: "warn",
  restarted: "warn",
  died: "bad",
  action: "action",
};
/// Returns "good", "warn", "bad", "faint" or "action".
export const eventStatusOf = event => eventStatuses[event.kind] ?? "faint";
export const describeEvent = ({kind, nodes, description}) =>
  kind === "action" ? `An operator ${description} on ${nodes}` : `${nodes} ${description}`;

/// Creates a list of events in `container`, and returns a function that fills it.
export function createEventList(container, pageSize = 10) {
  const list = element("ol", {class: "timeline"});
  const emptyNote = element("p", {class: "empty"});
  container.append(list, emptyNote);
  const createItem = () => {
    const [time, text] = [element("time"), element("span")];
    const update = event => {
      if (!time.textContent) setText(time, formatTime(event.time));
      setContent(text, {text: describeEvent(event), status: eventStatusOf(event)});
    };
    return {node: element("li", {}, time, text), update};
  };
  return paginate(container, pageSize, events => {
    renderList(list, events, event => `${event.id} ${event.description}`, createItem);
    setTextOrHide(emptyNote, events.length ? "" : "No events have been recorded.");
  });
}
