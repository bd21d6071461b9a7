/**
 * Goal: support sees why an order waits, also in another team's node, and watches it go on. Method: a real browser opens
 * the pages of two nodes in this process.
 */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { hostile, startTeams, tokens, trouble } from "../cli/history-apps.ts";
import { Browser, findBrowser } from "../lib/browser.ts";
import { until } from "../lib/until.ts";

const program = findBrowser();
const skip = program === undefined && process.env["CI"] === undefined && "there is no Chromium";

test("the timeline follows an order across nodes, for support and on the key's page", { skip }, async () => {
  const { order, shopUrl, billingUrl } = await startTeams();
  const browser = await Browser.start(program!, { width: 390, height: 800 });
  after(() => browser.close());
  let seen = "";
  const shows = async (pattern: RegExp): Promise<void> => {
    const isSeen = async (): Promise<boolean> => {
      seen = await browser.evaluate("document.getElementById('page').innerText");
      return pattern.test(seen);
    };
    await until(String(pattern), isSeen, () => seen);
    assert.ok((await browser.evaluate<number>("document.documentElement.scrollWidth")) <= 390, seen);
  };
  const submit = (fields: Readonly<Record<string, string>>): Promise<unknown> =>
    browser.evaluate(`{
      const { form } = document.querySelector("[name=${Object.keys(fields)[0]}]");
      for (const [name, value] of Object.entries(${JSON.stringify(fields)})) form[name].value = value;
      form.requestSubmit();
    }`);
  const elementWith = (selector: string, text: string): string =>
    `[...document.querySelectorAll("${selector}")].find((each) => each.textContent.includes("${text}"))`;
  const click = (selector: string, text: string): Promise<unknown> =>
    browser.evaluate(`${elementWith(selector, text)}.click()`);

  await order("2").place(hostile, 13);
  await browser.visit(shopUrl);
  await shows(/needs its token/);
  await submit({ token: tokens.shop.supportToken });
  await shows(/Support of shop.*A key/s);
  assert.doesNotMatch(seen, /Overview|Dead letters/);
  await submit({ key: "carts/1" });
  await shows(/`history`|history:/);
  await submit({ key: "orders/2" });
  await shows(/Waiting for charge at billing\/accounts\/ann.*2 tries.*What billing did is not shown/s);
  await submit({ address: billingUrl, token: tokens.billing.supportToken });
  await shows(/billing\/accounts\/ann waits for debit.*Last error: .*the bank is down/s);

  // The cause stays at the top when its call has left the page.
  await order("stuck").place("boots", 13);
  await Promise.all(Array.from({ length: 120 }, () => order("stuck").pass([])));
  await submit({ key: "orders/stuck" });
  await shows(/History of orders\/stuck.*Waiting for charge at billing.*Last error: .*the bank is down/s);
  await submit({ key: "orders/2" });
  await shows(/History of orders\/2.*reserve/s);

  await click("summary", "reserve");
  await shows(/Try 1.*no stock of <img.*\\u202e.*Result\s+"north"/s);
  assert.equal(await browser.evaluate("document.images.length"), 0);
  assert.doesNotMatch(seen, /\u001b|\u202e/);

  trouble.isBankDown = false;
  await shows(/Waiting for an event.*Try 1.*receipt-13.*total = 53(13|26)/s);
  await order("2").deliver("at the door");
  await shows(/No step is open.*status = "at the door"/s);
  const barOf = (name: string): Promise<{ left: number; right: number }> =>
    browser.evaluate(`${elementWith("summary", name)}.querySelector(".bar").getBoundingClientRect().toJSON()`);
  const [reserve, charge, debit] = [await barOf("reserve"), await barOf("charge"), await barOf("debit")];
  assert.ok(reserve.left < charge.left && charge.left <= debit.left && debit.right <= charge.right + 1);
  const link = await browser.evaluate(`${elementWith("dd a", "billing")}.href`);
  assert.equal(link, `${billingUrl}/#history?key=accounts%2Fann`);

  await Promise.all(Array.from({ length: 100 }, () => order("2").pass([])));
  await shows(/^(?!.*reserve).*Earlier/s);
  await click("button", "Earlier");
  await shows(/reserve/);

  // A new tab has no sessionStorage, so it needs the tokens again unless they were to be remembered.
  const openInNewTab = async (): Promise<void> => {
    await browser.evaluate("sessionStorage.clear()");
    await browser.visit("about:blank");
    await browser.visit(`${shopUrl}/#history?key=orders/1`);
  };
  await openInNewTab();
  await shows(/needs its token/);
  await browser.evaluate(`document.querySelector("[name=remember]").click()`);
  await submit({ token: tokens.shop.supportToken });
  await shows(/What billing did is not shown/);
  await submit({ address: billingUrl, token: tokens.billing.supportToken });
  await shows(/debit/);
  await openInNewTab();
  await shows(/Support of shop.*debit/s);
  assert.doesNotMatch(await browser.evaluate("location.href + document.body.innerHTML"), /support-of-/);

  await click("button", "Sign out");
  await shows(/needs its token/);
  assert.doesNotMatch(await browser.evaluate("JSON.stringify([localStorage, sessionStorage])"), /support-of-/);
  await submit({ token: tokens.shop.adminToken });
  await browser.evaluate(`location.hash = "#data?key=orders.--1"`);
  await shows(/orders\/1.*History.*Waiting for an event.*reserve.*Fields/s);
  assert.doesNotMatch(seen, /Last turns/);

  // The overview reports a run after it has waited for 30 seconds.
  trouble.isBankDown = true;
  await order("3").place("boots", 13);
  await click("nav a", "Overview");
  await shows(/orders\/3 waits.*Show its timeline/s);
  await click("a", "Show its timeline");
  await shows(/orders\/3.*History.*Waiting for charge at billing\/accounts\/ann/s);
  assert.deepEqual(
    browser.errors.filter((error) => !/status of 40[01]|"level":"verbose"/.test(error)),
    [],
  );
});
