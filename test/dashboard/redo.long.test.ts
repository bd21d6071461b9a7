/** Goal: an operator redoes a call in the dashboard, after seeing its old and new arguments. Method: a real browser and a real node. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { app, effect, type Messages, Service } from "#maceken/index.js";
import { Browser, findBrowser } from "../lib/browser.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const program = findBrowser();
const skip = program === undefined && process.env["CI"] === undefined && "there is no Chromium";
const tried: string[] = [];
const firstTry = Promise.withResolvers<void>();
let card = "";

const effects = {
  charge: effect(
    async (_, given: string) => {
      tried.push(given);
      if (given === "") await firstTry.promise;
    },
    { tries: 1 },
  ),
};

class Bill extends Service<typeof effects> {
  static readonly messages: Messages<Bill> = { pay: true };
  constructor(_id: string) {
    super();
  }
  pay() {
    void this.collect();
  }
  private async collect() {
    await this.turn.outside("charge", card);
  }
}

test("the button shows the arguments, and redoes the call when its running try has failed", { skip }, async () => {
  const shop = app({ version: 1 }).keyed("bills/:id", Bill).outside(effects);
  const { node } = await started(shop, { name: "shop", admin: "127.0.0.1:0", onNote() {} });
  await node.client("bills")("1").pay();
  await until("the first try runs", () => tried.length === 1);
  card = "visa";
  const browser = await Browser.start(program!, { width: 1_000, height: 800 });
  after(() => browser.close());
  const text = (): Promise<string> => browser.evaluate("document.body.innerText");
  const click = async (label: string): Promise<void> => {
    await until(label, async () => (await text()).includes(label));
    await browser.evaluate(
      `[...document.querySelectorAll("button")].find((each) => each.textContent === "${label}").click()`,
    );
  };
  await browser.visit(`http://127.0.0.1:${node.address.admin!.port}/#calls`);
  await click("Redo…");
  await until("the plan", async () =>
    /charge\(""\), which may have run.*charge\("visa"\), with another/s.test(await text()),
  );
  await click("Redo, although it may have run");
  assert.deepEqual(tried, [""]);
  firstTry.reject(new Error("no card"));
  await until("the new charge", () => tried.length > 1);
  assert.deepEqual(tried, ["", "visa"]);
});
