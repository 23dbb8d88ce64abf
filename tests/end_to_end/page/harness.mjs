// The command-line arguments and the helpers that all of the dashboard's checks share.

import {execFile} from "node:child_process";
import {mkdirSync} from "node:fs";
import {join} from "node:path";
import {promisify} from "node:util";

const [base, screenshotDir, operatorToken] = process.argv.slice(2);
if (!operatorToken) throw new Error("usage: node page_test.mjs BASE_URL SCREENSHOT_DIR OPERATOR_TOKEN");
mkdirSync(screenshotDir, {recursive: true});

export const token = operatorToken;
export const origin = new URL(base).origin;
/// Text that runs a script if the page ever treats it as markup.
export const hostileText = `<img src=x onerror="window.isHacked=true"><b>&amp;`;
export const browserErrors = [];
const stepTimeoutMs = 30000;
let failures = 0;

export function expect(condition, message) {
  if (!condition) throw new Error(message);
}

export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));

/// Repeats `attempt` until it returns a true value, and returns that value.
export async function eventually(description, attempt) {
  for (const deadline = Date.now() + stepTimeoutMs; Date.now() < deadline; await sleep(100)) {
    const value = await attempt();
    if (value) return value;
  }
  throw new Error(`timed out waiting until ${description}`);
}

export async function check(name, run) {
  const start = Date.now();
  try {
    await run();
    console.log(`ok    ${name} (${Date.now() - start} ms)`);
  } catch (error) {
    ++failures;
    const lines = error.message.replace(/\x1b\[\d+m/g, "").split("\n");
    console.log([`FAIL  ${name}`, ...lines.slice(0, 12)].join("\n      "));
  }
}

export function exitWithSummary() {
  console.log(`${failures ? `${failures} checks failed` : "all checks passed"}; screenshots are in ${screenshotDir}`);
  process.exit(failures ? 1 : 0);
}

export const troupe = (...args) => promisify(execFile)("troupe", args);

/// Calls a method through the gateway, as the operator.
export async function call(method, message = {}, headers = {}) {
  const response = await fetch(`${origin}/${method}`, {
    method: "POST",
    headers: {"Content-Type": "application/json", Authorization: `Bearer ${token}`, ...headers},
    body: JSON.stringify(message),
    signal: AbortSignal.timeout(stepTimeoutMs),
  });
  return {ok: response.ok, body: await response.json()};
}

/// Calls a method over and over from `concurrency` loops. Returns a function that stops them.
export function startTraffic(method, concurrency = 1) {
  let isRunning = true;
  const loops = Array.from({length: concurrency}, async () => {
    for (; isRunning; await sleep(20)) await call(method).catch(() => {});
  });
  return () => {
    isRunning = false;
    return Promise.all(loops);
  };
}

/// Runs in the browser, and counts the page's requests in `window.requestCount`. Playwright's request events arrive
/// with a delay, so they cannot show exactly when the page stopped sending requests.
function installRequestCounter() {
  const originalFetch = window.fetch;
  window.requestCount = 0;
  window.fetch = (...args) => {
    ++window.requestCount;
    return originalFetch(...args);
  };
}

export const requestCountOf = page => page.evaluate(() => window.requestCount);

/// Opens the dashboard in a new tab, and waits until the overview has data. The page's script errors, and its requests
/// to other hosts, go into `browserErrors`.
export async function openPage(browser, {hasToken = true, ...options} = {}) {
  const page = await browser.newPage({viewport: {width: 1400, height: 900}, ...options});
  page.setDefaultTimeout(stepTimeoutMs);
  page.on("pageerror", error => browserErrors.push(String(error.stack)));
  page.on("request", request => request.url().startsWith(origin) || browserErrors.push(`fetched ${request.url()}`));
  page.on("console", message => {
    // The browser logs each response with an error status, which several checks cause on purpose.
    const isFailedCall =
      message.text().startsWith("Failed to load resource") && !message.location().url.includes("/page/");
    if (["error", "warning"].includes(message.type()) && !isFailedCall) browserErrors.push(message.text());
  });
  await page.addInitScript(installRequestCounter);
  await page.goto(hasToken ? `${origin}/#token=${token}` : origin);
  try {
    await page.locator("#overview-charts canvas[aria-label]").first().waitFor();
  } catch (error) {
    throw new Error(`the overview did not load; browser errors: ${browserErrors.join("\n")}`, {cause: error});
  }
  return page;
}

/// Calls `run` while `handler` intercepts the page's requests that match `url`. Then removes all of the page's
/// handlers, even if `run` throws, so that a failed check does not break the next ones.
export async function withRoute(page, url, handler, run) {
  await page.route(url, handler);
  try {
    await run();
  } finally {
    await page.unrouteAll({behavior: "ignoreErrors"});
  }
}

export async function openView(page, ...segments) {
  await page.goto(`${origin}/#${segments.map(encodeURIComponent).join("/")}`);
  await page.locator(`#view-${segments[0]}`).waitFor();
}

export const screenshot = (page, name) => page.screenshot({path: join(screenshotDir, `${name}.png`), fullPage: true});

/// Waits until a visible element that matches `selector` contains `text`, and returns it.
export async function waitForText(page, selector, text) {
  const match = page.locator(selector, {hasText: text}).filter({visible: true}).first();
  await match.waitFor();
  return match;
}

export const rowOf = (page, table, name) =>
  page
    .getByRole("table", {name: table, exact: true})
    .getByRole("row")
    .filter({has: page.getByRole("rowheader", {name})});

/// Returns the lines and the event markers of the visible chart whose title starts with `title`.
export async function readChart(page, title) {
  const canvas = page.locator(`canvas[aria-label^="${title}"]`).filter({visible: true});
  return canvas.evaluate(node => {
    const chart = Chart.getChart(node);
    const lines = chart.data.datasets.map(({label, data}) => [label, data.map(({y}) => y).filter(Number.isFinite)]);
    return {lines: Object.fromEntries(lines), events: chart.markedEvents.map(({kind, nodes}) => `${nodes} ${kind}`)};
  });
}

/// Waits until the result of `readChart` satisfies `predicate`.
export async function waitForChart(page, title, predicate) {
  let chart;
  try {
    await eventually("the chart has the expected values", async () => {
      chart = await readChart(page, title);
      return predicate(chart);
    });
  } catch (error) {
    throw new Error(`${error.message}\nthe chart '${title}' shows ${JSON.stringify(chart)}`, {cause: error});
  }
}
