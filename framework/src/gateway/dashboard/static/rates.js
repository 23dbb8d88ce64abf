// Computes recent call rates, error rates and latency quantiles from the replicas' cumulative counters.
//
// Each sample is compared with the previous sample from the same node. The differences are summed over a sliding
// window, so that a method with few calls has a steady rate.

import {adminService, codeName} from "./format.js";

export const windowMs = 5000;
const infiniteBound = 2 ** 63; // A histogram bucket whose upper bound is at least this is treated as unbounded.

function addElementwise(target, source) {
  for (let i = 0; i < source.length; ++i) target[i] = (target[i] ?? 0) + source[i];
}

/// Statistics of a set of calls: counts by status code, and a latency histogram of the calls that were executed.
export class Totals {
  countsByCode = [];
  bucketCounts = [];
  bucketBounds = []; // Upper bounds in microseconds.

  static fromMethod(method) {
    const totals = new Totals();
    totals.countsByCode = method.countsByCode.map(Number);
    totals.bucketCounts = method.durations.map(bucket => Number(bucket.count));
    totals.bucketBounds = method.durations.map(bucket => Number(bucket.upperBoundMicros));
    return totals;
  }
  /// Returns the increase since `previous`. If a counter has decreased, the replica has restarted, so all calls count.
  since(previous) {
    if (!previous || this.countsByCode.some((value, i) => value < previous.countsByCode[i])) return this;
    const delta = new Totals();
    delta.countsByCode = this.countsByCode.map((value, i) => value - (previous.countsByCode[i] ?? 0));
    delta.bucketCounts = this.bucketCounts.map((value, i) => Math.max(0, value - (previous.bucketCounts[i] ?? 0)));
    delta.bucketBounds = this.bucketBounds;
    return delta;
  }
  add(other) {
    addElementwise(this.countsByCode, other.countsByCode);
    addElementwise(this.bucketCounts, other.bucketCounts);
    if (other.bucketBounds.length > this.bucketBounds.length) this.bucketBounds = other.bucketBounds;
  }
  get count() {
    return this.countsByCode.reduce((sum, value) => sum + value, 0);
  }
  /// The fraction of calls that failed and the most frequent error code, or 0 if no call failed.
  get errors() {
    const [, ...errorCounts] = this.countsByCode;
    const failed = errorCounts.reduce((sum, value) => sum + value, 0);
    return failed && {share: failed / this.count, topCode: codeName(errorCounts.indexOf(Math.max(...errorCounts)) + 1)};
  }
  /// Returns the `q`-quantile of the latency in microseconds, interpolated within its bucket, or 0 if there is no data.
  quantile(q) {
    let rank = q * this.bucketCounts.reduce((sum, value) => sum + value, 0);
    let lower = 0;
    for (const [i, count] of this.bucketCounts.entries()) {
      const upper = this.bucketBounds[i];
      if (count > 0 && rank <= count) return upper >= infiniteBound ? lower : lower + ((upper - lower) * rank) / count;
      rank -= count;
      lower = upper;
    }
    return 0;
  }
}

export class RateWindow {
  #previousByNode = new Map(); // Each node's last sample, as `Totals` by "SERVICE.METHOD".
  #intervals = []; // One {start, deltas} for each interval between two samples in the window.
  #lastSampleTime;

  /// Adds the responses to the admin method `services`, given as [node, {services}] pairs. `time` is in milliseconds.
  addSample(responses, time) {
    const deltas = new Map();
    const addDelta = (key, totals) => (deltas.get(key) ?? deltas.set(key, new Totals()).get(key)).add(totals);
    for (const [node, {services}] of responses) {
      const previous = this.#previousByNode.get(node);
      const current = new Map();
      for (const service of services) {
        if (service.name === adminService) continue; // Exclude the dashboard's own polling.
        for (const method of service.methods) {
          const key = `${service.name}.${method.name}`;
          const totals = Totals.fromMethod(method);
          current.set(key, totals);
          // A node's first sample is only a baseline, because its counters may cover days.
          const delta = previous && totals.since(previous.get(key));
          if (!delta?.count) continue;
          addDelta(service.name, delta);
          addDelta(key, delta);
          addDelta(`${service.name} ${node}`, delta);
        }
      }
      this.#previousByNode.set(node, current);
    }
    const start = this.#lastSampleTime ?? time;
    this.#lastSampleTime = time;
    if (time > start) this.#intervals.push({start, deltas});
    while (this.#intervals.length > 1 && time - this.#intervals[0].start > windowMs + 500) this.#intervals.shift();
  }

  get seconds() {
    return this.#intervals.length ? (this.#lastSampleTime - this.#intervals[0].start) / 1000 : 0;
  }
  /// Returns the `Totals` of the window for each service ("SERVICE"), method ("SERVICE.METHOD") and replica
  /// ("SERVICE NODE"). Keys without calls are omitted.
  totals() {
    const sums = new Map();
    for (const {deltas} of this.#intervals)
      for (const [key, delta] of deltas) (sums.get(key) ?? sums.set(key, new Totals()).get(key)).add(delta);
    return sums;
  }
}
