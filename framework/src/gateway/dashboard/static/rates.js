// What services did lately: the differences of what their replicas have counted since their start.
//
// Each answer is compared with the same node's one before; the differences of the last seconds are added up, so that
// a method with few calls has a steady rate.

import {adminService, codeName} from "./text.js";

export const windowMs = 5000;
const noBound = 2 ** 63; // 64 ones, as a double, are more

function add(to, from) {
  for (let i = 0; i < from.length; ++i) to[i] = (to[i] ?? 0) + from[i];
}

/// Calls of one kind: how many ended with each code, and how long those took that were executed.
export class Totals {
  ended = [];
  took = [];
  bounds = []; // µs, of `took`

  static of(method) {
    const made = new Totals();
    made.ended = method.countsByCode.map(Number);
    made.took = method.durations.map(bucket => Number(bucket.count));
    made.bounds = method.durations.map(bucket => Number(bucket.upperBoundMicros));
    return made;
  }
  /// What came since; all of it where the replica was started anew.
  since(before) {
    if (!before || this.ended.some((value, i) => value < before.ended[i])) return this;
    const grown = new Totals();
    grown.ended = this.ended.map((value, i) => value - (before.ended[i] ?? 0));
    grown.took = this.took.map((value, i) => Math.max(0, value - (before.took[i] ?? 0)));
    grown.bounds = this.bounds;
    return grown;
  }
  add(more) {
    add(this.ended, more.ended);
    add(this.took, more.took);
    if (more.bounds.length > this.bounds.length) this.bounds = more.bounds;
  }
  get sum() {
    return this.ended.reduce((sum, value) => sum + value, 0);
  }
  /// The share of what was no success, and the most frequent code of it.
  get errors() {
    const [, ...failed] = this.ended;
    const sum = failed.reduce((all, value) => all + value, 0);
    return sum && {share: sum / this.sum, most: codeName(failed.indexOf(Math.max(...failed)) + 1)};
  }
  /// µs below which a share `q` of the times lies, interpolated within a bucket; 0 without any.
  quantile(q) {
    let left = q * this.took.reduce((sum, value) => sum + value, 0);
    let least = 0;
    for (const [i, inside] of this.took.entries()) {
      const most = this.bounds[i];
      if (inside > 0 && left <= inside) return most >= noBound ? least : least + ((most - least) * left) / inside;
      left -= inside;
      least = most;
    }
    return 0;
  }
}

export class Rates {
  #before = new Map(); // by node: Totals by service and method
  #steps = []; // {from, sums}: what grown() adds up, a step each
  #last;

  /// The answers to `services`, [[node, {services}]], at a moment in ms.
  learn(answers, at) {
    const sums = new Map();
    const grow = (key, totals) => (sums.get(key) ?? sums.set(key, new Totals()).get(key)).add(totals);
    for (const [node, {services}] of answers) {
      const before = this.#before.get(node);
      const now = new Map();
      for (const service of services) {
        if (service.name === adminService) continue; // this page asks it all the time
        for (const method of service.methods) {
          const key = `${service.name}.${method.name}`;
          const totals = Totals.of(method);
          now.set(key, totals);
          // Who is seen for the first time may have counted for days.
          const change = before && totals.since(before.get(key));
          if (!change?.sum) continue;
          grow(service.name, change);
          grow(key, change);
          grow(`${service.name} ${node}`, change);
        }
      }
      this.#before.set(node, now);
    }
    const from = this.#last ?? at;
    this.#last = at;
    if (at > from) this.#steps.push({from, sums});
    while (this.#steps.length > 1 && at - this.#steps[0].from > windowMs + 500) this.#steps.shift();
  }

  get seconds() {
    return this.#steps.length ? (this.#last - this.#steps[0].from) / 1000 : 0;
  }
  /// The calls of the last seconds: of a service by "SERVICE", of its methods by "SERVICE.METHOD", and of its replicas by
  /// "SERVICE NODE". Who was not called is not there.
  grown() {
    const all = new Map();
    for (const {sums} of this.#steps)
      for (const [key, totals] of sums) (all.get(key) ?? all.set(key, new Totals()).get(key)).add(totals);
    return all;
  }
}
