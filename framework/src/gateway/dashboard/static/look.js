// A worker: asks all nodes for what they have counted, and tells what that means. The answers of 500 nodes are 3 MB, which
// the page would stand still for.
//
// Takes the token to ask with; answers {services, missing, all}, or {refusal} or {silence} where the gateway gave no
// answers.

import {askAll, Refusal, Silence, useToken} from "./api.js";
import {Rates, Totals} from "./rates.js";
import {adminService} from "./text.js";

const rates = new Rates();

/// What is shown of calls; `rate` is undefined until there are two answers to compare.
const figures = totals => ({
  rate: rates.seconds ? (totals?.sum ?? 0) / rates.seconds : undefined,
  p50: totals?.quantile(0.5),
  p99: totals?.quantile(0.99),
  errors: totals?.errors,
});

/// The services that were answered for, each with its methods and replicas, by name.
function summary(answers) {
  const grown = rates.grown();
  const found = new Map();
  const sum = new Totals();
  for (const [node, {services}] of answers)
    for (const {name, methods, ...info} of services) {
      if (name === adminService) continue;
      const totals = grown.get(name);
      if (!found.has(name)) {
        found.set(name, {name, ...figures(totals), methods: new Map(), replicas: []});
        if (totals) sum.add(totals);
      }
      const service = found.get(name);
      const replica = grown.get(`${name} ${node}`);
      service.replicas.push({
        ...info,
        ...figures(replica),
        name: node,
        share: totals && (replica?.sum ?? 0) / totals.sum,
      });
      for (const {name: method} of methods)
        if (!service.methods.has(method))
          service.methods.set(method, {name: method, ...figures(grown.get(`${name}.${method}`))});
    }
  const order = new Intl.Collator("en", {numeric: true});
  const sorted = all => [...all].sort((a, b) => order.compare(a.name, b.name));
  const services = sorted(found.values());
  for (const service of services) {
    service.methods = sorted(service.methods.values());
    service.replicas = sorted(service.replicas);
  }
  return {services, all: figures(sum)};
}

async function look() {
  try {
    const {answers, missing} = await askAll("services");
    rates.learn(answers, performance.now());
    return {missing, ...summary(answers)};
  } catch (problem) {
    if (problem instanceof Refusal) return {refusal: {code: problem.code, message: problem.message}};
    if (problem instanceof Silence) return {silence: problem.message};
    throw problem;
  }
}

self.onmessage = async ({data}) => {
  useToken(data);
  self.postMessage(await look());
};
