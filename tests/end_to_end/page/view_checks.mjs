// Checks the content of each view, who may see it, and how it is updated.

import {spawn} from "node:child_process";
import {once} from "node:events";
import {
  call,
  check,
  eventually,
  expect,
  hostileText,
  openPage,
  openView,
  origin,
  readChart,
  requestCountOf,
  rowOf,
  screenshot,
  sleep,
  token,
  waitForText,
  withRoute,
} from "./harness.mjs";

export const sampledTraceId = "0af7651916cd43dd8448eb211c80319c";
const severalPollsMs = 2500;

async function checkStatistics(page) {
  await check("the token is removed from the address bar", () =>
    expect(!page.url().includes(token), "the address still contains the token"),
  );
  await check("overview: the charts cover the time before the page was opened", async () => {
    const historyLength = async () =>
      (await (await fetch(`${origin}/api/dashboard/history`)).json()).requests.filter(rate => rate > 0).length;
    await page.goto("about:blank");
    await eventually("the gateway has three points", async () => (await historyLength()) >= 3);
    await openView(page, "overview");
    const {lines} = await readChart(page, "Requests per second");
    expect(lines.Requests.filter(rate => rate > 0).length >= 3, `the chart has only ${lines.Requests}`);
  });
  await check("charts: dragging zooms in, and the time range zooms out again", async () => {
    const box = await page.locator("#overview-charts canvas").last().boundingBox();
    await page.mouse.move(box.x + box.width - 100, box.y + 80);
    await page.mouse.down();
    await page.mouse.move(box.x + box.width - 20, box.y + 80);
    await page.mouse.up();
    const range = page.locator("#overview-charts select");
    await eventually("the charts are zoomed in", async () => (await range.inputValue()) === "zoom");
    await range.selectOption("15");
    await range.locator("option[value=zoom][hidden]").waitFor({state: "attached"});
  });
  await check("services: shows the rate and latency of a service, its replicas and its methods", async () => {
    await openView(page, "services");
    await rowOf(page, "Services", "library.Desk")
      .filter({hasText: /3 running\s*[1-9].*[µm]s/})
      .waitFor();
    await page.getByRole("link", {name: "library.Desk"}).click();
    await rowOf(page, "Methods", "find").filter({hasText: /[µm]s/}).waitFor();
    await rowOf(page, "Replicas", "branch-3").waitFor();
    const {lines} = await readChart(page, "Share of requests");
    expect(Object.keys(lines).join() === "branch-1,branch-2,branch-3", `the chart shows ${Object.keys(lines)}`);
  });
  await check("graph: labels the edges", async () => {
    await openView(page, "graph");
    await waitForText(page, "#graph .edge", /\d\/s · [\d.]+ [µm]s/);

    await page.getByRole("row", {name: "library.Desk library.Shelf"}).waitFor();
  });
  await check("graph: the layout handles cycles and long edges without overlaps", async () => {
    const overlaps = await page.evaluate(async () => {
      const {layOutGraph} = await import("./page/graph_layout.js");
      const edges = ["ab", "bc", "ca", "ac", "cc", "ad", "bd", "cd"].map(([from, to]) => ({from, to}));
      const {vertices, routes} = layOutGraph([..."abcde"], edges);
      const boxes = [...vertices.values(), ...routes.map(({label}) => label)];
      const isApart = (a, b) =>
        Math.abs(a.x - b.x) >= (a.width + b.width) / 2 || Math.abs(a.y - b.y) >= (a.height + b.height) / 2;
      return boxes.filter(a => boxes.some(b => a !== b && !isApart(a, b))).length;
    });
    expect(overlaps === 0, `${overlaps} boxes overlap`);
  });
  await check("nodes: shows CPU, memory, event loop lag, connections and events", async () => {
    await openView(page, "nodes");
    await rowOf(page, "Nodes", "branch-1")
      .filter({hasText: /%.*MiB.*s.*\d in, \d+ out/})
      .waitFor();
    await waitForText(page, "#nodes-events li", "branch-2 joined");
    await page.getByRole("link", {name: "branch-1"}).click();
    expect((await readChart(page, "Memory")).lines.Resident.at(-1) > 1, "the memory chart has no plausible value");
  });
  await check("load balancing: shows the input of each term in its own unit", async () => {
    await openView(page, "balancing", "library.Shelf");
    const load = /Requests in flight: about [\d.]+; the median is \d/;
    for (const text of [/[µm]s per successful call/, load, /same zone/, /same node/])
      await waitForText(page, "#candidates td", text);
    await waitForText(page, "#balancing-legend", "nearest to the caller");
  });
}

async function checkTraces(page) {
  await check("trace: shows nested calls with their times, error message and log lines", async () => {
    await call(
      "library.Desk/find",
      {title: `missing ${hostileText}`},
      {traceparent: `00-${sampledTraceId}-b7ad6b7169203331-01`},
    );
    await openView(page, "calls", "failed");
    await page.getByRole("row", {name: "NOT_FOUND"}).getByRole("link", {name: "library.Desk.find"}).click();
    const [outer, inner] = await Promise.all(
      ["Desk.find", "Shelf.look"].map(name => waitForText(page, "#waterfall li", name)),
    );
    await outer.locator(".log", {hasText: `looking for missing ${hostileText}`}).waitFor();
    await inner.locator(".error", {hasText: `missing ${hostileText}`}).waitFor();
    await outer.locator("summary", {hasText: /queue .*execution .*awaiting/}).waitFor();
    const [outerBox, innerBox] = await Promise.all([outer, inner].map(row => row.locator(".span").boundingBox()));
    expect(innerBox.x >= outerBox.x && innerBox.width <= outerBox.width, "the nested call is not within its parent");
  });
  await check("trace: explains a hedge", async () => {
    await call("library.Desk/find", {title: "stuck"});
    await openView(page, "calls", "retried", "library.Shelf");
    await page.getByRole("row", {name: "Hedged"}).getByRole("link").first().click();
    await waitForText(page, "#waterfall .reason", /Hedge, sent after .* because the replica .* seemed to be stuck/);
    await screenshot(page, "trace-hedge");
  });
  await check("trace: reports an unknown ID", async () => {
    await openView(page, "calls");
    await page.getByLabel("Call or trace ID").fill("nonsense");
    await page.keyboard.press("Enter");
    await waitForText(page, "#connection", "'nonsense' is not a valid call id");
  });
  await check("trace: reports a call without a record, even if a node does not respond", async () => {
    const failure = (code, message) => ({error: {code, message}});
    const json = {"branch-1": failure("not_found", "no record"), "branch-2": failure("unavailable", "no connection")};
    const respondWithFailures = route => route.fulfill({json});
    await withRoute(page, "**/api/explainCall?*", respondWithFailures, async () => {
      await openView(page, "trace", "expired");
      await waitForText(page, "#connection", /no running node has a record.*The data of branch-2 is missing/);
    });
  });
}

async function checkActors(page) {
  await check("actors: lists the busiest keys, and shows an actor's owner, state and reminders", async () => {
    const borrow = () => call("library.Book/borrow", {title: `a/b#${hostileText}`, reader: hostileText});
    await eventually("the actor is saved", async () => (await borrow()).ok);
    await openView(page, "actors", "library.Book");
    await waitForText(page, "#actors-nodes tr", /branch-\d.*alive1/);
    await page.getByRole("table", {name: "Largest actors"}).getByRole("link", {name: hostileText}).waitFor();
    await page.getByRole("table", {name: "Busiest actors"}).getByRole("link", {name: hostileText}).click();
    await waitForText(page, "#actor-facts", /branch-\d has owned shard/);
    await waitForText(page, "#actor-state", "onerror");
    await rowOf(page, "Reminders and undelivered messages", `Reminder ${hostileText}`)
      .filter({hasText: /in (59 min|1 h)/})
      .waitFor();
  });
  await check("topics: shows the lag of a subscriber that does not read", async () => {
    const subscriber = spawn("troupe", ["call", "troupe.Topic.subscribe", JSON.stringify({topic: hostileText})]);
    try {
      await once(subscriber.stdout, "data", {signal: AbortSignal.timeout(30000)});
      await openView(page, "topics");
      await rowOf(page, "Topics", hostileText).filter({hasText: "none"}).waitFor();
      subscriber.kill("SIGSTOP");
      for (let i = 0; i < 10; ++i) await call("troupe.Topic/publish", {topic: hostileText, text: "x".repeat(100000)});
      await page.getByRole("button", {name: "Reload"}).click();
      await page
        .getByRole("table", {name: "Subscribers"})
        .getByRole("row", {name: /\d messages/})
        .waitFor();
      await screenshot(page, "topics-lag");
    } finally {
      subscriber.kill("SIGKILL");
    }
  });
  await check("calls: shows the actor's key, and filters by it", async () => {
    const traceparent = `00-${"5".repeat(32)}-b7ad6b7169203331-01`;
    await call("library.Book/borrow", {title: `traced ${hostileText}`, reader: "ann"}, {traceparent});
    await openView(page, "calls");
    await page.locator("#calls-filter").fill("traced");
    await waitForText(page, "#calls-table td", `traced ${hostileText}`);
    await page.locator("#calls-filter").fill("");
    await screenshot(page, "calls");
  });
}

export async function checkViews(browser) {
  const page = await openPage(browser);
  await checkStatistics(page);
  await checkTraces(page);
  await checkActors(page);
  await check("form: shows the response, and links an error to its trace", async () => {
    await openView(page, "form", "library.Desk", "find");
    await page.waitForFunction(() => document.getElementById("form-message").value.includes("title"));
    await page.getByLabel("Parameters (JSON)").press("Control+Enter");
    await waitForText(page, "#response-status", /^OK after/);
    await page.getByLabel("Parameters (JSON)").fill(JSON.stringify({title: `missing ${hostileText}`}));
    await page.getByRole("button", {name: "Send"}).click();
    await waitForText(page, "#response", "not_found");
    await page.getByRole("link", {name: "View attempts"}).click();
    await waitForText(page, "#waterfall li", "NOT_FOUND");
  });
  await check("text from services, nodes and URLs never becomes markup", async () => {
    // A compromised node can put anything into the fields that the gateway passes on.
    const insertHostileText = async route => {
      const response = await route.fetch();
      const text = (await response.text()).replace(
        /"(title|detail|description|nodes|zone|version|address|reason|errorCode|cluster|from)":"/g,
        `$&${JSON.stringify(hostileText).slice(1, -1)}`,
      );
      await route.fulfill({response, body: text});
    };
    await withRoute(page, "**/api/dashboard/**", insertHostileText, async () => {
      for (const view of [["overview"], ["graph"], ["nodes"], ["node", "branch-1"], ["service", "library.Desk"]]) {
        await openView(page, ...view);
        await waitForText(page, "main section", hostileText);
      }
      await openView(page, "service", hostileText);
      await waitForText(page, "#connection", hostileText);
    });
    expect(!(await page.evaluate(() => window.isHacked || document.querySelector("img, b"))), "text became markup");
  });
  await page.close();
}

export async function checkAccess(browser) {
  const page = await openPage(browser, {hasToken: false});
  const enterToken = async text => {
    await page.getByRole("button", {name: "Enter token"}).click();
    await page.getByRole("dialog").getByLabel("Token").fill(text);
    await page.keyboard.press("Enter");
  };
  await check("access: without a token, statistics are shown but user data is not", async () => {
    await waitForText(page, "#total-nodes", "4 of 4");
    for (const view of [["calls"], ["trace", sampledTraceId], ["actors"], ["actor", "library.Book", "a"], ["topics"]]) {
      await openView(page, ...view);
      await waitForText(page, "#connection", "requires an operator token");
      expect(!(await page.content()).includes("onerror"), `the view ${view[0]} shows user data`);
    }
    for (const view of ["summary", "nodes", "history", "service?service=library.Book"]) {
      const text = await (await fetch(`${origin}/api/dashboard/${view}`)).text();
      expect(!text.includes("onerror"), `/api/dashboard/${view} contains user data`);
    }
  });
  await check("access: an invalid token is reported and not sent again, and a valid one opens the view", async () => {
    await enterToken("invalid-0123456789");
    await waitForText(page, "#connection", "unknown bearer token");
    const requestCount = await requestCountOf(page);
    await sleep(severalPollsMs);
    expect((await requestCountOf(page)) === requestCount, "the dashboard kept polling with a rejected token");
    await enterToken(token);
    await rowOf(page, "Topics", hostileText).waitFor();
  });
  await check("access: clearing the token removes the user data from the page", async () => {
    await page.locator("#operator").click();
    await page.getByRole("button", {name: "Clear token"}).click();
    await waitForText(page, "#connection", "requires an operator token");
    await eventually(
      "the page has no user data",
      async () => !(await page.content().catch(() => "onerror")).includes("onerror"),
    );
  });
  await page.close();
}

export async function checkUpdates(browser) {
  const page = await openPage(browser);
  await check("updates: reports an unreachable gateway, and recovers when it returns", async () => {
    const abort = route => route.abort();
    await withRoute(page, "**/api/**", abort, () =>
      waitForText(page, "#connection", /has not responded.*This view was last updated at/),
    );
    await page.locator("#connection").waitFor({state: "hidden"});
  });
  await check("updates: the loss of all nodes that host topics is not shown as an empty list", async () => {
    const reportDeadReplica = route => route.fulfill({json: {replicas: [{state: "dead"}]}});
    await withRoute(page, "**/api/dashboard/service?*", reportDeadReplica, async () => {
      await openView(page, "topics");
      await waitForText(page, "#connection", "troupe.Topic has no running replica");
    });
  });
  await check("updates: after a failed update, a view does not show the previous item", async () => {
    await openView(page, "actor", "library.Book", `a/b#${hostileText}`);
    await waitForText(page, "#actor-state", "onerror");
    const respondWithBadGateway = route => route.fulfill({status: 502, body: "Bad Gateway"});
    await withRoute(page, "**/api/dashboard/summary*", respondWithBadGateway, async () => {
      await openView(page, "actor", "library.Book", "unknown");
      await waitForText(page, "#connection", "out of date");
      expect(!(await page.locator("#actor-state").isVisible()), "the view still shows the previous actor's state");
    });
    await waitForText(page, "#actor-state", "has no saved state");
  });
  await check("updates: a hidden tab sends no requests", async () => {
    // Returns the request count from just before the change, so that no poll can fall between the two.
    const setVisibility = state =>
      page.evaluate(value => {
        const countBefore = window.requestCount;
        Object.defineProperty(document, "visibilityState", {value, configurable: true});
        document.dispatchEvent(new Event("visibilitychange"));
        return countBefore;
      }, state);
    const requestCount = await setVisibility("hidden");
    await sleep(severalPollsMs);
    expect((await requestCountOf(page)) === requestCount, "the hidden tab sent a request");
    await setVisibility("visible");
    await eventually("the tab sends requests again", async () => (await requestCountOf(page)) > requestCount);
  });
  await page.close();
}
