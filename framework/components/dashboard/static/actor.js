// The view of one virtual actor: its owner, its saved state, and its reminders and undelivered messages.

import {runningNodesOf} from "./actors.js";
import {ApiError, fetchView, onDemand, query} from "./api.js";
import {byId, setFacts, setText} from "./dom.js";
import {formatAge, formatBytes, formatDuration, pluralize} from "./format.js";
import {createTable, numberColumn} from "./table.js";

export const parent = "actors";
const maxStateChars = 200000;
let message = {}; // The actor's service and key.

function describeDue({dead, dueInMicros}) {
  if (dead) return {text: "dead letter", status: "bad"};
  return Number(dueInMicros) ? `in ${formatDuration(dueInMicros)}` : "now";
}

const showPending = createTable(byId("actor-pending"), {
  caption: "Reminders and undelivered messages",
  keyOf: item => `${item.message} ${item.reminder}`,
  emptyText: "The actor has no reminders or undelivered messages.",
  columns: [
    {
      title: "Item",
      className: "long",
      content: item =>
        item.target ? `Message ${item.message} to ${item.target} from ${item.sender}` : `Reminder ${item.reminder}`,
    },
    {title: "Due", content: describeDue},
    numberColumn("Attempts", item => item.attempts),
    {title: "Last error", className: "long", content: item => item.lastError || "–"},
  ],
});

/// Returns the actor's location and the node that reported it. Only the owner knows whether the actor is active.
async function locate([node, ...otherNodes]) {
  if (!node) throw new ApiError("unavailable", `no running node hosts ${message.service}`);
  try {
    const {actor} = await query("locate", {node, message});
    if (!otherNodes.includes(actor.owner)) return {actor, node};
    return await orElse(locate([actor.owner]), () => ({actor, node}));
  } catch (error) {
    if (error.code !== "deadline_exceeded" || !otherNodes.length) throw error;
    return locate(otherNodes);
  }
}

/// Returns the result of `request`, or `fallback(error)` if the node reports an error other than a denial.
const orElse = (request, fallback) =>
  request.catch(error => {
    if (!(error instanceof ApiError) || error.needsToken) throw error;
    return fallback(error);
  });

function describeActivity({live, busyMicros, queuedCalls}) {
  if (!live) return "not in memory";
  return Number(busyMicros)
    ? `busy for ${formatDuration(busyMicros)}, with ${pluralize(queuedCalls, "call")} waiting`
    : "in memory, with no call running";
}

function renderFacts(actor, node) {
  const {owner, previousOwner} = actor;
  setFacts(byId("actor-facts"), [
    ["Service", {text: message.service, route: ["actors", message.service]}],
    [
      "Owner",
      owner
        ? [{text: owner, route: ["node", owner]}, ` has owned shard ${actor.shard} for ${formatAge(actor.sinceMicros)}`]
        : `shard ${actor.shard} has no owner`,
    ],
    ["Previous owner", previousOwner],
    ["Activity", node === owner ? describeActivity(actor) : "unknown, because the owner does not respond"],
    [
      "Saved",
      Number(actor.version)
        ? `${formatAge(actor.savedAgoMicros)} ago, ${formatBytes(actor.bytes)}`
        : {text: "never; no actor with this key has a saved state", status: "warn"},
    ],
    ["Damage", actor.damage && {text: actor.damage, status: "bad"}],
    ["Problem", actor.error && {text: actor.error, status: "bad"}],
  ]);
}

export function open([service = "", key = ""]) {
  message = {service, key};
  setText(byId("actor-title"), `Actor ${key}`);
}

export const refresh = onDemand(async ({isCurrent}) => {
  const {actor, node} = await locate(runningNodesOf(await fetchView("service", {service: message.service})));
  const [{json}, {items}] = await Promise.all([
    orElse(query("inspect", {node, message}), error => ({json: error.message})),
    actor.damage
      ? orElse(query("listPending", {node, message}), () => ({items: []}))
      : query("listPending", {node, message}),
  ]);
  if (!isCurrent()) return;
  renderFacts(actor, node);
  const remainder = json.length > maxStateChars ? "\n… Run troupe actor inspect for the rest." : "";
  setText(byId("actor-state"), json.slice(0, maxStateChars) + remainder);
  showPending(items);
});
