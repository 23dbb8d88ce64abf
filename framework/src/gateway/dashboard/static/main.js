// The dashboard's entry point: selects the view from the URL fragment and schedules refreshes.
//
// The current view is refreshed about once a second, and immediately after a membership event. Polling stops while the
// tab is hidden, and slows down if responses are slow.

import {ApiError, NetworkError, query, subscribe} from "./api.js";
import * as calls from "./calls.js";
import * as balancing from "./balancing.js";
import {byId, setText, setTextOrHide} from "./dom.js";
import * as form from "./form.js";
import * as members from "./members.js";
import * as services from "./services.js";
import {formatTime, pluralize} from "./format.js";

const pollIntervalMs = 1000;
const debounceMs = 50; // Coalesces the several membership events that one node failure causes.
const cooldownFactor = 3; // A refresh that took 1 s is followed by a pause of at least 3 s.

/// Each view exports `refresh(members, seeds)`. It may also export `open(...segments)`, which receives the parts of the
/// URL fragment that follow the view's name.
const views = {services, members, balancing, calls, form};
let currentView = null;
let timer = 0;
let isRefreshPending = false; // True if a refresh is running or is about to start.
let cooldownEnd = 0;
let latestRefreshId = 0;
let watchController = new AbortController();
let disconnectedSince = 0;
let isPaused = false;

function navigate() {
  const [name, ...segments] = location.hash.slice(1).split("/").map(decodeURIComponent);
  if (currentView && name && !views[name]) return; // Ignore in-page anchors such as #content.
  currentView = views[name] ? name : "services";
  for (const view of Object.keys(views)) byId(`view-${view}`).hidden = view !== currentView;
  for (const link of document.querySelectorAll("nav a"))
    link.hash === `#${currentView}` ? link.setAttribute("aria-current", "page") : link.removeAttribute("aria-current");
  document.title = `${byId(`${currentView}-title`).textContent} - Troupe`;
  views[currentView].open?.(...segments);
  refresh();
}

async function loadClusterName() {
  const {node} = await query("node");
  setText(byId("cluster"), `Cluster ${node.cluster}, via ${node.name}`);
}

async function loadView() {
  if (!byId("cluster").textContent || disconnectedSince) await loadClusterName();
  const membership = await query("members");
  const unhealthyCount = members.countUnhealthy(membership.members);
  setTextOrHide(byId("problems"), unhealthyCount ? pluralize(unhealthyCount, "problem") : "");
  await views[currentView].refresh?.(membership.members, membership.seeds);
}

function setConnectionBanner(text, needsToken = false) {
  setText(byId("connection-text"), text);
  byId("connection").hidden = !text;
  byId("connection-token").hidden = !needsToken;
}

function reportError(error) {
  if (error instanceof ApiError)
    return setConnectionBanner(
      `The gateway returned an error: ${error.message}`,
      ["unauthenticated", "permission_denied"].includes(error.code),
    );
  if (!(error instanceof NetworkError)) throw error;
  disconnectedSince ||= Date.now();
  setConnectionBanner(
    `The gateway has not responded since ${formatTime(disconnectedSince)}. Updates resume when it is reachable again.`,
  );
}

async function refresh() {
  const refreshId = ++latestRefreshId;
  isRefreshPending = true;
  clearTimeout(timer);
  if (document.visibilityState === "hidden") return;
  const start = performance.now();
  try {
    await loadView();
    disconnectedSince = 0;
    setConnectionBanner("");
  } catch (error) {
    reportError(error);
  } finally {
    const now = performance.now();
    if (refreshId === latestRefreshId) {
      isRefreshPending = false;
      cooldownEnd = now + cooldownFactor * (now - start);
      if (!isPaused) timer = setTimeout(refresh, Math.max(start + pollIntervalMs, cooldownEnd) - now);
    }
  }
}

function refreshSoon() {
  if (isRefreshPending || isPaused) return;
  isRefreshPending = true;
  clearTimeout(timer);
  timer = setTimeout(refresh, Math.max(debounceMs, cooldownEnd - performance.now()));
}

/// Streams membership events, but only while the tab is visible, because browsers allow few connections per server.
async function watchMembership() {
  watchController.abort();
  watchController = new AbortController();
  const {signal} = watchController;
  while (!signal.aborted && document.visibilityState !== "hidden") {
    try {
      for await (const event of subscribe("watch", signal)) {
        members.addEvent(event);
        refreshSoon();
      }
    } catch (error) {
      // API and network errors are ignored here, because `refresh` reports them.
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
    }
    await new Promise(resolve => setTimeout(resolve, pollIntervalMs));
  }
}

byId("pause").addEventListener("click", () => {
  isPaused = !isPaused;
  byId("pause").setAttribute("aria-pressed", String(isPaused));
  refresh();
});
document.addEventListener("visibilitychange", () => {
  refresh();
  watchMembership();
});
document.addEventListener("change", refresh); // A different service, caller or filter may need different data.
window.addEventListener("hashchange", navigate);
navigate();
watchMembership();
