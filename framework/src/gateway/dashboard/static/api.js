// The client for the gateway's admin API. /api/METHOD calls a method of troupe.Admin on the gateway's own node. The
// query parameter `node` selects another node by name, or all nodes with "*".

const requestTimeoutMs = 10000;

/// The gateway did not respond.
export class NetworkError extends Error {}

/// The gateway responded with an error.
export class ApiError extends Error {
  constructor(code, message) {
    super(message || code);
    this.code = code;
  }
}

let token = "";
let authError = null; // Set by a 401 response. No further requests are sent until the token changes.

export function setToken(newToken) {
  token = newToken;
  authError = null;
}
export const currentToken = () => token;
export const authHeaders = () => (token ? {Authorization: `Bearer ${token}`} : {});

/// Returns the URL of a gateway path such as "/api/members". It is relative to this file, so that the dashboard also
/// works under a path prefix.
export const urlOf = path => new URL(`..${path}`, import.meta.url);

/// Sends a request and returns the response once its headers have arrived. Throws `NetworkError` or `ApiError`.
async function send(path, {headers, ...init}) {
  if (authError) throw authError;
  const sentToken = token;
  const options = {headers: {...authHeaders(), ...headers}, cache: "no-store", ...init};
  const response = await fetch(urlOf(path), options).catch(throwNetworkError);
  if (response.ok) return response;
  const body = await readJson(response);
  const error = new ApiError(body.code ?? "unknown", body.message);
  if (response.status === 401 && sentToken === token) authError = error;
  throw error;
}

function throwNetworkError(cause) {
  throw new NetworkError(cause.message);
}

async function readJson(response) {
  const text = await response.text().catch(throwNetworkError);
  try {
    return JSON.parse(text);
  } catch {
    throw new ApiError("unknown", `${response.status} ${response.statusText}`);
  }
}

const request = async (method, path) =>
  readJson(await send(path, {method, signal: AbortSignal.timeout(requestTimeoutMs)}));

function apiPath(method, {node, message} = {}) {
  const params = new URLSearchParams();
  if (node) params.set("node", node);
  if (message) params.set("message", JSON.stringify(message));
  return `/api/${method}${params.size ? `?${params}` : ""}`;
}

export const get = path => request("GET", path);
export const query = (method, args) => get(apiPath(method, args));
export const command = (method, args) => request("POST", apiPath(method, args));

/// Yields the items of a streaming method until the stream ends or `signal` aborts it. The server-sent events are
/// parsed here because `EventSource` cannot send an Authorization header.
export async function* subscribe(method, signal) {
  const response = await send(apiPath(method), {headers: {Accept: "text/event-stream"}, signal});
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let partialEvent = ""; ; ) {
    const {value, done} = await reader.read().catch(throwNetworkError);
    if (done) return;
    const events = (partialEvent + value).split("\n\n");
    partialEvent = events.pop();
    for (const event of events) if (event.startsWith("data: ")) yield JSON.parse(event.slice(6));
  }
}

/// Given the response to a request for all nodes, returns a [node, error] pair for each node that failed.
export const failuresOf = resultsByNode =>
  Object.entries(resultsByNode)
    .filter(([, result]) => result.error)
    .map(([node, result]) => [node, result.error]);

/// Queries all nodes. Returns `responses` as [node, result] pairs and `failures` as [node, error] pairs.
export async function queryAll(method, message) {
  const resultsByNode = await query(method, {node: "*", message});
  return {
    responses: Object.entries(resultsByNode).filter(([, result]) => !result.error),
    failures: failuresOf(resultsByNode),
  };
}
