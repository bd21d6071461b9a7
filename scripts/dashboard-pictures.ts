/**
 * Takes the pictures of the dashboard in docs/internals/edge.md. It starts the nodes of
 * dashboard-shop.ts on loopback, places orders for a minute, stops the depot on the way, and photographs the shop's page in Chromium.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { startNode } from "maceken";
import { Browser, findBrowser } from "../test/lib/browser.ts";
import { repository } from "../test/lib/consumer-project.ts";
import { Random } from "../test/lib/random.ts";
import { until } from "../test/lib/until.ts";
import { bankApp, depotApp, shopApp } from "./dashboard-shop.ts";
import { withPalette } from "./palette-png.ts";

const random = new Random(1);
const width = 1064;
/** The plots span a minute, and a call counts as stuck after half of it. */
const loadSeconds = 60;
const depotStopsAtSeconds = 20;
const customers = 400;
const prices: readonly (readonly [item: string, cents: number])[] = [
  ["apples", 45],
  ["pears", 60],
  ["rye bread", 380],
  ["olive oil", 1150],
  ["green tea", 425],
  ["honey", 690],
  ["oat milk", 195],
];

const chromium = findBrowser();
if (chromium === undefined) throw new Error("Install Chromium, or set $CHROMIUM to its path.");
const browser = await Browser.start(chromium, { width, height: 800 });
const folder = mkdtempSync(join(tmpdir(), "maceken-dashboard-"));
const optionsOf = (name: string): { name: string; data: string; onNote(): void } => ({
  name,
  data: join(folder, name),
  onNote(): void {},
});
const listening = { listen: "127.0.0.1:0", accept: "any" } as const;
const bank = await startNode({ ...optionsOf("bank"), ...listening, app: bankApp });
const depot = await startNode({ ...optionsOf("depot"), ...listening, app: depotApp });
const shop = await startNode({
  ...optionsOf("shop"),
  app: shopApp,
  admin: "127.0.0.1:0",
  // With so little memory, the older orders sleep.
  awakeMemoryBytes: 2 ** 20,
  peers: { bank: `127.0.0.1:${bank.address.listen!.port}`, depot: `127.0.0.1:${depot.address.listen!.port}` },
});
let ordered = 0;
try {
  await browser.prefersDark(false);
  await runShop();
  await browser.visit(`http://127.0.0.1:${shop.address.admin!.port}/`);
  await waitForText(/depot is away.*is slow.*ship waits.*1 dead letter/s);
  await photograph("overview", ".plot");

  await placeOrder();
  await open("turns", ".turns summary");
  await browser.evaluate(`[...document.querySelectorAll(".turns summary")]
    .find((summary) => summary.textContent.includes("payments.charge"))
    .click()`);
  await waitForText(/The state after this turn/);
  await photograph("turns", ".turns > li:nth-child(6)");

  await open("data?kind=orders", "tbody tr");
  await waitForText(/asleep/);
  await photograph("data", "tbody tr:nth-child(12)");
} finally {
  await browser.close();
  for (const node of [shop, bank, depot]) await node.stop();
  rmSync(folder, { recursive: true, force: true });
}

/** Resolves to the path of the new order, as its two parameters. */
async function placeOrder(): Promise<[customer: string, id: string]> {
  ordered++;
  const customer = `${1001 + random.below(customers)}`;
  const [item, cents] = prices[ordered % prices.length]!;
  const count = 1 + (ordered % 4);
  const id = `${50_000 + ordered}`;
  await shop
    .client("customers")(customer)
    .place(id, item, count, count * cents);
  return [customer, id];
}

async function runShop(): Promise<void> {
  const order = shop.client("orders");
  // These calls still wait when the shop stops, and are rejected then.
  const leave = (call: Promise<void>): void => void call.catch(() => {});
  const startMs = performance.now();
  for (let second = 1; second <= loadSeconds; second++) {
    const rate = 45 + 10 * Math.sin(second / 7) + 10 * random.fraction();
    const placed = await Promise.all(Array.from({ length: rate }, (_, i) => delay((i * 800) / rate).then(placeOrder)));
    // Few orders are shipped while the depot is away, so that few calls wait.
    for (const path of placed.slice(0, second < depotStopsAtSeconds ? -5 : 2)) leave(order(...path).ship());
    if (second === depotStopsAtSeconds) await depot.stop();
    // Only a call with an idempotency key is held as a dead letter.
    if (second === 40)
      leave(
        shop
          .client("orders", { idempotencyKey: "tax" })(...placed.at(-1)!)
          .addTax("NO"),
      );
    if (second % 22 === 0) await shop.client("customers")(placed[0]![0]).setPassword("an example");
    await delay(Math.max(0, startMs + second * 1_000 - performance.now()));
  }
}

async function waitForText(pattern: RegExp): Promise<void> {
  let text = "";
  const isShown = async (): Promise<boolean> => {
    text = await browser.evaluate<string>("document.querySelector('main')?.innerText ?? ''");
    return pattern.test(text);
  };
  await until(`the page shows ${pattern}`, isShown, () => text);
}

async function open(view: string, selector: string): Promise<void> {
  await browser.evaluate(`location.hash = "${view}"`);
  await until(`the page has ${selector}`, () => browser.evaluate<boolean>(`!!document.querySelector("${selector}")`));
}

/** The picture ends below the first element that matches `last`. */
async function photograph(view: string, last: string): Promise<void> {
  await browser.evaluate("Promise.allSettled(document.getAnimations().map(({ finished }) => finished))");
  const bottom = await browser.evaluate<number>(`document.querySelector("${last}").getBoundingClientRect().bottom`);
  await browser.evaluate(`document.documentElement.style.overflow = "hidden"`);
  await browser.resize({ width, height: Math.ceil(bottom) + (view === "overview" ? 8 : 0) });
  await browser.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))");
  const file = `docs/dashboard-${view}.png`;
  writeFileSync(join(repository, file), withPalette(await browser.picture()));
  console.log(file);
}
