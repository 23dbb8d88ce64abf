// Checks keyboard use, and every view in the light and dark color schemes and in a narrow window.

import axe from "axe-core";
import {call, check, eventually, expect, hostileText, openPage, openView, screenshot, waitForText} from "./harness.mjs";

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
/// Each view's URL segments, and an element that appears once the view has data.
const views = [
  [["overview"], ".problems li"],
  [["services"], "tbody tr"],
  [["service", "library.Desk"], "canvas[aria-label]"],
  [["graph"], ".edge text"],
  [["nodes"], "tbody tr"],
  [["node", "branch-1"], "canvas[aria-label]"],
  [["balancing", "library.Shelf"], ".bar span"],
  [["calls"], "tbody tr"],
  [["trace", traceId], ".note.log"],
  [["actors"], "#actors-busiest tbody tr"],
  [["actor", "library.Book", "Emma"], "tbody tr"],
  [["topics"], "tbody tr"],
  [["form"], "#form-hint:not(:empty)"],
];

/// Presses Tab until the focus is on an element that matches `selector` and whose text starts with `text`. Every stop
/// must show the focus.
async function tabTo(page, text, selector = "*") {
  for (let i = 0; i < 80; ++i) {
    await page.keyboard.press("Tab");
    const focus = await page.evaluate(wanted => {
      const active = document.activeElement;
      return {
        text: active.textContent.trim(),
        matchesSelector: active.matches(wanted),
        isVisible: active === document.body || getComputedStyle(active).outlineStyle !== "none",
      };
    }, selector);
    expect(focus.isVisible, `the focus on '${focus.text}' is not visible`);
    if (focus.matchesSelector && focus.text.startsWith(text)) return;
  }
  throw new Error(`Tab does not reach '${text}'`);
}

export async function checkKeyboard(browser) {
  const page = await openPage(browser);
  await check("keyboard: Tab and Enter reach every tab", async () => {
    for (const link of await page.locator("nav a").all()) {
      await tabTo(page, (await link.textContent()).split(" ")[0]);
      await page.keyboard.press("Enter");
      await page.locator(`#view-${(await link.getAttribute("href")).slice(1)}`).waitFor();
    }
  });
  await check("keyboard: a problem opens its cause, and the focus moves to that view", async () => {
    await openView(page, "overview");
    await waitForText(page, ".problems li", "branch-3 is dead");
    await tabTo(page, "branch-3 is dead");
    await page.keyboard.press("Enter");
    await page.waitForFunction(() => document.activeElement.textContent === "Node branch-3");
  });
  await check("keyboard: a service in the graph keeps the focus through updates, and opens with Enter", async () => {
    await openView(page, "graph");
    await waitForText(page, "#graph .vertex", "library.Shelf");
    await tabTo(page, "library.Shelf", ".vertex");
    const edges = await page.locator("#graph").textContent();
    await eventually("the graph is updated", async () => (await page.locator("#graph").textContent()) !== edges);
    await page.keyboard.press("Enter");
    await waitForText(page, "#service-title", "library.Shelf");
  });
  await page.close();
}

/// Fails if axe-core reports a serious or critical accessibility violation.
async function checkAccessibility(page) {
  const {violations} = await page.evaluate(() => window.axe.run({resultTypes: ["violations"]}));
  const describe = ({id, help, nodes}) =>
    `${id}: ${help}: ${nodes
      .slice(0, 3)
      .map(node => `${node.target} ${node.any[0]?.message ?? ""}`)
      .join("; ")}`;
  const serious = violations.filter(({impact}) => ["serious", "critical"].includes(impact));
  expect(!serious.length, serious.map(describe).join("\n"));
}

/// Returns the page's background color.
async function checkColorScheme(browser, colorScheme) {
  const page = await openPage(browser, {colorScheme});
  await page.evaluate(axe.source);
  for (const [segments, content] of views) {
    const name = `${segments[0]}-${colorScheme}`;
    await check(`${name}: has no serious accessibility violation, and fits into 360 pixels`, async () => {
      await page.setViewportSize({width: 1400, height: 900});
      await openView(page, ...segments);
      await page.locator(`#view-${segments[0]} :is(${content})`).first().waitFor();
      await screenshot(page, name);
      await checkAccessibility(page);
      await page.setViewportSize({width: 360, height: 740});
      await eventually("the page is no wider than the window", () =>
        page.evaluate(() => document.documentElement.scrollWidth <= 360),
      );
      await screenshot(page, `${name}-narrow`);
      if (colorScheme === "light") await checkAccessibility(page);
    });
  }
  await check(`dialog-${colorScheme}: has no serious accessibility violation`, async () => {
    await page.locator("#operator").click();
    await screenshot(page, `dialog-${colorScheme}`);
    await checkAccessibility(page);
  });
  const background = await page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  await page.close();
  return background;
}

export async function checkAppearance(browser) {
  await check("the remaining replica takes over the actors and topics", async () => {
    await eventually(
      "a book is saved",
      async () => (await call("library.Book/borrow", {title: "Emma", reader: "Ann"})).ok,
    );
    await eventually(
      "a message is published",
      async () => (await call("troupe.Topic/publish", {topic: "news", text: "hello"})).ok,
    );
    await call(
      "library.Desk/find",
      {title: `missing ${hostileText}`},
      {traceparent: `00-${traceId}-b7ad6b7169203331-01`},
    );
  });
  const backgrounds = [await checkColorScheme(browser, "light"), await checkColorScheme(browser, "dark")];
  await check("the light and dark schemes have different backgrounds", () =>
    expect(backgrounds[0] !== backgrounds[1], `both backgrounds are ${backgrounds[0]}`),
  );
}
