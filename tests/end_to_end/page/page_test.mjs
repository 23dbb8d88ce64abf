// The page of a gateway in a real browser: every view, by mouse and keyboard, dark and light.
//
//   troupe up examples/shop
//   npm install && node page_test.mjs http://127.0.0.1:8080 /tmp/screenshots OPERATOR_TOKEN
//
// The token is the one that `troupe up` prints; it may also be in the environment, as OPERATOR_TOKEN.
// It needs the services of examples/shop, and Chromium on PATH or named by CHROMIUM. A line per check; ends with 1 when one fails.

import {existsSync, mkdirSync} from "node:fs";
import {join} from "node:path";
import axe from "axe-core";
import {chromium} from "playwright-core";

const [base, folder, given] = process.argv.slice(2);
const token = given || process.env.OPERATOR_TOKEN;
if (!folder || !token) stop("usage: node page_test.mjs BASE_URL SCREENSHOT_FOLDER OPERATOR_TOKEN");
const origin = new URL(base).origin;
const waitMs = 15000;
const wholeMs = 180000;
const views = ["services", "members", "choosing", "calls", "form"];
const user = `page-test-${process.pid}`;
let failures = 0;

function stop(why) {
  console.error(why);
  process.exit(1);
}

function expect(condition, otherwise) {
  if (!condition) throw new Error(otherwise);
}

async function check(what, run) {
  const began = Date.now();
  try {
    await run();
    console.log(`ok    ${what} (${Date.now() - began} ms)`);
  } catch (problem) {
    ++failures;
    console.log(
      `FAIL  ${what}\n      ${problem.message
        .replace(/\x1b\[\d+m/g, "")
        .split("\n")
        .slice(0, 12)
        .join("\n      ")}`,
    );
  }
}

async function call(method, message, headers = {}) {
  const answer = await fetch(`${origin}/${method}`, {
    method: "POST",
    headers: {"Content-Type": "application/json", ...headers},
    body: JSON.stringify(message),
    signal: AbortSignal.timeout(waitMs),
  });
  return {ok: answer.ok, told: await answer.json()};
}

/// Calls until it is told to end, so that there are rates.
function makeTraffic() {
  let goesOn = true;
  const ended = (async () => {
    while (goesOn) {
      await call("shop.Cart/add", {user, item: {name: "tea", count: 1}}).catch(() => {});
      await call("shop.Cart/get", {user}).catch(() => {});
      await new Promise(done => setTimeout(done, 20));
    }
  })();
  return () => {
    goesOn = false;
    return ended;
  };
}

function chromiumPath() {
  if (process.env.CHROMIUM) return process.env.CHROMIUM;
  const found = process.env.PATH.split(":")
    .map(each => join(each, "chromium"))
    .find(existsSync);
  return found ?? stop("there is no chromium on PATH; CHROMIUM may name one");
}

/// What the browser complains of, but for `expected` (parts of addresses that are meant to fail).
function listen(page, complaints, expected) {
  const isExpected = url => ["/favicon.ico", ...expected].some(part => url.includes(part));
  page.on("pageerror", problem => complaints.push(String(problem.stack)));
  page.on("console", message => {
    const url = message.location().url ?? "";
    if (["error", "warning"].includes(message.type()) && !isExpected(url)) complaints.push(`${message.text()} ${url}`);
  });
}

/// The Calls view needs the operator's token.
async function signIn(page) {
  await page.goto(origin);
  await page.evaluate(text => sessionStorage.setItem("troupe-token", text), token);
  await page.reload();
}

const show = async (page, view) => {
  await page.goto(`${origin}/#${view}`);
  await page.locator(`#view-${view.split("/")[0]}`).waitFor();
};

const asksSoon = page =>
  page.waitForRequest("**/api/**", {timeout: 2500}).then(
    () => true,
    () => false,
  );

async function checkContent(page) {
  await check("services: a method has a rate and a median", async () => {
    await show(page, "services");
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
  await check("services: the replicas of a service are listed", async () => {
    const button = page.getByRole("button", {name: "shop.Cart"});
    if ((await button.getAttribute("aria-expanded")) !== "true") await button.click();
    await page.getByRole("table", {name: "Replicas of shop.Cart"}).getByRole("rowheader", {name: "cart-1"}).waitFor();
  });
  await check("members: all are there by name, with their history", async () => {
    await show(page, "members");
    const {members} = await (await fetch(`${origin}/api/members`)).json();
    for (const {name} of members)
      await page
        .locator("#member-rows th", {hasText: new RegExp(`^${name}$`)})
        .first()
        .waitFor();
    await page.locator("#events li").first().waitFor();
  });
  await check("choosing: each candidate has a score that is made of terms", async () => {
    await show(page, "choosing/shop.Cart");
    await page.locator("#candidates tr", {hasText: "cart-1"}).locator(".bar span").first().waitFor();
    await page.locator("#choosing-legend li", {hasText: "cost"}).waitFor();
  });
  await check("calls: a failed one shows its attempts", async () => {
    const {ok} = await call("shop.Cart/checkout", {user: `${user}-without-a-cart`});
    expect(!ok, "a checkout without a cart succeeded");
    await show(page, "calls");
    await page.getByLabel("Failed only").check();
    await page.locator("#call-rows a", {hasText: "shop.Cart.checkout"}).first().click();
    await page.locator("#attempts li", {hasText: "FAILED_PRECONDITION"}).locator(".span").waitFor();
  });
  await check("calls: what was called for a call is below its attempt", async () => {
    const traced = {traceparent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"};
    await call("shop.Cart/add", {user, item: {name: "tea", count: 1}});
    const {ok, told} = await call("shop.Cart/checkout", {user}, traced);
    expect(ok, `a checkout failed: ${told.message}`);
    await show(page, "calls");
    await page.getByLabel("Failed only").uncheck();
    await page.locator("#call-rows tr", {hasText: "shop.Cart.checkout"}).filter({hasText: "OK"}).first().getByRole("link").click();
    await page.locator("#attempts a", {hasText: "shop.Inventory.reserve, OK"}).click();
    await page.locator("#call-title", {hasText: "shop.Inventory.reserve"}).waitFor();
  });
  await check("form: a call is answered, and an error leads to its attempts", async () => {
    await show(page, "form/shop.Cart/get");
    const message = page.getByLabel("Parameters (JSON)");
    await page.waitForFunction(() => document.getElementById("form-message").value.includes("user"));
    await message.fill(JSON.stringify({user}));
    await page.getByRole("button", {name: "Send"}).click();
    await page.locator("#answer", {hasText: "servedBy"}).waitFor();
    await page.locator("#answer-state", {hasText: /^OK after/}).waitFor();
    await page.locator("#form-method").selectOption("checkout");
    await message.fill(JSON.stringify({user: `${user}-without-a-cart`}));
    await page.getByRole("button", {name: "Send"}).click();
    await page.locator("#answer", {hasText: "failed_precondition"}).waitFor();
    await page.getByRole("link", {name: "What became of each attempt"}).click();
    await page.locator("#attempts li").first().waitFor();
  });
}

async function checkKeyboard(page) {
  const focused = () =>
    page.evaluate(() => {
      const at = document.activeElement;
      return {text: at.textContent.trim(), isSeen: getComputedStyle(at).outlineStyle !== "none"};
    });
  await check("keyboard: every view is reached by Tab and Enter, with a visible focus", async () => {
    for (const view of views) {
      await page.goto("about:blank");
      await show(page, view === "services" ? "members" : "services");
      const name = (await page.locator(`nav a[href="#${view}"]`).textContent()).trim();
      let at = {};
      for (let i = 0; i < 10 && at.text !== name; ++i) {
        await page.keyboard.press("Tab");
        at = await focused();
        expect(at.isSeen, `the focus on '${at.text}' is not visible`);
      }
      expect(at.text === name, `Tab does not reach '${name}'`);
      await page.keyboard.press("Enter");
      await page.locator(`#view-${view}`).waitFor();
    }
  });
  await check("keyboard: a service is opened and closed", async () => {
    await show(page, "services");
    const button = page.getByRole("button", {name: "shop.Cart"});
    const before = await button.getAttribute("aria-expanded");
    await button.press("Enter");
    expect((await button.getAttribute("aria-expanded")) !== before, "Enter changes nothing");
    await button.press("Enter");
  });
  await check("keyboard: a call's attempts are opened, and closing returns to the list", async () => {
    await show(page, "calls");
    const link = page.locator("#call-rows a").first();
    await link.press("Enter");
    await page.locator("#attempts li").first().waitFor();
    await page.getByRole("link", {name: "Close"}).press("Enter");
    await page.locator("#call").waitFor({state: "hidden"});
    await page.waitForFunction(() => document.activeElement.closest("#call-rows"));
  });
  await check("keyboard: Ctrl+Enter sends the form", async () => {
    await show(page, "form/shop.Cart/get");
    await page.waitForFunction(() => document.getElementById("form-message").value.includes("user"));
    await page.getByLabel("Parameters (JSON)").press("Control+Enter");
    await page.locator("#answer", {hasText: "servedBy"}).waitFor();
  });
}

async function checkRefresh(page) {
  await check("a lost gateway is told, and the page goes on when it is back", async () => {
    await show(page, "members");
    await page.route("**/api/**", route => route.abort());
    await page.locator("#connection", {hasText: "has not answered"}).waitFor();
    await page.unroute("**/api/**");
    await page.locator("#connection").waitFor({state: "hidden"});
  });
  await check("a hidden page asks nothing", async () => {
    const turn = state =>
      page.evaluate(to => {
        Object.defineProperty(document, "visibilityState", {value: to, configurable: true});
        document.dispatchEvent(new Event("visibilitychange"));
      }, state);
    await turn("hidden");
    await page.waitForLoadState("networkidle");
    expect(!(await asksSoon(page)), "it asked");
    const again = page.waitForRequest("**/api/**");
    await turn("visible");
    await again;
  });
}

async function checkOrders(page) {
  const dialog = page.getByRole("dialog");
  const press = name => dialog.getByRole("button", {name}).click();
  const told = text => page.locator("#outcome", {hasText: text}).waitFor();
  const give = async text => {
    await dialog.getByLabel("Token").fill(text);
    await press("Use it");
  };
  const choose = async (policy, callers) => {
    await page.getByLabel("New policy").selectOption(policy);
    await page.getByLabel("Callers", {exact: true}).selectOption(callers);
    await page.getByRole("button", {name: "Set", exact: true}).click();
  };
  const policy = name => page.locator("#choosing-policy", {hasText: `Policy ${name}`}).waitFor();

  await check("calls: the view asks for a token if it has none", async () => {
    await page.locator("#operator").click();
    await press("Forget");
    await show(page, "calls");
    await page.locator("#connection", {hasText: "needs an operator's token"}).waitFor();
    await page.getByRole("button", {name: "Give a token"}).waitFor();
  });
  await check("orders: one without a token asks for it, and a wrong token is told", async () => {
    await show(page, "choosing/shop.Cart");
    await policy("");
    await choose("round_robin", "for this caller");
    await give("nobody's-0123456789");
    await dialog.getByText("unknown bearer token").waitFor();
    await page.keyboard.press("Escape");
    await told("unknown bearer token");
    await page.locator("#connection", {hasText: "unknown bearer token"}).waitFor();
    expect(!(await asksSoon(page)), "the page goes on asking with a token that was refused");
    await page.getByRole("button", {name: "Give a token"}).click();
    await give(token);
    await page.locator("#connection").waitFor({state: "hidden"});
  });
  await check("orders: a policy is set and restored", async () => {
    await choose("round_robin", "for this caller");
    await told("by round_robin from now on");
    await policy("round_robin");
    await choose("As declared", "for all callers");
    await told("as declared from now on");
    await policy("consistent_hash");
  });
  await check("orders: a fault makes calls fail, and its end mends them", async () => {
    const servedBy = async () => (await call("shop.Cart/get", {user})).told.servedBy;
    const owner = await servedBy();
    await show(page, "services");
    const replica = page.getByRole("table", {name: "Replicas of shop.Cart"}).getByRole("row", {name: owner});
    await replica.getByRole("button", {name: "Fault…"}).click();
    await dialog.getByLabel("Fail (%)").fill("100");
    await press("Begin");
    await told("has a fault from now on");
    await replica.locator(".bad", {hasText: "INTERNAL"}).waitFor();
    await replica.getByRole("button", {name: "Fault…"}).click();
    await press("End the fault");
    await told("has no fault any more");
    await replica.locator(".bad").waitFor({state: "detached"});
    const giveUpAt = Date.now() + waitMs;
    while ((await servedBy()) !== owner) expect(Date.now() < giveUpAt, `${owner} gets no calls again`);
  });
  await check("orders: draining asks first", async () => {
    await show(page, "members");
    const button = page.getByRole("button", {name: "Drain cart-1"});
    await button.click();
    await dialog.getByText("cart-1 finishes what it has, leaves and ends").waitFor();
    await press("Cancel");
    await dialog.waitFor({state: "detached"});
    expect(await button.evaluate(one => one === document.activeElement), "the focus does not return");
  });
}

/// Fails by what axe-core calls serious.
async function judge(page) {
  await page.evaluate(axe.source);
  const {violations} = await page.evaluate(() => window.axe.run());
  const grave = violations.filter(({impact}) => ["serious", "critical"].includes(impact));
  expect(
    !grave.length,
    grave
      .map(
        one =>
          `${one.id}: ${one.help}: ${one.nodes
            .slice(0, 3)
            .map(node => `${node.target} ${node.any[0]?.message ?? ""}`)
            .join("; ")}`,
      )
      .join("\n"),
  );
}

async function checkLooks(browser, colorScheme, complaints) {
  const page = await browser.newPage({colorScheme, viewport: {width: 1400, height: 900}});
  page.setDefaultTimeout(waitMs);
  listen(page, complaints, []);
  await signIn(page);
  const grounds = [];
  for (const view of views) {
    await check(`${colorScheme}, ${view}: axe-core finds nothing serious`, async () => {
      await show(page, view);
      await page
        .locator(
          {
            services: "#service-groups tbody",
            members: "#events li",
            choosing: "#candidates tr",
            calls: "#call-rows a",
            form: "#form-method option",
          }[view],
        )
        .first()
        .waitFor({state: "attached"});
      if (view === "calls") await page.locator("#call-rows a").first().click();
      if (view === "calls") await page.locator("#attempts li").first().waitFor();
      await page.screenshot({path: join(folder, `${view}-${colorScheme}.png`)});
      await judge(page);
    });
    await check(`${colorScheme}, ${view}: nothing is cut off at 360 pixels`, async () => {
      await page.setViewportSize({width: 360, height: 740});
      await page.screenshot({path: join(folder, `${view}-${colorScheme}-narrow.png`)});
      const wide = await page.evaluate(() => document.documentElement.scrollWidth);
      await page.setViewportSize({width: 1400, height: 900});
      expect(wide <= 360, `the page is ${wide} pixels wide`);
    });
    grounds.push(await page.evaluate(() => getComputedStyle(document.body).backgroundColor));
  }
  await check(`${colorScheme}, a dialog: axe-core finds nothing serious`, async () => {
    await page.getByRole("button", {name: "Operator"}).click();
    await page.getByRole("dialog").waitFor();
    await page.screenshot({path: join(folder, `dialog-${colorScheme}.png`)});
    await judge(page);
  });
  await page.close();
  return grounds[0];
}

mkdirSync(folder, {recursive: true});
setTimeout(() => stop(`not done within ${wholeMs / 1000} s`), wholeMs).unref();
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
const endTraffic = makeTraffic();
const complaints = [];
const page = await browser.newPage({viewport: {width: 1400, height: 900}});
page.setDefaultTimeout(waitMs);
const expected = ["/shop.Cart/checkout"];
listen(page, complaints, expected);
await signIn(page);
await checkContent(page);
await checkKeyboard(page);
expected.push("/api/");
await checkRefresh(page);
await checkOrders(page);
await page.close();
const grounds = [await checkLooks(browser, "light", complaints), await checkLooks(browser, "dark", complaints)];
await check("dark and light differ", async () => expect(grounds[0] !== grounds[1], `both have ${grounds[0]}`));
await check("the browser complains of nothing", async () =>
  expect(!complaints.length, [...new Set(complaints)].join("\n")),
);
await endTraffic();
await browser.close();
if (failures) stop(`${failures} failed; screenshots are in ${folder}`);
console.log(`all passed; screenshots are in ${folder}`);
