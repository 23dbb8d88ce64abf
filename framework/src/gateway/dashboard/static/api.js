// Questions and orders to the gateway. /api/METHOD is for its own node, or the node that is named, or "*" for all.

const answerWithinMs = 10000;

/// No answer came.
export class Silence extends Error {}

/// The gateway answered, with an error.
export class Refusal extends Error {
  constructor(code, message) {
    super(message || code);
    this.code = code;
  }
}

let token = "";
let refusal = null; // of the token, or of there being none: nothing more is asked until there is another

export function useToken(text) {
  token = text;
  refusal = null;
}
export const tokenInUse = () => token;
export const authorization = () => (token ? {Authorization: `Bearer ${token}`} : {});

/// The answer, whose head is there, if it is none of an error.
async function reach(path, {headers, ...how}) {
  if (refusal) throw refusal;
  const shown = token;
  const answer = await fetch(path, {headers: {...authorization(), ...headers}, cache: "no-store", ...how}).catch(silent);
  if (answer.ok) return answer;
  const told = await read(answer);
  const problem = new Refusal(told.code ?? "unknown", told.message);
  if (answer.status === 401 && shown === token) refusal = problem;
  throw problem;
}

function silent(problem) {
  throw new Silence(problem.message);
}

async function read(answer) {
  const text = await answer.text().catch(silent);
  try {
    return JSON.parse(text);
  } catch {
    throw new Refusal("unknown", `${answer.status} ${answer.statusText}`);
  }
}

const request = async (method, path) =>
  read(await reach(path, {method, signal: AbortSignal.timeout(answerWithinMs)}));

function pathOf(method, {node, message} = {}) {
  const query = new URLSearchParams();
  if (node) query.set("node", node);
  if (message) query.set("message", JSON.stringify(message));
  return `/api/${method}${query.size ? `?${query}` : ""}`;
}

export const get = path => request("GET", path);
export const ask = (method, about) => get(pathOf(method, about));
export const command = (method, about) => request("POST", pathOf(method, about));

/// What a stream brings, until it ends, or `signal` ends it. An EventSource could not show a token.
export async function* follow(method, signal) {
  const answer = await reach(pathOf(method), {headers: {Accept: "text/event-stream"}, signal});
  const texts = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ; ) {
    const {value, done} = await texts.read().catch(silent);
    if (done) return;
    const events = (rest + value).split("\n\n");
    rest = events.pop();
    for (const one of events) if (one.startsWith("data: ")) yield JSON.parse(one.slice(6));
  }
}

/// Of what all nodes told: [[name, error]] of those that did not answer.
export const missingOf = told =>
  Object.entries(told)
    .filter(([, one]) => one.error)
    .map(([name, one]) => [name, one.error]);

/// Of all nodes: [[name, answer]], and [[name, error]] of those that did not answer.
export async function askAll(method, message) {
  const told = await ask(method, {node: "*", message});
  return {answers: Object.entries(told).filter(([, one]) => !one.error), missing: missingOf(told)};
}
