// End-to-end test of the dashboard in a real browser. It covers every view, with mouse and keyboard, in the light and
// dark color schemes.
//
//   troupe up examples/shop
//   npm install && node page_test.mjs http://127.0.0.1:8080 /tmp/screenshots OPERATOR_TOKEN
//
// Pass the token that `troupe up` prints, as an argument or in the environment variable OPERATOR_TOKEN. The test needs
// the services of examples/shop, and Chromium on PATH or in the variable CHROMIUM. It prints one line per check, and
// exits with status 1 if any check fails.

import {existsSync, mkdirSync} from "node:fs";
import {join} from "node:path";
import axe from "axe-core";
import {chromium} from "playwright-core";

const [base, screenshotDir, tokenArgument] = process.argv.slice(2);
const token = tokenArgument || process.env.OPERATOR_TOKEN;
if (!screenshotDir || !token) exitWithError("usage: node page_test.mjs BASE_URL SCREENSHOT_DIR OPERATOR_TOKEN");
const origin = new URL(base).origin;
const stepTimeoutMs = 15000;
const totalTimeoutMs = 180000;
const views = ["services", "members", "balancing", "calls", "form"];
const user = `page-test-${process.pid}`;
let failures = 0;

function exitWithError(message) {
  console.error(message);
  process.exit(1);
}

function expect(condition, message) {
  if (!condition) throw new Error(message);
}

async function check(name, run) {
  const start = Date.now();
  try {
    await run();
    console.log(`ok    ${name} (${Date.now() - start} ms)`);
  } catch (error) {
    ++failures;
    console.log(
      `FAIL  ${name}\n      ${error.message
        .replace(/\x1b\[\d+m/g, "")
        .split("\n")
        .slice(0, 12)
        .join("\n      ")}`,
    );
  }
}

async function call(method, message, headers = {}) {
  const response = await fetch(`${origin}/${method}`, {
    method: "POST",
    headers: {"Content-Type": "application/json", ...headers},
    body: JSON.stringify(message),
    signal: AbortSignal.timeout(stepTimeoutMs),
  });
  return {ok: response.ok, body: await response.json()};
}

/// Generates background traffic, so that the dashboard has rates to show. Returns a function that stops the traffic.
function startTraffic() {
  let isRunning = true;
  const finished = (async () => {
    while (isRunning) {
      await call("shop.Cart/add", {user, item: {name: "tea", count: 1}}).catch(() => {});
      await call("shop.Cart/get", {user}).catch(() => {});
      await new Promise(resolve => setTimeout(resolve, 20));
    }
  })();
  return () => {
    isRunning = false;
    return finished;
  };
}

function chromiumPath() {
  if (process.env.CHROMIUM) return process.env.CHROMIUM;
  const found = process.env.PATH.split(":")
    .map(directory => join(directory, "chromium"))
    .find(existsSync);
  return found ?? exitWithError("chromium was not found on PATH; set CHROMIUM to its path");
}

/// Appends page errors and console warnings to `browserErrors`, except for URLs that contain a string in `expected`.
function collectBrowserErrors(page, browserErrors, expected) {
  const isExpected = url => ["/favicon.ico", ...expected].some(part => url.includes(part));
  page.on("pageerror", error => browserErrors.push(String(error.stack)));
  page.on("console", message => {
    const url = message.location().url ?? "";
    if (["error", "warning"].includes(message.type()) && !isExpected(url))
      browserErrors.push(`${message.text()} ${url}`);
  });
}

/// The Calls view requires an operator token.
async function signIn(page) {
  await page.goto(origin);
  await page.evaluate(text => sessionStorage.setItem("troupe-token", text), token);
  await page.reload();
}

const openView = async (page, view) => {
  await page.goto(`${origin}/#${view}`);
  await page.locator(`#view-${view.split("/")[0]}`).waitFor();
};

const sendsRequestSoon = page =>
  page.waitForRequest("**/api/**", {timeout: 2500}).then(
    () => true,
    () => false,
  );

async function checkContent(page) {
  await check("services: shows the call rate and median latency of a method", async () => {
    await openView(page, "services");
    const line = page.locator("#service-groups tr", {has: page.locator("th", {hasText: /^add$/})}).first();
    await line
      .locator("td", {hasText: /^[1-9][\d,.]*$/})
      .first()
      .waitFor();
    await line
      .locator("td", {hasText: /[µm]s$/})
      .first()
      .waitFor();
  });
  await check("services: lists the replicas of a service", async () => {
    const button = page.getByRole("button", {name: "shop.Cart"});
    if ((await button.getAttribute("aria-expanded")) !== "true") await button.click();
    await page.getByRole("table", {name: "Replicas of shop.Cart"}).getByRole("rowheader", {name: "cart-1"}).waitFor();
  });
  await check("members: lists every member and the membership events", async () => {
    await openView(page, "members");
    const {members} = await (await fetch(`${origin}/api/members`)).json();
    for (const {name} of members)
      await page
        .locator("#member-rows th", {hasText: new RegExp(`^${name}$`)})
        .first()
        .waitFor();
    await page.locator("#events li").first().waitFor();
  });
  await check("balancing: shows the score terms of a candidate", async () => {
    await openView(page, "balancing/shop.Cart");
    await page.locator("#candidates tr", {hasText: "cart-1"}).locator(".bar span").first().waitFor();
    await page.locator("#balancing-legend li", {hasText: "cost"}).waitFor();
  });
  await check("calls: shows the attempts of a failed call", async () => {
    const {ok} = await call("shop.Cart/checkout", {user: `${user}-without-a-cart`});
    expect(!ok, "a checkout without a cart succeeded");
    await openView(page, "calls");
    await page.getByLabel("Failed only").check();
    await page.locator("#call-rows a", {hasText: "shop.Cart.checkout"}).first().click();
    await page.locator("#attempts li", {hasText: "FAILED_PRECONDITION"}).locator(".span").waitFor();
  });
  await check("calls: links an attempt to its child calls", async () => {
    const traced = {traceparent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"};
    await call("shop.Cart/add", {user, item: {name: "tea", count: 1}});
    const {ok, body} = await call("shop.Cart/checkout", {user}, traced);
    expect(ok, `a checkout failed: ${body.message}`);
    await openView(page, "calls");
    await page.getByLabel("Failed only").uncheck();
    const row = page.locator("#call-rows tr", {hasText: "shop.Cart.checkout"}).filter({hasText: "OK"}).first();
    await row.getByRole("link").click();
    await page.locator("#attempts a", {hasText: "shop.Inventory.reserve, OK"}).click();
    await page.locator("#call-title", {hasText: "shop.Inventory.reserve"}).waitFor();
  });
  await check("form: shows the response, and links an error to its attempts", async () => {
    await openView(page, "form/shop.Cart/get");
    const message = page.getByLabel("Parameters (JSON)");
    await page.waitForFunction(() => document.getElementById("form-message").value.includes("user"));
    await message.fill(JSON.stringify({user}));
    await page.getByRole("button", {name: "Send"}).click();
    await page.locator("#response", {hasText: "servedBy"}).waitFor();
    await page.locator("#response-status", {hasText: /^OK after/}).waitFor();
    await page.locator("#form-method").selectOption("checkout");
    await message.fill(JSON.stringify({user: `${user}-without-a-cart`}));
    await page.getByRole("button", {name: "Send"}).click();
    await page.locator("#response", {hasText: "failed_precondition"}).waitFor();
    await page.getByRole("link", {name: "View attempts"}).click();
    await page.locator("#attempts li").first().waitFor();
  });
}

async function checkKeyboard(page) {
  const focused = () =>
    page.evaluate(() => {
      const active = document.activeElement;
      return {text: active.textContent.trim(), isVisible: getComputedStyle(active).outlineStyle !== "none"};
    });
  await check("keyboard: Tab and Enter reach every view, and the focus is visible", async () => {
    for (const view of views) {
      await page.goto("about:blank");
      await openView(page, view === "services" ? "members" : "services");
      const name = (await page.locator(`nav a[href="#${view}"]`).textContent()).trim();
      let focus = {};
      for (let i = 0; i < 10 && focus.text !== name; ++i) {
        await page.keyboard.press("Tab");
        focus = await focused();
        expect(focus.isVisible, `the focus on '${focus.text}' is not visible`);
      }
      expect(focus.text === name, `Tab does not reach '${name}'`);
      await page.keyboard.press("Enter");
      await page.locator(`#view-${view}`).waitFor();
    }
  });
  await check("keyboard: Enter expands and collapses a service", async () => {
    await openView(page, "services");
    const button = page.getByRole("button", {name: "shop.Cart"});
    const before = await button.getAttribute("aria-expanded");
    await button.press("Enter");
    expect((await button.getAttribute("aria-expanded")) !== before, "Enter did not toggle the service");
    await button.press("Enter");
  });
  await check("keyboard: Enter opens a call, and closing it returns the focus to the list", async () => {
    await openView(page, "calls");
    const link = page.locator("#call-rows a").first();
    await link.press("Enter");
    await page.locator("#attempts li").first().waitFor();
    await page.getByRole("link", {name: "Close"}).press("Enter");
    await page.locator("#call").waitFor({state: "hidden"});
    await page.waitForFunction(() => document.activeElement.closest("#call-rows"));
  });
  await check("keyboard: Ctrl+Enter sends the form", async () => {
    await openView(page, "form/shop.Cart/get");
    await page.waitForFunction(() => document.getElementById("form-message").value.includes("user"));
    await page.getByLabel("Parameters (JSON)").press("Control+Enter");
    await page.locator("#response", {hasText: "servedBy"}).waitFor();
  });
}

async function checkRefresh(page) {
  await check("refresh: reports an unreachable gateway and recovers when it returns", async () => {
    await openView(page, "members");
    await page.route("**/api/**", route => route.abort());
    await page.locator("#connection", {hasText: "has not responded"}).waitFor();
    await page.unroute("**/api/**");
    await page.locator("#connection").waitFor({state: "hidden"});
  });
  await check("refresh: a hidden tab sends no requests", async () => {
    const setVisibility = state =>
      page.evaluate(value => {
        Object.defineProperty(document, "visibilityState", {value, configurable: true});
        document.dispatchEvent(new Event("visibilitychange"));
      }, state);
    await setVisibility("hidden");
    await page.waitForLoadState("networkidle");
    expect(!(await sendsRequestSoon(page)), "the hidden tab sent a request");
    const nextRequest = page.waitForRequest("**/api/**");
    await setVisibility("visible");
    await nextRequest;
  });
}

async function checkActions(page) {
  const dialog = page.getByRole("dialog");
  const press = name => dialog.getByRole("button", {name}).click();
  const waitForOutcome = text => page.locator("#outcome", {hasText: text}).waitFor();
  const enterToken = async text => {
    await dialog.getByLabel("Token").fill(text);
    await press("Use token");
  };
  const setPolicy = async (policy, callers) => {
    await page.getByLabel("Policy override").selectOption(policy);
    await page.getByLabel("Callers", {exact: true}).selectOption(callers);
    await page.getByRole("button", {name: "Apply", exact: true}).click();
  };
  const waitForPolicy = name => page.locator("#balancing-policy", {hasText: `Policy: ${name}`}).waitFor();

  await check("calls: prompts for a token if none is set", async () => {
    await page.locator("#operator").click();
    await press("Clear token");
    await openView(page, "calls");
    await page.locator("#connection", {hasText: "requires an operator token"}).waitFor();
    await page.getByRole("button", {name: "Enter token"}).waitFor();
  });
  await check("actions: prompts for a token and reports an invalid one", async () => {
    await openView(page, "balancing/shop.Cart");
    await waitForPolicy("");
    await setPolicy("round_robin", "for this caller");
    await enterToken("invalid-0123456789");
    await dialog.getByText("unknown bearer token").waitFor();
    await page.keyboard.press("Escape");
    await waitForOutcome("unknown bearer token");
    await page.locator("#connection", {hasText: "unknown bearer token"}).waitFor();
    expect(!(await sendsRequestSoon(page)), "the dashboard kept polling with a rejected token");
    await page.getByRole("button", {name: "Enter token"}).click();
    await enterToken(token);
    await page.locator("#connection").waitFor({state: "hidden"});
  });
  await check("actions: sets and removes a policy override", async () => {
    await setPolicy("round_robin", "for this caller");
    await waitForOutcome("to round_robin");
    await waitForPolicy("round_robin");
    await setPolicy("No override", "for all callers");
    await waitForOutcome("Removed the policy override");
    await waitForPolicy("consistent_hash");
  });
  await check("actions: an injected fault fails calls until it is cleared", async () => {
    const servedBy = async () => (await call("shop.Cart/get", {user})).body.servedBy;
    const owner = await servedBy();
    await openView(page, "services");
    const replica = page.getByRole("table", {name: "Replicas of shop.Cart"}).getByRole("row", {name: owner});
    await replica.getByRole("button", {name: "Fault…"}).click();
    await dialog.getByLabel("Fail (%)").fill("100");
    await press("Inject");
    await waitForOutcome("Injected a fault");
    await replica.locator(".bad", {hasText: "INTERNAL"}).waitFor();
    await replica.getByRole("button", {name: "Fault…"}).click();
    await press("Clear fault");
    await waitForOutcome("Cleared the fault");
    await replica.locator(".bad").waitFor({state: "detached"});
    const enterTokenUpAt = Date.now() + stepTimeoutMs;
    while ((await servedBy()) !== owner) expect(Date.now() < deadline, `calls did not return to ${owner}`);
  });
  await check("actions: draining requires confirmation", async () => {
    await openView(page, "members");
    const button = page.getByRole("button", {name: "Drain cart-1"});
    await button.click();
    await dialog.getByText("cart-1 will finish its calls in flight").waitFor();
    await press("Cancel");
    await dialog.waitFor({state: "detached"});
    expect(await button.evaluate(node => node === document.activeElement), "the focus did not return to the button");
  });
}

/// Fails if axe-core reports a serious or critical accessibility violation.
async function checkAccessibility(page) {
  await page.evaluate(axe.source);
  const {violations} = await page.evaluate(() => window.axe.run());
  const serious = violations.filter(({impact}) => ["serious", "critical"].includes(impact));
  expect(
    !serious.length,
    serious
      .map(
        violation =>
          `${violation.id}: ${violation.help}: ${violation.nodes
            .slice(0, 3)
            .map(node => `${node.target} ${node.any[0]?.message ?? ""}`)
            .join("; ")}`,
      )
      .join("\n"),
  );
}

async function checkAppearance(browser, colorScheme, browserErrors) {
  const page = await browser.newPage({colorScheme, viewport: {width: 1400, height: 900}});
  page.setDefaultTimeout(stepTimeoutMs);
  collectBrowserErrors(page, browserErrors, []);
  await signIn(page);
  const backgrounds = [];
  for (const view of views) {
    await check(`${colorScheme}, ${view}: has no serious accessibility violations`, async () => {
      await openView(page, view);
      await page
        .locator(
          {
            services: "#service-groups tbody",
            members: "#events li",
            balancing: "#candidates tr",
            calls: "#call-rows a",
            form: "#form-method option",
          }[view],
        )
        .first()
        .waitFor({state: "attached"});
      if (view === "calls") await page.locator("#call-rows a").first().click();
      if (view === "calls") await page.locator("#attempts li").first().waitFor();
      await page.screenshot({path: join(screenshotDir, `${view}-${colorScheme}.png`)});
      await checkAccessibility(page);
    });
    await check(`${colorScheme}, ${view}: fits into a width of 360 pixels`, async () => {
      await page.setViewportSize({width: 360, height: 740});
      await page.screenshot({path: join(screenshotDir, `${view}-${colorScheme}-narrow.png`)});
      const width = await page.evaluate(() => document.documentElement.scrollWidth);
      await page.setViewportSize({width: 1400, height: 900});
      expect(width <= 360, `the page is ${width} pixels wide`);
    });
    backgrounds.push(await page.evaluate(() => getComputedStyle(document.body).backgroundColor));
  }
  await check(`${colorScheme}, dialog: has no serious accessibility violations`, async () => {
    await page.getByRole("button", {name: "Operator"}).click();
    await page.getByRole("dialog").waitFor();
    await page.screenshot({path: join(screenshotDir, `dialog-${colorScheme}.png`)});
    await checkAccessibility(page);
  });
  await page.close();
  return backgrounds[0];
}

mkdirSync(screenshotDir, {recursive: true});
setTimeout(() => exitWithError(`timed out after ${totalTimeoutMs / 1000} s`), totalTimeoutMs).unref();
const browser = await chromium.launch({
  executablePath: chromiumPath(),
  args: [
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
  ],
});
const stopTraffic = startTraffic();
const browserErrors = [];
const page = await browser.newPage({viewport: {width: 1400, height: 900}});
page.setDefaultTimeout(stepTimeoutMs);
const expected = ["/shop.Cart/checkout"];
collectBrowserErrors(page, browserErrors, expected);
await signIn(page);
await checkContent(page);
await checkKeyboard(page);
expected.push("/api/");
await checkRefresh(page);
await checkActions(page);
await page.close();
const backgrounds = [
  await checkAppearance(browser, "light", browserErrors),
  await checkAppearance(browser, "dark", browserErrors),
];
await check("the light and dark schemes have different backgrounds", async () =>
  expect(backgrounds[0] !== backgrounds[1], `both backgrounds are ${backgrounds[0]}`),
);
await check("the browser logs no errors or warnings", async () =>
  expect(!browserErrors.length, [...new Set(browserErrors)].join("\n")),
);
await stopTraffic();
await browser.close();
if (failures) exitWithError(`${failures} checks failed; screenshots are in ${screenshotDir}`);
console.log(`all checks passed; screenshots are in ${screenshotDir}`);
