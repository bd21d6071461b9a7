/**
 * Goal: whoever follows guide/teams.md sees what it says. Method: its files are saved in a new project, its commands are
 * typed into a shell in its order, and Chromium opens the timeline.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Browser, findBrowser } from "../lib/browser.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { commands, commandWith, page, TeamsProject } from "./teams-project.ts";

const project = await TeamsProject.create(scratchDirectory("teams"));

test("without the line that the page names, only the checker finds the race", async (context) => {
  context.after(() => project.save("shop.ts"));
  project.save("shop.ts", /Without the line `(.+?)`/.exec(page)![1]);
  await project.type("npm test # pass 1");
  await project.type("npx maceken check world.ts # violated: a delivered order is paid … deliver()");
});

test("the command for development connects the apps", async (context) => {
  context.after(() => project.close());
  const [, dev] = /`(npx maceken dev .+?)`/.exec(page)!;
  await project.type(`${dev} --http 8080 --listen 7101 # /orders/`);
  await project.type("curl --json '[200000]' localhost:8080/orders/declined/place");
  await project.type('curl localhost:8080/orders/declined/show # "cancelled"');
});

test("each command prints what the page shows, and the timeline has both apps", async (context) => {
  context.after(() => project.close());
  for (const command of commands.slice(2)) {
    if (command === commandWith("orders/2/place")) await project.deployStricterBilling();
    if (command === commandWith('# "shipping"')) await project.rollBillingBack();
    await project.type(command);
  }
  const chromium = findBrowser();
  if (chromium === undefined) return context.diagnostic("The timeline was not opened, because there is no Chromium.");
  const browser = await Browser.start(chromium, { width: 1000, height: 800 });
  context.after(() => browser.close());
  assert.match(await project.openTimeline(browser), /charge.*cents = 700.*bookCourier.*"delivered"/s);
});
