/**
 * Goal: the dashboard of any part shows the whole node, and its buttons act on the part that is shown. Method: a real browser without a
 * window opens the page of part 1 of four, and one of the processes is killed.
 */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startNode } from "#maceken/index.js";
import { Carts, keyIn, token } from "../cli/parts-app.ts";
import { Browser, findBrowser } from "../lib/browser.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";
import { Operator } from "./operator.ts";
import troubleApp from "./trouble-app.ts";

const program = findBrowser();
const skip = program === undefined && process.env["CI"] === undefined && "there is no Chromium";

test("one page shows all parts, and leads to the views and buttons of each", { skip }, async () => {
  const carts = new Carts();
  const { keys } = carts;
  const where = { data: "data" };
  const [, last] = await Promise.all([carts.startParts([0, 1, 2], where), carts.startParts([3], where)]);
  for (const key of keys.slice(2)) await carts.call(key, "trouble", `because of ${key}`);
  const browser = await Browser.start(program!, { width: 390, height: 800 });
  after(() => browser.close());
  const shows = async (pattern: RegExp): Promise<void> => {
    let seen = "";
    const isSeen = async (): Promise<boolean> =>
      pattern.test((seen = await browser.evaluate("document.body.innerText")));
    await until(String(pattern), isSeen, () => seen);
    assert.ok((await browser.evaluate<number>("document.documentElement.scrollWidth")) <= 390);
  };
  const click = (among: string, text: string): Promise<unknown> =>
    browser.evaluate(
      `[...document.querySelectorAll(${JSON.stringify(among)})].find((each) => each.textContent.startsWith(${JSON.stringify(text)})).click()`,
    );

  await browser.visit(`${carts.admin[1]}/`);
  await shows(/needs its token/);
  await browser.evaluate(`document.querySelector("input").value = "${token}"`);
  await click("button", "Enter");
  await shows(/^carts\s+ready.*1 dead letter\s+in each of the parts 2, 3.*Parts.*Part 3\s+runs.*totals, 2 keys/s);
  browser.errors.length = 0;

  await click("header a", "Dead letters");
  await shows(new RegExp(`because of ${keys[2]}`));
  await click("main nav a", "Part 3");
  await shows(new RegExp(`because of ${keys[3]}`));
  await click("main td > button", "Drop");
  await click("dialog button", "Drop");
  await shows(/is dropped/);
  const left = await carts.json("dead", "ls", "data");
  assert.deepEqual(
    left.map(({ part }: { part: number }) => part),
    [2],
  );

  await click("header a", "Effects");
  await shows(/mail\s+Pause/);
  await click("main button", "Pause");
  await shows(/mail is paused/);
  await click("header a", "Overview");
  await shows(/mail is paused\s+in each of the parts 0, 1, 2, 3/);

  await browser.evaluate(`location.hash = "find?word=${keys[3]}"`);
  await shows(/timer 3\/\d+/);
  await shows(/turn 3\/\d+/);
  await click("main a", "turn 3/");
  await shows(new RegExp(`Part 3.*${keys[3]}\\.trouble`, "s"));
  await click("header a", "State");
  await shows(new RegExp(`${keys[3]} Cart`));
  await click("main nav a", "Part 0");
  await shows(/totals Counter/);
  // A search first asks without the token.
  assert.deepEqual(
    browser.errors.filter((error) => !error.includes("/find?node=")),
    [],
  );

  await click("header a", "Data");
  await shows(new RegExp(keys.slice(2).sort().join(".*"), "s"));
  await click("tbody a", keys[3]!);
  await shows(/part 3.*Fields.*Timer.*Last turns.*\.trouble/s);
  await click("header a", "State");
  await shows(/totals Counter/);

  await last.kill("SIGKILL");
  await click("main nav a", "Part 3");
  await shows(/1 part away.*part 3 (cannot be reached|has no process)/s);
  await click("header a", "Overview");
  await shows(/Part 3 does not answer.*Part 3\s+no answer/s);
  await click("header a", "Data");
  await shows(new RegExp(`The rows of part 3 are missing.*${keys[2]}`, "s"));
});

test("each field and link finds a key of another part", { skip }, async () => {
  const options = { app: troubleApp, name: "shop", data: scratchDirectory("parts"), admin: "127.0.0.1:0", onNote() {} };
  const nodes = await Promise.all([0, 1, 2, 3].map((part) => startNode({ ...options, part: `${part}/4` })));
  after(() => Promise.all(nodes.map((node) => node.stop())));
  const id = keyIn(3, 4, "ä.");
  const path = `pays/${id}`;
  const pay = nodes[0]!.client("pays")(id);
  await pay.wait();
  await pay.start();
  const operator = await Operator.visit(`http://127.0.0.1:${nodes[1]!.address.admin!.port}/`);
  const row = new RegExp(RegExp.escape(path));
  const isInItsPart = (): Promise<string> => operator.sees(/^Part 3/, "main nav [aria-current]");
  for (const view of ["calls", "dead", "timers", "turns"]) {
    await operator.open(view, { part: "1" });
    await operator.enter(view === "turns" ? /^Show only/ : /^Kind, owner or key/, path);
    await operator.sees(row, "tbody, .turns");
    await isInItsPart();
    if (view === "turns") assert.equal(await operator.browser.evaluate("document.activeElement.value"), path);
    await operator.press("main nav a", /^Part 2/);
    await operator.sees(/^Part 2/, "main nav [aria-current]");
  }
  await operator.open("calls", { service: "pays", part: "2" });
  await operator.sees(/Nothing matches the filter in part 2/);
  await operator.open("state", { path: `${path}.book` });
  await operator.sees(/notes Map/);
  await operator.open("state", { part: "0" });
  await operator.enter(/^Find/, path);
  await operator.sees(/in all parts/);
  await operator.press(".found a", row);
  await operator.sees(/isBroken true/);
  await isInItsPart();
  await operator.open("data", { key: path });
  await operator.press("a", /^Dead letters/);
  await operator.press("td > button", /^Drop/);
  await operator.sees(new RegExp(`^Drop letter 3/\\d+, Pay.run of ${row.source}`), ":popover-open");
  await operator.open("find", { word: path });
  await operator.press(".hits a", /^timer/);
  await operator.sees(row, "tbody");
  assert.match(await operator.browser.evaluate("location.hash"), /service=pays/);
});
