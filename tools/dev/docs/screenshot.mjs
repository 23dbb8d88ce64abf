// Saves the dashboard's overview, down to the service graph, as an image. make_screenshot runs it.
//
// usage: node screenshot.mjs URL FILE

import {launchBrowser} from "./browser.mjs";

const [url, path] = process.argv.slice(2);
const width = 1300;
const browser = await launchBrowser();
const page = await browser.newPage({viewport: {width, height: 1400}});
await page.goto(url);
for (const title of ["is dead", "is slow"]) await page.getByRole("link", {name: title}).waitFor();
await page.locator("#overview-events li").first().waitFor();
const graph = await page.locator("#overview-graph").boundingBox();
await page.screenshot({path, clip: {x: 0, y: 0, width, height: graph.y + graph.height + 16}});
await browser.close();
