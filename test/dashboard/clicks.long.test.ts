/**
 * Goal: a click hits what the operator saw, and each row, dialog and notice names its key and its true cause. Method: a real
 * browser with a mouse, on a node in development, whose keys sleep when it is idle.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { Operator, skip } from "./operator.ts";
import troubleApp, { world } from "./trouble-app.ts";

process.env["NODE_ENV"] = "development";

async function open(width?: number) {
  const run = await started(troubleApp, { name: "shop", admin: "127.0.0.1:0" });
  const operator = await Operator.visit(`http://127.0.0.1:${run.node.address.admin!.port}/`, width);
  const letters = async (): Promise<{ id: number }[]> => ((await run.command({ command: "dead ls" })) as any).letters;
  const hasLetters = (count: number) => until(`${count} letters`, async () => (await letters()).length === count);
  return { run, operator, browser: operator.browser, pay: run.node.client("pays"), letters, hasLetters };
}

for (const width of [1_200, 390])
  test(`a second click on Retry runs no other letter, in a window of ${width} px`, { skip }, async () => {
    const { run, operator, browser, pay, letters, hasLetters } = await open(width);
    for (const id of ["1", "2", "3", "4"]) await pay(id).start();
    await hasLetters(4);
    await operator.sees(/Pay\.run fails in 4 keys\s+no card; 16 times/);
    for (const id of ["1", "2", "3", "4"]) await pay(id).repair();
    await operator.open("dead");
    const text = await operator.sees(/Pay\.run of pays\/1.*Pay\.run of pays\/4/s);
    assert.doesNotMatch(text, /caller waits/);
    const [first, second] = await letters();
    const spot = await operator.locate("button", new RegExp(`^Retry letter ${first!.id}, Pay.run of pays/\\d`));
    const below = () => operator.locate("button", new RegExp(`^Retry letter ${second!.id},`));
    const before = await below();
    for (const pauseMs of [180, 180, 1_000, 0]) {
      await browser.point(spot, true);
      await delay(pauseMs);
    }
    await operator.sees(/gone/, "tbody tr");
    assert.equal((await letters()).length, 3);
    assert.deepEqual(await below(), before);

    // Somebody else drops the next letter, and a new one comes.
    await run.command({ command: "dead drop", ids: [second!.id] });
    await pay("5").start();
    await operator.sees(/gone.*gone.*pays\/5/s, "tbody");
    await browser.point({ x: 1, y: 1 });
    await operator.sees(/^(?!.*gone)/s, "tbody");
    // Of five keys that have failed, one was retried with success.
    await operator.open("overview");
    await operator.sees(/Pay\.run fails in 4 keys/);
  });

test("a button that has just moved under the pointer ignores the click", { skip }, async () => {
  const { operator, browser, pay, letters, hasLetters } = await open();
  for (const id of ["1", "2"]) await pay(id).start();
  await hasLetters(2);
  const before = await letters();
  await operator.open("dead");
  await operator.sees(/pays\/2/);
  const spot = await operator.locate("button", new RegExp(`^Retry letter ${before[1]!.id},`));
  // The page measures in a microtask, and the click follows in the same task, so load cannot make it late.
  const asked = await browser.evaluate(`(async () => {
    const [first, second] = document.querySelectorAll("tbody tr");
    const notice = Object.assign(document.createElement("div"), { textContent: "news" });
    notice.style.height = second.offsetTop - first.offsetTop + "px";
    document.querySelector(".table").before(notice);
    await null;
    const button = document.elementFromPoint(${spot.x}, ${spot.y});
    const click = new MouseEvent("click", { bubbles: true, cancelable: true, detail: 1, clientX: ${spot.x}, clientY: ${spot.y} });
    return [button.ariaLabel.split(",")[0], button.dispatchEvent(click)];
  })()`);
  assert.deepEqual(asked, [`Retry letter ${before[0]!.id}`, false]);
  assert.deepEqual(await letters(), before);
});

test("a retried letter is shown as running, and its problem leaves the overview when it succeeds", {
  skip,
}, async () => {
  const { operator, pay, hasLetters } = await open();
  for (const id of ["1", "2", "3", "4", "5"]) await pay(id).later();
  await hasLetters(5);
  await operator.sees(/pays\.pay fails in 5 keys\s+no card; 20 times.*keys such as (?:pays\/\d,? ?){5}/s);
  for (const id of ["1", "2", "3", "4", "5"]) {
    await operator.open("dead", { service: `pays/${id}` });
    await operator.press("button", new RegExp(`^Retry letter \\d+, pays/${id}.pay`));
    if (id === "1") {
      await operator.sees(/pays\/1\.pay.*running.*1 retried letter is running/s);
      await pay(id).repair();
      // The repair may have come too late for the last try.
      if (/Retry/.test(await operator.sees(/Nothing matches|Retry/))) await operator.press("button", /^Retry/);
    }
    await operator.sees(/Nothing matches/);
    await pay(String(Number(id) + 1)).repair();
    await operator.open("overview");
    await operator.sees(
      id === "4" ? /pays\/5\.pay fails/ : id === "5" ? /^(?!.*(?:fails|dead letter)).*Needs attention/s : /fails in/,
    );
  }

  world.charge = Promise.reject(new Error("the bank is down"));
  world.charge.catch(() => {});
  await pay("7").bill();
  await hasLetters(1);
  const bank = Promise.withResolvers<void>();
  world.charge = bank.promise;
  await operator.open("dead");
  await operator.press("button", /^Retry letter \d+, Pay.collect of pays\/7/);
  await operator.sees(/Pay\.collect of pays\/7.*running/s, "tbody");
  await operator.reload();
  assert.doesNotMatch(await operator.sees(/1 retried letter is running/), /no dead letters/);
  await operator.open("effects", { service: "pays/7" });
  await operator.locate("button", /^Drop effect \d+, charge\(\) for pays\/7/);
  bank.reject(new Error("still down"));
  await operator.open("dead");
  assert.doesNotMatch(await operator.sees(/still down/), /running/);
});

test("dialogs name their key, and the letter of a cancelled call says so", { skip }, async () => {
  const { operator, pay, hasLetters } = await open();
  await pay("77").wait();
  await pay("1").start();
  await hasLetters(1);
  await operator.open("calls");
  await operator.sees(/pays\/77@\w+/);
  await operator.press("td > button", /^Cancel.*snooze/);
  await operator.sees(/^Cancel call pays\/77@\w+, Pay\.snooze of pays\/77\?/, ":popover-open");
  await operator.press("dialog button", /Leave it/);
  await operator.press("td > button", /^Cancel call .*Pay.run of pays\/1/);
  await operator.press("dialog button", /Cancel/);
  await operator.open("overview");
  assert.doesNotMatch(await operator.sees(/1 dead letter whose call was cancelled/), /restore|repeat/);
  await operator.open("dead");
  await operator.sees(/pays\/1.*its call was cancelled/s);
  await operator.press("td > button", /^Drop/);
  await operator.sees(/^Drop letter \d+, Pay\.run of pays\/1\?/, ":popover-open");
});

test("Next stays under the pointer, Previous outlasts a reload, and paging ends on rows", { skip }, async () => {
  const { run, operator, browser, pay } = await open();
  await Promise.all(Array.from({ length: 101 }, (_, i) => pay(`k${100 + i}`).wait()));
  await operator.open("data");
  const next = await operator.locate("a", /Next page/);
  // On a busy machine, a page of sleeping keys ends early.
  const firstKeys = ["k100"];
  for (let clicks = 0; clicks < 2; clicks++) {
    await browser.point(next, true);
    firstKeys.push(await operator.sees(new RegExp(`^(?!${firstKeys.join("|")})k`), "tbody th a"));
  }
  assert.deepEqual(firstKeys, firstKeys.toSorted());
  await operator.reload();
  await operator.press("a", /Previous page/);
  await operator.sees(new RegExp(firstKeys[1]!), "tbody th a");

  await operator.open("timers");
  // The timers of the sleeps are not listed, and so not counted.
  await operator.sees(/Timers\s*101$/, "header");
  const button = await operator.locate("button", /Next/);
  for (const page of [/pays.*Page 2/s, /pays.*Page 3/s]) {
    assert.deepEqual(await operator.locate("button", /Next/), button);
    await browser.point(button, true);
    await operator.sees(page);
  }
  const [first] = /pays\/k\d+/.exec(await operator.text("tbody"))!;
  for (let number = Number(first.slice(-3)); number <= 200; number++) {
    const { timers } = (await run.command({ command: "timers ls", filter: { service: `pays/k${number}` } })) as any;
    await run.command({ command: "timers cancel", ids: [timers[0].idInKey] });
  }
  await operator.sees(/pays\/k.*Page 2/s);
});
