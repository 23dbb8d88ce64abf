// Explains the terms of a load-balancing score. framework/core/balancing/score.hpp defines them.

import {element, renderList, setText} from "./dom.js";
import {formatDuration, formatPercent} from "./format.js";

const explanations = {
  cost:
    "The expected time until a call succeeds, including the time lost to failures. The value is x / (1 + x), where x " +
    "is that time relative to the median of all replicas, so a typical replica has 0.50. Damping keeps tiny " +
    "differences from mattering: before the two times are divided, the network latency that all replicas share is " +
    "subtracted from both, and a constant is added to both (4 ms).",
  slow:
    "How much longer the replica's handlers take than those of the fast replicas, beyond the measured error. The value " +
    "is x / (1 + x), where x is that time relative to the median cost. It stays until a retest is fast, and is 0 while " +
    "the replica is due for one.",
  load:
    "The requests in flight at the replica, compared with the median of the replicas at the same distance. The value " +
    "is 0.50 at the median, 0.75 with two requests more, and 0.25 with two fewer.",
  zone:
    "The value is 0 for the replicas nearest to the caller, and rises for another node, another zone and another " +
    "region. It rises less while the nearer replicas are queueing or slow.",
  ejected:
    "The value is 1 while outlier detection has ejected the replica, or while it does not respond to keepalive pings.",
  suspected: "The value is 1 if the replica's node is suspected of having failed.",
  affinity:
    "The value is 1 for each replica that does not own the call's affinity key. This view assumes a call without a key.",
};

const metricExplanation =
  "A load metric that the service reports. The reported number is divided by its maximum in the traffic policy. " +
  "The term lies between that and the mean of all replicas, because callers move traffic gradually. A replica with " +
  "no recent report gets the mean of the others.";

const colorClassOf = ({name, isMetric}) => (isMetric ? "term-metric" : `term-${name}`);

export const weightedValue = term => term.value * term.weight;
const formatWeight = weight => String(Number(weight.toPrecision(3)));

/// Returns content that shows a term's color, its weight and its meaning.
export const explainTerm = term => [
  {className: `swatch ${colorClassOf(term)}`},
  `Weight ${formatWeight(term.weight)}. ${term.isMetric ? metricExplanation : (explanations[term.name] ?? "")}`,
];

/// Formats what a term adds to the score, such as "0.49 × 0.25 = 0.123".
export const formatProduct = term =>
  `${term.value.toFixed(2)} × ${formatWeight(term.weight)} = ${weightedValue(term).toFixed(3)}`;

/// Formats the nonzero terms as a sum, such as "cost 0.49 × 1 + load 0.74 × 0.188".
export const formatTerms = terms =>
  terms
    .filter(term => weightedValue(term) > 0)
    .map(term => `${term.name} ${term.value.toFixed(2)} × ${formatWeight(term.weight)}`)
    .join(" + ");

function describeCost({measured, latencyMicros, successRate, costMicros, medianCostMicros, relativeCost}) {
  if (!measured) return "Not measured yet.";
  const failures =
    successRate < 0.995
      ? ` Latency is ${formatDuration(latencyMicros)}, and ${formatPercent(1 - successRate)} of calls fail.`
      : "";
  return (
    `${formatDuration(costMicros)} per successful call; the median is ${formatDuration(medianCostMicros)}. ` +
    `After damping, x = ${relativeCost.toFixed(2)}.${failures}`
  );
}

const describeSlowStart = ({slowStartMicros}) =>
  slowStartMicros > 0 ? ` In slow start for up to ${formatDuration(slowStartMicros)} more.` : "";

const formatRequests = count => String(Number(count.toFixed(1)));

/// Describes the measurement behind a term of `candidate`, in its own unit.
export function describeInput(name, {inputs, inFlight, isZoneShared}) {
  switch (name) {
    case "cost":
      return describeCost(inputs) + describeSlowStart(inputs);
    case "slow":
      return (
        `slow: handlers take ${formatDuration(inputs.serviceMicros)}, ` +
        `and the limit is ${formatDuration(inputs.serviceMicros - inputs.slownessMicros)}`
      );
    case "load":
      return (
        `Requests in flight: about ${formatRequests(inputs.load)}; ` +
        `the median is ${formatRequests(inputs.medianLoad)}. ` +
        `In flight from this caller: ${inFlight}.`
      );
    case "zone":
      return isZoneShared ? `${inputs.distance}, like all replicas, so it has no effect` : inputs.distance;
    case "suspected":
      return "node is suspected";
    default:
      return name;
  }
}

/// Describes the value that a replica has reported for the load metric `term`.
export const describeMetric = ({name, isReported, reported}) =>
  `${name}: ${isReported ? Number(reported.toPrecision(4)) : "no recent report"}`;

/// Creates a component that shows a candidate's score and a stacked bar of its terms. A score of `candidate.scale`
/// fills the whole width, and higher scores are clipped.
export function createScoreBar() {
  const number = element("span", {class: "product"});
  const bar = element("div", {class: "bar", "aria-hidden": "true"});
  const update = ({score, terms, scale}) => {
    setText(number, score.toFixed(3));
    const segments = terms.map(term => ({...term, percent: (100 * weightedValue(term)) / scale}));
    renderList(
      bar,
      segments.filter(({percent}) => percent > 0),
      ({name}) => name,
      term => {
        const node = element("span", {class: colorClassOf(term)});
        return {node, update: ({percent}) => (node.style.width = `${percent.toFixed(1)}%`)};
      },
    );
    bar.classList.toggle("clipped", score > scale * 1.001);
  };
  return {node: element("div", {}, number, bar), update};
}
