/**
 * Goal: whoever follows guide/teams.md sees what it says. Method: its files are saved in a new project, its commands are
 * typed into a shell in its order, and Chromium opens the timeline.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Browser, findBrowser } from "../lib/browser.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { commands, commandWith, page, TeamsProject } from "./teams-project.ts";
import { until } from "../lib/until.ts";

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
  const dryRun = "npx maceken upgrade --dry-run --strict data/billing billing.ts";
  const charge = 'charge: { creates: true, from: "peers", args: [chargeSchema] },';
  project.save("billing.ts", charge);
  await project.type(`! ${dryRun} # invoices.charge, sent lately by shop … peers have lately sent invoices.charge`);
  await project.type(`! ${dryRun} | grep invoices/`);
  await project.type(`! ${dryRun} --json # "invoices/2.charge" … "message-removed"`);
  project.save("billing.ts");
  await project.type(dryRun);

  const chromium = findBrowser();
  if (chromium === undefined) return context.diagnostic("The timeline was not opened, because there is no Chromium.");
  const browser = await Browser.start(chromium, { width: 1000, height: 800 });
  context.after(() => browser.close());
  const timeline = await project.openTimeline(browser);
  assert.match(timeline, /charge.*cents = 700.*bookCourier.*"delivered"/s);
  assert.doesNotMatch(timeline, /dead letter/, "a refusal that has healed is only a failed try");
  await browser.evaluate('location.hash = "#calls"');
  await until("a waiting call links to its key", () => browser.evaluate('!!document.querySelector(".what a")'));
  await browser.evaluate('document.querySelector(".what a").click()');
  await until("its timeline is shown", () => browser.evaluate('document.body.innerText.includes("place(500)")'));
});

test("an order that an operator cancels is refunded, and billing refuses a field that it does not know", async (context) => {
  context.after(() => project.close());
  const deployShop = () => project.type(commandWith("run shop.ts"));
  await project.rollBillingBack();
  project.save("shop.ts", "charge({ cents })", "charge({ cents, ...(cents === 40 && { discount: 1 }) })");
  await deployShop();
  await project.type("curl --json '[30]' localhost:8080/orders/30/place");
  await project.type('curl localhost:8080/orders/30/show # "shipping"');
  await project.type("npx maceken calls cancel data/shop --service orders/30 # cancelled 1 call");
  await project.type('curl localhost:8080/orders/30/show # "cancelled"');
  await project.type("npx maceken inspect data/billing invoices/30 # cents: 0");
  await project.type("curl --json '[40]' localhost:8080/orders/40/place");
  await project.type("npx maceken status data/shop # billing refuses charge … discount");
  await project.type("npx maceken calls cancel data/shop --service orders/40 # cancelled 1 call");
  await project.type('curl localhost:8080/orders/40/show # "cancelled"');
  project.save("shop.ts");
  await deployShop();
});

test("a caller that is rolled back too far is refused, or warned if it accepts the loss, and its held call goes on when the method returns", async (context) => {
  context.after(() => project.close());
  const deployShop = () => project.type(commandWith("run shop.ts"));
  const dryRun = commandWith("upgrade --dry-run");
  await project.deployStricterBilling();
  await deployShop();
  await project.type("curl --json '[]' localhost:8080/orders/1/deliver");
  await project.type("curl --json '[900]' localhost:8080/orders/3/place");
  await project.type("npx maceken status data/shop # billing refuses charge");
  await project.type(`! ${dryRun} | grep keyHistories`);
  // The call stays a dead letter while its peer is away.
  await project.close();
  project.save("shop.ts", "await invoice(this.id).charge({ cents });", "");
  await project.type(`! ${dryRun} # 1 held call waits for a callee in code that has changed … Leave the old method`);
  await project.type(`sed -i 's/app({/& missingMethods: "dead-letters",/' shop.ts`);
  await project.type(`! ${dryRun} # held calls wait at an await that this code lacks … deploy their method again`);
  await deployShop();
  await project.rollBillingBack();
  await project.type("npx maceken status data/shop # 1 call waits for an operator");
  await project.type('npx maceken dead ls data/shop --json # "orders/3"');
  project.save("shop.ts");
  await deployShop();
  await project.type('curl localhost:8080/orders/3/show # "shipping"');
});
