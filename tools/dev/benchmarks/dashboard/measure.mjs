// Measures the gateway's CPU time without a page and with each view open, and how long the page blocks the browser.
//
// usage: node measure.mjs BASE_URL OPERATOR_TOKEN GATEWAY_PID

import {readdirSync, readFileSync} from "node:fs";
import {launchBrowser} from "./browser.mjs";

const [base, token, pid] = process.argv.slice(2);
const secondsPerRow = 30;
/// Each view's URL fragment, and an element that appears once the view has data.
const views = [
  ["overview", "canvas[aria-label]"],
  ["services", "tbody tr"],
  ["service/bench.Service1", "canvas[aria-label]"],
  ["graph", ".edge"],
  ["nodes", "tbody tr"],
  ["balancing/bench.Service1", ".bar"],
  ["calls", "tbody tr"],
];

function gatewayCpuSeconds() {
  const nanosOf = thread => Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + nanosOf(thread), 0) / 1e9;
}

/// Returns the share of a core that the gateway uses during `action` and for a while afterwards.
async function measureGateway(action) {
  const [cpuBefore, start] = [gatewayCpuSeconds(), Date.now()];
  await action();
  await new Promise(resolve => setTimeout(resolve, secondsPerRow * 1000));
  return `${((100 * (gatewayCpuSeconds() - cpuBefore)) / ((Date.now() - start) / 1000)).toFixed(1)}%`;
}

const printRow = (...cells) => console.log(cells.map((cell, i) => (i ? cell.padStart(22) : cell.padEnd(12))).join(""));

printRow("VIEW", "GATEWAY CPU", "TIME TO OPEN", "LONGEST BROWSER TASK");
printRow("no page", await measureGateway(() => {}));
const browser = await launchBrowser();
const page = await browser.newPage({viewport: {width: 1400, height: 900}});
await page.goto(`${base}/#token=${token}`);
await page.goto(`${base}/#topics`);
await page.evaluate(() =>
  new PerformanceObserver(list => {
    for (const {duration} of list.getEntries()) window.longestTask = Math.max(window.longestTask, duration);
  }).observe({type: "longtask"}),
);
for (const [fragment, content] of views) {
  const [view] = fragment.split("/");
  let openMs;
  await page.evaluate(() => (window.longestTask = 0));
  const cpu = await measureGateway(async () => {
    const start = Date.now();
    await page.goto(`${base}/#${fragment}`);
    await page.locator(`#view-${view} ${content}`).first().waitFor();
    openMs = Date.now() - start;
  });
  const longestTask = await page.evaluate(() => window.longestTask);
  printRow(view, cpu, `${openMs} ms`, longestTask ? `${Math.round(longestTask)} ms` : "under 50 ms");
  await page.screenshot({path: `${view}.png`});
}
await browser.close();
const {totals, services} = await (await fetch(`${base}/api/dashboard/summary`)).json();
const [, memory] = readFileSync(`/proc/${pid}/status`, "utf8").match(/VmRSS:\s*(\d+)/);
console.log(
  `${services.length} services, ${totals.aliveNodes} nodes, ${totals.rate} requests/s; the gateway uses ${Math.round(memory / 1024)} MiB`,
);
