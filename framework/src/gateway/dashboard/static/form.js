// The view that calls a method: a form made from /openapi.json, and the answer.

import {authorization, get} from "./api.js";
import {byId, options, say} from "./dom.js";
import {duration} from "./text.js";

const shownAtMost = 200000; // characters of an answer

const service = byId("form-service");
const method = byId("form-method");
const message = byId("form-message");
const drafts = new Map(); // by path: what has been written
let described = null;
let sending = null; // an AbortController
let wanted = [];

const pathNow = () => `/${service.value}/${method.value}`;

/// A value that has everything the schema names, to begin from.
function template(schema, depth = 0) {
  if (schema.$ref) schema = described.components.schemas[schema.$ref.split("/").at(-1)] ?? {};
  if (schema.enum) return schema.enum[0];
  const type = [schema.type].flat()[0];
  if (type === "object")
    return depth > 4
      ? {}
      : Object.fromEntries(
          Object.entries(schema.properties ?? {}).map(([name, each]) => [name, template(each, depth + 1)]),
        );
  if (type === "array") return depth > 4 ? [] : [template(schema.items, depth + 1)];
  if (schema.format === "int64") return "0";
  return {string: "", integer: 0, number: 0, boolean: false}[type] ?? null;
}

function showMethod() {
  const operation = described.paths[pathNow()];
  const body = operation?.post.requestBody.content["application/json"].schema;
  message.value = drafts.get(pathNow()) ?? (body ? JSON.stringify(template(body), null, 2) : "{}");
  const stream = operation?.post.responses["200"].content?.["application/x-ndjson"];
  say(
    byId("form-hint"),
    [
      operation?.get ? "This method only reads." : "This method may change something.",
      stream && "It answers by a stream, an item a line.",
      "Ctrl+Enter sends.",
    ]
      .filter(Boolean)
      .join(" "),
  );
}

function showMethods() {
  const names = Object.keys(described.paths)
    .filter(path => path.startsWith(`/${service.value}/`))
    .map(path => path.split("/").at(-1));
  options(
    method,
    names.map(name => [name, name]),
  );
  showMethod();
}

async function describe() {
  described = await get("/openapi.json");
  const services = [...new Set(Object.keys(described.paths).map(path => path.split("/")[1]))].sort();
  options(
    service,
    services.map(name => [name, name]),
  );
  if (services.includes(wanted[0])) service.value = wanted[0];
  showMethods();
  if (wanted[1]) method.value = wanted[1];
  if (wanted[1]) showMethod();
}

const pretty = text => {
  try {
    return JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return text;
  }
};

/// Shows what comes as it comes: a stream may never end.
async function read(answer) {
  const decoder = new TextDecoder();
  let text = "";
  for (const reader = answer.body.getReader(); ;) {
    const {done, value} = await reader.read();
    if (done) break;
    text = (text + decoder.decode(value, {stream: true})).slice(-shownAtMost);
    say(byId("answer"), text);
  }
  return text;
}

/// An error's details name the call, and with it all its attempts.
function linkCall(text) {
  const link = byId("answer-call");
  let call;
  try {
    call = JSON.parse(text).details?.find(one => one.debug?.call)?.debug.call;
  } catch {
    call = undefined;
  }
  link.hidden = !call;
  if (call) link.href = `#calls/${encodeURIComponent(call)}`;
}

async function send() {
  sending?.abort();
  const mine = (sending = new AbortController());
  byId("form-stop").disabled = false;
  byId("answer-call").hidden = true;
  say(byId("answer"), "");
  say(byId("answer-state"), "Sent.");
  const began = performance.now();
  const took = () => duration((performance.now() - began) * 1000);
  try {
    const answer = await fetch(pathNow(), {
      method: "POST",
      headers: {"Content-Type": "application/json", ...authorization()},
      body: message.value,
      signal: mine.signal,
    });
    const text = await read(answer);
    say(byId("answer"), pretty(text));
    say(byId("answer-state"), `${answer.ok ? "OK" : `Error ${answer.status}`} after ${took()}`);
    if (!answer.ok) linkCall(text);
  } catch (problem) {
    if (mine === sending)
      say(byId("answer-state"), mine.signal.aborted ? `Stopped after ${took()}` : `No answer: ${problem.message}`);
  } finally {
    if (mine === sending) byId("form-stop").disabled = true;
  }
}

service.addEventListener("change", showMethods);
method.addEventListener("change", showMethod);
message.addEventListener("input", () => drafts.set(pathNow(), message.value));
message.addEventListener("keydown", event => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) byId("call-form").requestSubmit();
});
byId("call-form").addEventListener("submit", event => {
  event.preventDefault(); // the page's policy allows no form to go anywhere
  send();
});
byId("form-stop").addEventListener("click", () => sending?.abort());

export function open(...rest) {
  if (rest[0]) wanted = rest;
  described = null; // services may have come
}

export async function refresh() {
  if (!described) await describe();
}
