// The client for the gateway's admin API. /api/METHOD calls a method of an admin service on the gateway's own node.
// The query parameter `node` selects another node by name, or all nodes with "*". /api/dashboard/VIEW returns the data
// that the gateway has collected; see core/views.hpp.

const requestTimeoutMs = 15000;
const viewTimeoutMs = 5000; // The gateway serves a view from its memory.
const maxParallelQueries = 4; // Browsers open six connections per server.

/// The gateway did not respond.
export class NetworkError extends Error {}

/// The gateway responded with an error.
export class ApiError extends Error {
  constructor(code, message) {
    super(message || code);
    this.code = code;
  }
  get isTransient() {
    return ["unavailable", "deadline_exceeded"].includes(this.code);
  }
  get needsToken() {
    return ["unauthenticated", "permission_denied"].includes(this.code);
  }
}

let token = "";
let authError = null; // Set if the gateway rejects the token. No further requests are sent until the token changes.

export function setToken(newToken) {
  token = newToken;
  authError = null;
}
export const hasToken = () => Boolean(token);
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
  if (response.status === 401 && sentToken && sentToken === token) authError = error;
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
    throw new NetworkError(`${response.status} ${response.statusText}`); // Such a response is from a proxy.
  }
}

const request = async (method, path, timeoutMs = requestTimeoutMs) =>
  readJson(await send(path, {method, signal: AbortSignal.timeout(timeoutMs)}));

function apiPath(method, {node, message} = {}) {
  const params = new URLSearchParams();
  if (node) params.set("node", node);
  if (message) params.set("message", JSON.stringify(message));
  return `/api/${method}${params.size ? `?${params}` : ""}`;
}

export const get = path => request("GET", path);
export const query = (method, args) => get(apiPath(method, args));
export const command = (method, args) => request("POST", apiPath(method, args));

export const fetchView = (name, parameters = {}) =>
  request("GET", `/api/dashboard/${name}?${new URLSearchParams(parameters)}`, viewTimeoutMs);

/// Given the response to a request for all nodes, returns a [node, error] pair for each node that failed.
export const failuresOf = resultsByNode =>
  Object.entries(resultsByNode)
    .filter(([, result]) => result.error?.code)
    .map(([node, {error}]) => [node, new ApiError(error.code, error.message)]);

/// Throws if no node responded and one of them denied access.
function checkAccess(results) {
  const denial = results.failures.find(([, error]) => error.needsToken);
  if (denial && !results.responses.length) throw denial[1];
  return results;
}

/// Queries all nodes. Returns `responses` as [node, result] pairs and `failures` as [node, error] pairs. Throws if the
/// nodes deny access.
export async function queryAll(method, message) {
  const resultsByNode = await query(method, {node: "*", message});
  return checkAccess({
    responses: Object.entries(resultsByNode).filter(([, result]) => !result.error?.code),
    failures: failuresOf(resultsByNode),
  });
}

/// Like `queryAll`, for the nodes whose names are in `nodes`.
export async function queryEach(method, nodes, message) {
  const results = {responses: [], failures: []};
  const remaining = [...nodes];
  const work = async () => {
    for (let node; (node = remaining.shift());)
      try {
        results.responses.push([node, await query(method, {node, message})]);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        results.failures.push([node, error]);
      }
  };
  await Promise.all(Array.from({length: maxParallelQueries}, work));
  return checkAccess(results);
}

/// Wraps `load` for data that is not polled, because reading it is costly or is written to the nodes' audit logs. The
/// result takes the `update` that a view's `refresh` receives. It calls `load` once for each request of the user, and
/// otherwise repeats the previous outcome, unless that was a transient error.
export function onDemand(load) {
  let loadedRequest = null;
  let outcome;
  return async update => {
    if (loadedRequest !== update.requestNumber) outcome = load({...update, isCurrent: update.isLatestRequest});
    loadedRequest = update.requestNumber;
    try {
      return await outcome;
    } catch (error) {
      if (error instanceof NetworkError || error.isTransient) loadedRequest = null;
      throw error;
    }
  };
}
