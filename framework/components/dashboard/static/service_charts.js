// The definitions of the charts that the overview and the view of a service have in common; see `createCharts`.

import {compareNames, formatDuration, formatPercent, formatRate} from "./format.js";

export const rateChart = {
  title: "Requests per second",
  format: formatRate,
  minimumMax: 1,
  lines: history => [
    {label: "Requests", values: history.requests},
    ...(history.external ? [{label: "External", values: history.external}] : []),
  ],
};

export const latencyChart = {
  title: "Latency at the replicas",
  format: formatDuration,
  minimumMax: 100,
  lines: history => ["p50", "p90", "p99"].map(label => ({label, values: history[label]})),
};

export const errorChart = {
  title: "Errors and retries per second",
  format: formatRate,
  minimumMax: 1,
  lines: history => [
    {label: "Failed calls", values: history.failedCalls, color: "bad"},
    {label: "Replica errors", values: history.errors, color: "series-1"},
    {label: "Shed", values: history.shed, color: "series-3"},
    {label: "Retried", values: history.retried, color: "series-0"},
    ...(history.rejected ? [{label: "Rejected by gateways", values: history.rejected, color: "series-6"}] : []),
  ],
};

/// Sorts by name. The entry that combines the remaining replicas comes last.
const sortReplicas = replicas =>
  replicas.toSorted((a, b) => a.isCombined - b.isCombined || compareNames(a.name, b.name));

export const shareChart = {
  title: "Share of requests by replica",
  format: formatPercent,
  isStacked: true,
  max: 1,
  lines: ({times, replicas}) => {
    const totals = times.map((_, i) => replicas.reduce((sum, {requests}) => sum + requests[i], 0));
    return sortReplicas(replicas).map(({name, requests}) => ({
      label: name,
      values: requests.map((rate, i) => (totals[i] ? rate / totals[i] : null)),
    }));
  },
};

export const replicaLatencyChart = {
  title: "Median latency by replica, including the network",
  format: formatDuration,
  minimumMax: 100,
  lines: ({replicas}) =>
    sortReplicas(replicas)
      .filter(({isCombined}) => !isCombined)
      .map(({name, latency}) => ({label: name, values: latency})),
};
