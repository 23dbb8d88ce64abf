// Starts Chromium for the dashboard's test, its benchmark and its screenshot. Chromium must be on PATH or in the
// environment variable CHROMIUM.

import {existsSync} from "node:fs";
import {join} from "node:path";
import {chromium} from "playwright-core";

export function launchBrowser() {
  const candidates = process.env.PATH.split(":").map(directory => join(directory, "chromium"));
  const executablePath = process.env.CHROMIUM ?? candidates.find(existsSync);
  if (!executablePath) throw new Error("chromium was not found on PATH; set CHROMIUM to its path");
  const flags = [
    "headless",
    "disable-gpu",
    "disable-quic",
    "no-first-run",
    "disable-background-networking",
    "disable-component-update",
    "disable-sync",
  ];
  return chromium.launch({executablePath, args: flags.map(flag => `--${flag}`)});
}
