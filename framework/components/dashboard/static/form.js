// The "Call a method" view: builds a request form from /openapi.json, sends the call, and shows the response.

import {authHeaders, get, urlOf} from "./api.js";
import {byId, linkTo, setOptions, setText} from "./dom.js";
import {formatDuration} from "./format.js";

const maxResponseChars = 200000;

const serviceSelect = byId("form-service");
const methodSelect = byId("form-method");
const paramsInput = byId("form-message");
const drafts = new Map(); // Maps a method's path to the parameters that the user has entered.
let openApi = null;
let activeCall = null; // The AbortController of the latest call.
let preselection = []; // The service and method named in the URL.

const selectedPath = () => `/${serviceSelect.value}/${methodSelect.value}`;

/// Returns an example value for the user to edit. It has every property of `schema`, but only a union's first member.
function exampleValue(schema, depth = 0) {
  if ("default" in schema) return schema.default;
  if (schema.$ref) schema = openApi.components.schemas[schema.$ref.split("/").at(-1)] ?? {};
  if (schema.anyOf) return exampleValue(schema.anyOf[0], depth);
  if (schema.enum) return schema.enum[0];
  const type = [schema.type].flat()[0];
  if (type === "object" && schema.additionalProperties) {
    const key = schema.propertyNames ? exampleValue(schema.propertyNames) : "key";
    return depth > 4 ? {} : {[key]: exampleValue(schema.additionalProperties, depth + 1)};
  }
  if (type === "object") {
    const otherMembers = (schema.oneOf ?? []).slice(1).flatMap(member => member.required ?? []);
    const properties = Object.entries(depth > 4 ? {} : schema.properties).filter(
      ([name]) => !otherMembers.includes(name),
    );
    return Object.fromEntries(properties.map(([name, property]) => [name, exampleValue(property, depth + 1)]));
  }
  if (type === "array") return depth > 4 ? [] : [exampleValue(schema.items, depth + 1)];
  if (schema.format?.endsWith("int64") && type === "string") return "0";
  return {string: "", integer: 0, number: 0, boolean: false}[type] ?? null;
}

/// Returns the paths of the methods that the form can call, which excludes uploads.
const callablePaths = () =>
  Object.keys(openApi.paths).filter(path => "application/json" in openApi.paths[path].post.requestBody.content);

function renderMethod() {
  const operation = openApi.paths[selectedPath()];
  const body = operation?.post.requestBody.content["application/json"].schema;
  paramsInput.value = drafts.get(selectedPath()) ?? (body ? JSON.stringify(exampleValue(body), null, 2) : "{}");
  const stream = operation?.post.responses["200"].content?.["application/x-ndjson"];
  setText(
    byId("form-hint"),
    [
      operation?.get ? "This method is read-only." : "This method may have side effects.",
      stream && "It returns a stream, with one item per line.",
      "Press Ctrl+Enter to send.",
    ]
      .filter(Boolean)
      .join(" "),
  );
}

function renderMethodOptions() {
  const names = callablePaths()
    .filter(path => path.startsWith(`/${serviceSelect.value}/`))
    .map(path => path.split("/").at(-1));
  setOptions(
    methodSelect,
    names.map(name => [name, name]),
  );
  renderMethod();
}

async function loadOpenApi() {
  openApi = await get("/openapi.json");
  const services = [...new Set(callablePaths().map(path => path.split("/")[1]))].sort();
  setOptions(
    serviceSelect,
    services.map(name => [name, name]),
  );
  const [service, method] = preselection;
  if (services.includes(service)) serviceSelect.value = service;
  renderMethodOptions();
  if (!method) return;
  methodSelect.value = method;
  renderMethod();
}

const prettyPrint = text => {
  try {
    return JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return text;
  }
};

/// Displays the body as it arrives, because a stream may never end. Returns the displayed text.
async function streamBody(response) {
  const decoder = new TextDecoder();
  let text = "";
  for (const reader = response.body.getReader(); ;) {
    const {done, value} = await reader.read();
    if (done) break;
    text = (text + decoder.decode(value, {stream: true})).slice(-maxResponseChars);
    setText(byId("response"), text);
  }
  return text;
}

/// Shows a link to the call's attempts if the error details contain a call id.
function showAttemptsLink(errorBody) {
  const link = byId("response-attempts");
  let callId;
  try {
    callId = JSON.parse(errorBody).details?.find(detail => detail.debug?.call)?.debug.call;
  } catch {
    callId = undefined;
  }
  link.hidden = !callId;
  if (callId) link.href = linkTo("trace", callId);
}

/// Returns the headers for the call. Throws if the metadata or the token cannot be sent as a header.
function callHeaders() {
  const headers = new Headers({"Content-Type": "application/json", ...authHeaders()});
  const token = byId("form-token").value.trim();
  if (token) headers.set("Authorization", `Bearer ${token}`);
  for (const line of byId("form-metadata").value.split("\n")) {
    if (!line.trim()) continue;
    const [, key, value] = line.match(/^\s*([\w.-]+)\s*=(.*)$/) ?? [];
    if (!key) throw new Error(`the metadata line "${line}" is not of the form KEY=VALUE`);
    headers.set(`Troupe-Meta-${key}`, value);
  }
  return headers;
}

async function sendCall() {
  activeCall?.abort();
  const controller = (activeCall = new AbortController());
  const status = byId("response-status");
  byId("form-stop").disabled = false;
  byId("response-attempts").hidden = true;
  setText(byId("response"), "");
  setText(status, "Waiting for the response…");
  const start = performance.now();
  const elapsed = () => formatDuration((performance.now() - start) * 1000);
  try {
    const response = await fetch(urlOf(selectedPath()), {
      method: "POST",
      headers: callHeaders(),
      body: paramsInput.value,
      signal: controller.signal,
    });
    const text = await streamBody(response);
    setText(byId("response"), prettyPrint(text));
    setText(status, `${response.ok ? "OK" : `Error ${response.status}`} after ${elapsed()}`);
    if (!response.ok) showAttemptsLink(text);
  } catch (error) {
    if (controller === activeCall)
      setText(status, controller.signal.aborted ? `Stopped after ${elapsed()}` : `Request failed: ${error.message}`);
  } finally {
    if (controller === activeCall) byId("form-stop").disabled = true;
  }
}

serviceSelect.addEventListener("change", renderMethodOptions);
methodSelect.addEventListener("change", renderMethod);
paramsInput.addEventListener("input", () => drafts.set(selectedPath(), paramsInput.value));
paramsInput.addEventListener("keydown", event => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) byId("call-form").requestSubmit();
});
byId("call-form").addEventListener("submit", event => {
  event.preventDefault(); // The Content Security Policy forbids native form submission.
  sendCall();
});
byId("form-stop").addEventListener("click", () => activeCall?.abort());

export function open(segments) {
  if (segments[0]) preselection = segments;
  openApi = null; // Reload /openapi.json, because new services may have started.
}

export async function refresh() {
  if (!openApi) await loadOpenApi();
}
