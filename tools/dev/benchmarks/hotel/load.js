// The k6 script that drives both versions of the hotel application through their gRPC frontends.
//
// It starts requests at a constant rate, whatever the responses do (an open loop). The parameters are in the
// environment variable LOAD; see `Load` in deployment.py. Each line that it logs is a JSON object.
import exec from "k6/execution";
import grpc from "k6/net/grpc";

const load = JSON.parse(__ENV.LOAD);
const client = new grpc.Client();
client.load(["grpc"], "hotel.proto");

export const options = {
  scenarios: {
    guests: {
      executor: "constant-arrival-rate",
      rate: load.rate,
      duration: `${load.warm_up + load.seconds}s`,
      preAllocatedVUs: load.connections,
    },
  },
  systemTags: ["status"],
  summaryTrendStats: ["count", "med", "p(99)"],
  // A threshold makes k6 report the samples that have these tags.
  thresholds: { "grpc_req_duration{phase:measured,status:0}": [] },
};

const below = (limit) => Math.floor(Math.random() * limit);
const elapsedSeconds = () => (Date.now() - exec.scenario.startTime) / 1000;
const randomLocation = () => ({ latitude: 37.783 + below(482) / 1000, longitude: -122.252 + below(326) / 1000 });

function randomCredentials() {
  const number = below(501);
  return { user: `guest-${number}`, password: `secret-${number}` };
}

function randomStay(maxNights) {
  const checkIn = Math.floor(elapsedSeconds() * load.nights_per_second) + below(15);
  return { checkIn, checkOut: checkIn + 1 + below(maxNights) };
}

// Apart from reservations, this is DeathStarBench's mix: 60% searches, 39% recommendations and 0.5% logins.
function randomRequest() {
  if (Math.random() < load.reserve_share) {
    const reference = `${exec.scenario.startTime}-${exec.scenario.iterationInTest}`;
    const booking = { reference, hotel: 1 + below(load.hotels), stay: randomStay(5) };
    return ["Reserve", { credentials: randomCredentials(), booking }];
  }
  const choice = Math.random() * 99.5;
  if (choice < 60) return ["Search", { location: randomLocation(), stay: randomStay(8) }];
  if (choice < 99) return ["Recommend", { location: randomLocation(), criterion: below(3) }];
  return ["Login", { credentials: randomCredentials() }];
}

// Logs the responses to two fixed requests, which must be the same for both versions.
export function setup() {
  client.connect(load.targets[0], { plaintext: true });
  const location = { latitude: 38, longitude: -122.1 };
  const responses = [
    client.invoke("hotel.Frontend/Search", { location, stay: { checkIn: 1, checkOut: 3 } }),
    client.invoke("hotel.Frontend/Recommend", { location, criterion: "PRICE" }),
  ];
  client.close();
  if (!responses.every((response) => response.message?.hotels.length)) exec.test.abort(JSON.stringify(responses));
  console.log(JSON.stringify({ started: responses.map((response) => response.message) }));
}

export default function () {
  if (exec.vu.iterationInScenario === 0) client.connect(load.targets[__VU % load.targets.length], { plaintext: true });
  const [method, request] = randomRequest();
  const second = elapsedSeconds();
  const response = client.invoke(`hotel.Frontend/${method}`, request, {
    timeout: `${load.timeout}s`,
    tags: { phase: second < load.warm_up ? "warm_up" : "measured" },
    discardResponseMessage: method !== "Reserve",
  });
  const status = Number(response.status);
  const is_slow = elapsedSeconds() - second > 2;
  if (method !== "Reserve" && status === 0 && !is_slow) return;
  const { booking } = request;
  const message = response.error?.message;
  console.log(JSON.stringify({ second, status, is_slow, message, booking, room: response.message?.room }));
}

export function handleSummary(summary) {
  return { stdout: JSON.stringify(summary.metrics) };
}
