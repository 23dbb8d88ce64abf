// A web worker that fetches and aggregates the service statistics of all nodes. The responses of 500 nodes total 3 MB,
// and processing them on the main thread would freeze the page.
//
// Each incoming message is the bearer token to use. The reply is {services, failures, total} on success, and otherwise
// {apiError} or {networkError}.

import {ApiError, NetworkError, queryAll, setToken} from "./api.js";
import {RateWindow, Totals} from "./rates.js";
import {adminService} from "./format.js";

const rateWindow = new RateWindow();

/// Returns the displayed metrics for a set of calls. `rate` is undefined until two samples have been taken.
const metricsOf = totals => ({
  rate: rateWindow.seconds ? (totals?.count ?? 0) / rateWindow.seconds : undefined,
  p50: totals?.quantile(0.5),
  p99: totals?.quantile(0.99),
  errors: totals?.errors,
});

/// Groups the nodes' responses by service. Services, methods and replicas are sorted by name.
function summarize(responses) {
  const recent = rateWindow.totals();
  const servicesByName = new Map();
  const clusterTotals = new Totals();
  for (const [node, {services}] of responses)
    for (const {name, methods, ...info} of services) {
      if (name === adminService) continue;
      const totals = recent.get(name);
      if (!servicesByName.has(name)) {
        servicesByName.set(name, {name, ...metricsOf(totals), methods: new Map(), replicas: []});
        if (totals) clusterTotals.add(totals);
      }
      const service = servicesByName.get(name);
      const replica = recent.get(`${name} ${node}`);
      service.replicas.push({
        ...info,
        ...metricsOf(replica),
        name: node,
        share: totals && (replica?.count ?? 0) / totals.count,
      });
      for (const {name: method} of methods)
        if (!service.methods.has(method))
          service.methods.set(method, {name: method, ...metricsOf(recent.get(`${name}.${method}`))});
    }
  const collator = new Intl.Collator("en", {numeric: true});
  const sortByName = items => [...items].sort((a, b) => collator.compare(a.name, b.name));
  const services = sortByName(servicesByName.values());
  for (const service of services) {
    service.methods = sortByName(service.methods.values());
    service.replicas = sortByName(service.replicas);
  }
  return {services, total: metricsOf(clusterTotals)};
}

async function collectStats() {
  try {
    const {responses, failures} = await queryAll("services");
    rateWindow.addSample(responses, performance.now());
    return {failures, ...summarize(responses)};
  } catch (error) {
    if (error instanceof ApiError) return {apiError: {code: error.code, message: error.message}};
    if (error instanceof NetworkError) return {networkError: error.message};
    throw error;
  }
}

self.onmessage = async ({data: token}) => {
  setToken(token);
  self.postMessage(await collectStats());
};
