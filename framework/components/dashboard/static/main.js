// The dashboard's entry point: selects the view from the URL fragment and schedules its updates.
//
// The page fetches the cluster's summary once a second, and updates the current view whenever the gateway has polled
// the nodes again. It stops while the tab is hidden, and slows down if responses are slow.

import * as actor from "./actor.js";
import * as actors from "./actors.js";
import {ApiError, fetchView, hasToken, NetworkError} from "./api.js";
import * as balancing from "./balancing.js";
import * as calls from "./calls.js";
import {byId, requestUpdate, setText, setTextOrHide} from "./dom.js";
import * as form from "./form.js";
import {formatTime, pluralize} from "./format.js";
import * as graph from "./graph.js";
import * as node from "./node.js";
import * as nodes from "./nodes.js";
import {takeTokenFromUrl} from "./operator.js";
import * as overview from "./overview.js";
import * as service from "./service.js";
import * as services from "./services.js";
import * as topics from "./topics.js";
import * as trace from "./trace.js";

const pollIntervalMs = 1000;
const cooldownFactor = 3; // An update that took 1 s is followed by a pause of at least 3 s.

/// Each view exports `refresh(update)`, where `update` has these properties:
///
///   summary             the gateway's view of that name
///   isCurrent()         false once another update has begun. The view must then leave the page unchanged.
///   requestNumber       counts the user's requests for an update, such as opening a view; see `onDemand`
///   isLatestRequest()   false once the user has made another request
///
/// A view may also export `open(segments)`, which receives the parts of the URL fragment after the view's name, and
/// `parent`, the view whose tab is highlighted for it. Elements of the class "loaded" are shown only after a
/// successful `refresh`.
const views = new Map(
  Object.entries({
    overview,
    services,
    service,
    graph,
    nodes,
    node,
    balancing,
    calls,
    trace,
    actors,
    actor,
    topics,
    form,
  }),
);
let currentView = null;
let timer = 0;
let latestUpdateId = 0;
let shownPollTime = 0; // The time of the gateway's poll that the view shows, or 0.
let latestRequestNumber = 0;
let lastResponseTime = Date.now();
const updateTimes = new Map(); // When each view last showed new data.
let isPaused = false;

function parseFragment() {
  try {
    return location.hash.slice(1).split("/").map(decodeURIComponent);
  } catch {
    return [""];
  }
}

function setLoaded(isLoaded) {
  for (const part of byId(`view-${currentView}`).querySelectorAll(".loaded")) part.hidden = !isLoaded;
}

function navigate() {
  takeTokenFromUrl();
  const [name, ...segments] = parseFragment();
  const previousView = currentView;
  currentView = views.has(name) ? name : "overview";
  for (const view of views.keys()) byId(`view-${view}`).hidden = view !== currentView;
  const {open, parent = currentView} = views.get(currentView);
  for (const link of document.querySelectorAll("nav a"))
    link.hash === `#${parent}` ? link.setAttribute("aria-current", "page") : link.removeAttribute("aria-current");
  setLoaded(false);
  setBanner("");
  open?.(segments);
  document.title = `${byId(`${currentView}-title`).textContent} - Troupe`;
  // The link that the user followed is hidden now, so keyboard navigation continues at the view's heading.
  if (previousView && !document.activeElement.closest("nav, .controls:not(form)")) byId(`${currentView}-title`).focus();
  if (previousView !== currentView) scrollTo(0, 0);
  requestUpdate();
}

function setBanner(text, needsToken = false) {
  setText(byId("connection-text"), text);
  byId("connection").hidden = !text;
  byId("connection-token").hidden = !needsToken;
}

function reportError(error) {
  if (error instanceof ApiError) {
    setLoaded(false);
    const reason = error.message.replace(/\.$/, "");
    if (!error.needsToken) return setBanner(`This view cannot be shown: ${reason}.`);
    if (hasToken()) return setBanner(`The token does not give access to this view: ${reason}.`, true);
    return setBanner("This view requires an operator token. For a local cluster, troupe up has printed one.", true);
  }
  if (!(error instanceof NetworkError)) throw error;

  const updateTime = updateTimes.get(currentView);
  setBanner(
    `The gateway has not responded since ${formatTime(lastResponseTime)}, so this page is out of date.` +
      (updateTime ? ` This view was last updated at ${formatTime(updateTime)}.` : ""),
  );
}

async function updatePage(isCurrent) {
  const summary = await fetchView("summary");
  if (!isCurrent()) return;
  setText(byId("cluster"), `Cluster ${summary.cluster}`);
  setTextOrHide(byId("problem-count"), summary.problemCount ? pluralize(summary.problemCount, "problem") : "");
  lastResponseTime = Date.now();
  if (!summary.hasPolled) return setBanner("");
  if (summary.time !== shownPollTime) {
    const requestNumber = latestRequestNumber;
    const isLatestRequest = () => requestNumber === latestRequestNumber;
    await views.get(currentView).refresh({summary, isCurrent, requestNumber, isLatestRequest});
    if (!isCurrent()) return;
    shownPollTime = summary.time;
    updateTimes.set(currentView, Date.now());
    setLoaded(true);
  }
  setBanner(
    summary.isStale ? `The gateway has not polled the nodes since ${formatTime(summary.time)}; see its log.` : "",
  );
}

async function update() {
  const updateId = ++latestUpdateId;
  const isCurrent = () => updateId === latestUpdateId;
  clearTimeout(timer);
  if (document.visibilityState === "hidden") return;
  const start = performance.now();
  try {
    await updatePage(isCurrent);
  } catch (error) {
    if (!isCurrent()) return;
    shownPollTime = 0;
    reportError(error);
  } finally {
    const elapsed = performance.now() - start;
    const delay = Math.max(pollIntervalMs - elapsed, Math.min(cooldownFactor * elapsed, 5 * pollIntervalMs));
    if (isCurrent() && !isPaused) timer = setTimeout(update, delay);
  }
}

document.addEventListener("update-requested", () => {
  ++latestRequestNumber;
  shownPollTime = 0;
  update();
});
byId("pause").addEventListener("click", () => {
  isPaused = !isPaused;
  byId("pause").setAttribute("aria-pressed", String(isPaused));
  isPaused ? clearTimeout(timer) : update();
});
for (const button of document.querySelectorAll("button.reload")) button.addEventListener("click", requestUpdate);
document.querySelector(".skip").addEventListener("click", event => {
  event.preventDefault(); // The URL fragment selects the view, so it must not change.
  byId("content").focus();
});
document.addEventListener("visibilitychange", () => isPaused || update());
window.addEventListener("hashchange", navigate);
navigate();
