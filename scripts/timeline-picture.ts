/**
 * Takes the picture of the timeline that the README and guide/teams.md show. It runs the apps of that page, and places an
 * order while billing's deployment does not fit and the courier is down.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { commandWith, TeamsProject } from "../test/docs/teams-project.ts";
import { Browser, findBrowser } from "../test/lib/browser.ts";
import { removeDirectory, repository, temporaryDirectory } from "../test/lib/consumer-project.ts";

const file = "docs/timeline.webp";
const width = 1000;

const chromium = findBrowser();
if (chromium === undefined) throw new Error("Install Chromium, or set $CHROMIUM to its path.");
const folder = temporaryDirectory("timeline");
const project = await TeamsProject.create(folder);
const browser = await Browser.start(chromium, { width, height: 400 });
try {
  await project.deployStricterBilling();
  await project.type(commandWith("run shop.ts"));
  await project.type(commandWith("orders/2/place"));
  await project.rollBillingBack();
  await project.type(commandWith('# "shipping"'));
  await delay(1_000);
  await project.type(commandWith("createServer"));
  await project.type("npx maceken calls ls data/shop # event");
  await browser.prefersDark(false);
  await project.openTimeline(browser);
  await browser.resize({ width, height: await browser.evaluate("document.documentElement.scrollHeight") });
  writeFileSync(join(repository, file), await browser.picture("webp"));
  console.log(file);
} finally {
  await browser.close();
  await project.close();
  removeDirectory(folder);
}
