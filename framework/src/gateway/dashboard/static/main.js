// The page: which view is open, by the part of the address after #, and asking again: at once when something has
// happened to a member, else about once a second.
//
// Only the open view asks, only while it can be seen, and less often where answers take long.

import {ask, follow, Refusal, Silence} from "./api.js";
import * as calls from "./calls.js";
import * as choosing from "./choosing.js";
import {byId, say, sayOrHide} from "./dom.js";
import * as form from "./form.js";
import * as members from "./members.js";
import * as services from "./services.js";
import {clock, count} from "./text.js";

const everyMs = 1000;
const soonMs = 50; // of a kill several things are told
const restPerWork = 3; // after answers that took 1 s, 3 s of rest

/// Each has refresh(members, seeds), and open(rest) for what stands behind its name in the address, if anything can.
const views = {services, members, choosing, calls, form};
let view = null;
let timer = 0;
let isSoon = false; // the next round begins at once, or one is under way
let rested = 0; // when it may
let round = 0;
let listening = new AbortController();
let lostAt = 0;
let paused = false;

function open() {
  const [name, ...rest] = location.hash.slice(1).split("/").map(decodeURIComponent);
  if (view && name && !views[name]) return; // #content
  view = views[name] ? name : "services";
  for (const each of Object.keys(views)) byId(`view-${each}`).hidden = each !== view;
  for (const link of document.querySelectorAll("nav a"))
    link.hash === `#${view}` ? link.setAttribute("aria-current", "page") : link.removeAttribute("aria-current");
  document.title = `${byId(`${view}-title`).textContent} - Troupe`;
  views[view].open?.(...rest);
  refresh();
}

async function identify() {
  const {node} = await ask("node");
  say(byId("cluster"), `cluster ${node.cluster}, seen by ${node.name}`);
}

async function learn() {
  if (!byId("cluster").textContent || lostAt) await identify();
  const told = await ask("members");
  const wrong = members.problemsOf(told.members);
  sayOrHide(byId("problems"), wrong ? count(wrong, "problem") : "");
  await views[view].refresh?.(told.members, told.seeds);
}

function tellOfConnection(text, needsToken = false) {
  say(byId("connection-text"), text);
  byId("connection").hidden = !text;
  byId("connection-token").hidden = !needsToken;
}

function tellOfFailure(problem) {
  if (problem instanceof Refusal)
    return tellOfConnection(
      `The gateway answered: ${problem.message}`,
      ["unauthenticated", "permission_denied"].includes(problem.code),
    );
  if (!(problem instanceof Silence)) throw problem;
  lostAt ||= Date.now();
  tellOfConnection(`The gateway has not answered since ${clock(lostAt)}. The page goes on when it does.`);
}

async function refresh() {
  const mine = ++round;
  isSoon = true;
  clearTimeout(timer);
  if (document.visibilityState === "hidden") return;
  const began = performance.now();
  try {
    await learn();
    lostAt = 0;
    tellOfConnection("");
  } catch (problem) {
    tellOfFailure(problem);
  } finally {
    const now = performance.now();
    if (mine === round) {
      isSoon = false;
      rested = now + restPerWork * (now - began);
      if (!paused) timer = setTimeout(refresh, Math.max(began + everyMs, rested) - now);
    }
  }
}

function refreshSoon() {
  if (isSoon || paused) return;
  isSoon = true;
  clearTimeout(timer);
  timer = setTimeout(refresh, Math.max(soonMs, rested - performance.now()));
}

/// To what happens to members, while the page can be seen: a browser keeps few connections to one server.
async function listen() {
  listening.abort();
  listening = new AbortController();
  const {signal} = listening;
  while (!signal.aborted && document.visibilityState !== "hidden") {
    try {
      for await (const event of follow("watch", signal)) {
        members.note(event);
        refreshSoon();
      }
    } catch (problem) {
      if (!(problem instanceof Refusal || problem instanceof Silence)) throw problem; // who asks tells of these
    }
    await new Promise(done => setTimeout(done, everyMs));
  }
}

byId("pause").addEventListener("click", () => {
  paused = !paused;
  byId("pause").setAttribute("aria-pressed", String(paused));
  refresh();
});
document.addEventListener("visibilitychange", () => {
  refresh();
  listen();
});
document.addEventListener("change", refresh); // another service, caller or filter may need other answers
window.addEventListener("hashchange", open);
open();
listen();
