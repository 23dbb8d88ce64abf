// End-to-end test of the dashboard in a real browser. run.sh starts the cluster and passes the arguments. The test
// prints one line per check, and exits with status 1 if any check fails.

import {checkAppearance, checkKeyboard} from "./accessibility_checks.mjs";
import {launchBrowser} from "./browser.mjs";
import {browserErrors, check, exitWithSummary, expect, startTraffic} from "./harness.mjs";
import {checkIncidents} from "./incident_checks.mjs";
import {checkAccess, checkUpdates, checkViews} from "./view_checks.mjs";

const stopTraffic = startTraffic("library.Desk/find", 2);
const browser = await launchBrowser();
await checkViews(browser);
await checkAccess(browser);
await checkUpdates(browser);
await checkIncidents(browser);
// These come after the incidents, so that they see every kind of content.
await checkKeyboard(browser);
await checkAppearance(browser);
await check("the browser logs no errors, and fetches nothing from other hosts", () =>
  expect(!browserErrors.length, [...new Set(browserErrors)].join("\n")),
);
await stopTraffic();
await browser.close();
exitWithSummary();
