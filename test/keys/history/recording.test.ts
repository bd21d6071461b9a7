/** What the history of a key says about each sort of turn. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openShop, shopWith, world } from "./shop.ts";

const { order, line, lines, read, reaches, command, effects } = await openShop();
const firstLetter = async () => ((await command({ command: "dead ls" })) as any).letters[0].id;

test("an order shows its steps, their failed tries, its changes and its present wait", async () => {
  world.failuresLeft = 1;
  await order("1", { user: { id: "ann", role: "buyer" } }).place("boots");
  await reaches("orders/1", "wait");
  await order("1").show();
  assert.deepEqual(await lines("orders/1"), [
    ...['message place ["boots"]', 'effect reserve ["boots"]', "answer place", "failure reserve 1 stock is down"],
    ...['result reserve "north"', "call charge [5300]", 'change parcel.place "north"'],
    ...['result charge "receipt-5300"', "wait event []", 'change status "waiting"'],
  ]);
  const { entries, waiting, isWhole, next } = await read("orders/1");
  const [message, effect, , failure, result, call, , , wait] = entries;
  assert.deepEqual([message!.node, message!.key, message!.from, message!.user], ["shop", "orders/1", "client", "ann"]);
  assert.deepEqual([failure!.id, result!.id], [effect!.id, effect!.id]);
  assert.equal(result!.ms, Date.parse(result!.at) - Date.parse(effect!.at));
  assert.deepEqual([waiting, isWhole, next], [[{ name: "event", since: wait!.at, id: wait!.id }], true, null]);
  const [received] = (await read("invoices/1")).entries;
  assert.deepEqual([call!.to, received!.from, received!.call], ["shop/invoices/1", "orders/1", call!.id]);
  const deferred = order("1").whenSent();
  await order("1").ship();
  await deferred;
  assert.deepEqual((await lines("orders/1")).slice(10), [
    ...["message ship []", "answer ship", 'result event "sent"', 'change status "sent"'],
    ...["message whenSent []", "answer whenSent"],
  ]);
  assert.deepEqual((await read("orders/1")).waiting, []);
});

test("pages of turns join without a gap, and bad questions are refused", async () => {
  for (let count = 0; count < 5; count++) await order("pages").set({ status: count });
  let all: string[] = [];
  for (let before: string | null | undefined; before !== null;) {
    all = [...(await lines("orders/pages", { limit: 2, before })), ...all];
    before = (await read("orders/pages", { limit: 2, before })).next;
  }
  assert.equal(all.length, 15);
  assert.deepEqual(all, await lines("orders/pages"));
  assert.deepEqual(await lines("orders/pages", { from: 0, limit: 1 }), all.slice(0, 3));
  assert.deepEqual(await read("orders/page"), { entries: [], waiting: [], isWhole: true, next: null });
  await assert.rejects(read("orders/pages", { before: "x" }), { code: "MK_USAGE" });
  await assert.rejects(read("things/1"), { code: "MK_USAGE", message: /not the whole path/ });
});

test("a refusal is recorded without its changes, unless the message finds no key", async () => {
  await assert.rejects(order("2").refuse());
  await assert.rejects(line("2", "1").end(), { code: "MK_NO_SUCH_KEY" });
  assert.deepEqual([await lines("orders/2"), await lines("orders/2/lines/1")], [[], []]);
  await order("2").set({ status: "made" });
  await assert.rejects(order("2").refuse());
  assert.deepEqual(await lines("orders/2", { limit: 1 }), ["message refuse []", "answer refuse sold out"]);
});

test("after the twentieth failed try, only powers of two are recorded", async () => {
  world.failuresLeft = 66;
  await order("3").place("hat");
  await reaches("orders/3", "wait");
  const tries = (await read("orders/3")).entries.flatMap((entry) => entry.try ?? []);
  assert.deepEqual(tries, [...Array.from({ length: 20 }, (_, at) => at + 1), 32, 64]);
});

test("an effect that fails for good is a dead letter, and operators' actions are recorded", async () => {
  await order("4").ask("broken");
  await reaches("orders/4", "dead");
  await command({ command: "dead drop", ids: [await firstLetter()] });
  const error = "MK_OUTSIDE_FAILED: the effect broken failed 2 times: no";
  assert.deepEqual((await lines("orders/4")).slice(3), [
    ...["failure broken 1 no", "failure broken 2 no", `result broken ${error}`, `dead ${error}`, "operator dead drop"],
  ]);
  await order("4").ask("slow");
  await reaches("orders/4", "failure slow");
  const ids = (await effects()).map(({ id }) => id);
  await command({ command: "effects retry", ids });
  await command({ command: "effects drop", ids });
  const actions = (await lines("orders/4")).filter((text) => text.startsWith("operator effects"));
  assert.deepEqual(actions, ["operator effects retry", "operator effects drop"]);
});

test("a held call shows its tries, waits for an operator, and goes on to its timeout", async () => {
  world.hasBug = true;
  order("5")
    .nap()
    .catch(() => {});
  await reaches("orders/5", "dead");
  world.hasBug = false;
  assert.equal((await read("orders/5")).waiting[0]!.name, "operator");
  await command({ command: "dead retry", ids: [await firstLetter()] });
  await reaches("orders/5", "change");
  await reaches("orders/5", "result event MK_TIMED_OUT");
  const all = await lines("orders/5");
  assert.deepEqual(all.slice(0, 4), ["message nap []", "wait sleep [5]", "failure nap 1 a bug", "failure nap 2 a bug"]);
  const retried = all.slice(all.indexOf("operator dead retry") + 1);
  assert.deepEqual(retried.slice(0, 3), ["result sleep", "wait event []", 'change status "repaired"']);
});

test("answers that come later, and replies that are awaited later, belong to their key", async () => {
  await order("6").forward();
  await order("6").defer();
  await order("6").both();
  assert.deepEqual(await lines("orders/6"), [
    ...["message forward []", "call charge [1]", 'result charge "receipt-1"', 'answer forward "receipt-1"'],
    ...["message defer []", "wait event []", 'timer settle ["[Event]"]', 'result event "late"', 'answer defer "late"'],
    ...["message both []", "call charge [1]", "call charge [2]", 'result charge "receipt-1"'],
    ...['result charge "receipt-2"', "answer both"],
  ]);
});

test("an effect that yields has only its start and its end", async () => {
  await order("7").stream();
  const { entries } = await read("orders/7");
  assert.equal(new Set(entries.map(({ turn }) => turn)).size, 2);
  assert.deepEqual((await lines("orders/7")).slice(1, 4), ["effect count []", "result count 5", "answer stream"]);
});

test("a direct call gives both keys an entry, unless it is rolled back", async () => {
  await order("8").set({ status: "made" });
  await order("8").lines([-1, 2]);
  assert.deepEqual(await lines("orders/8", { limit: 1 }), [
    ...["message lines [[-1,2]]", "call add [2]", "result add 2", "answer lines", 'change status "partial"'],
  ]);
  assert.deepEqual(await lines("orders/8/lines/2"), ["message add [2]", "answer add 2", "change count 2"]);
  assert.deepEqual(await lines("orders/8/lines/-1"), []);
  const { entries, isWhole } = await read("orders/8/lines/2");
  assert.deepEqual([entries[0]!.from, isWhole], ["orders/8", true]);
});

test("hidden messages, effects and properties leave no value", async () => {
  await order("9").unlock("pssst");
  const parcel = { place: "here", iban: "pssst", keys: new Map([["API_TOKEN", "pssst"]]) };
  await order("9").set({ parcel, newPassword: "pssst" });
  const text = (await lines("orders/9")).join("\n");
  assert.doesNotMatch(text, /pssst/);
  assert.match(text, /change #pin "\[hidden\]"/);
  assert.match(text, /change parcel {"place":"here","iban":"\[hidden\]"/);
});

test("a value has at most 1 KiB, and a turn 8 KiB", async () => {
  await order("10").set(Object.fromEntries(Array.from({ length: 30 }, (_, at) => [`f${at}`, "ä€".repeat(999)])));
  const { entries } = await read("orders/10");
  const changes = entries.filter(({ type, isCut }) => type === "change" && isCut);
  const sizes = entries.map(({ args, value }) => Buffer.byteLength(JSON.stringify(args ?? value ?? "")));
  assert.equal(changes.length, 30);
  assert.ok(Math.max(...sizes) <= 1024 && sizes.reduce((sum, size) => sum + size) <= 8192, String(sizes));
  await order("10").set({ parcel: Array(2_000).fill(0) });
  await order("10").set({ status: "large" });
  const [first, , change] = (await read("orders/10", { limit: 1 })).entries;
  assert.deepEqual([first!.isCut, change!.value], [true, "large"]);
});

test("a wrong option is refused", () => {
  const wrong = [true, null, 0, "soon", "30", Infinity, {}, [], { keep: "1 d", hide: "iban" }, { keep: 1, hid: [] }];
  for (const history of wrong) assert.throws(() => shopWith(history as never), { code: "MK_SERVICE_INVALID" });
});

test("a held message waits for an operator, also if it is the first of its key", async () => {
  world.hasBug = true;
  const answer = order("11", { idempotencyKey: "11" })
    .buggy()
    .catch(() => {});
  await reaches("orders/11", "dead");
  world.hasBug = false;
  const { entries, waiting } = await read("orders/11");
  assert.deepEqual([waiting[0]!.name, waiting[0]!.since], ["operator", entries.at(-1)!.at]);
  await command({ command: "dead retry", ids: [waiting[0]!.id] });
  await Promise.all([answer, reaches("orders/11", "answer")]);
  assert.deepEqual(await lines("orders/11"), [
    ...["message buggy []", "failure buggy 1 a bug", "dead Error: a bug", "operator dead retry"],
    ...["message buggy []", "answer buggy", 'change status "repaired"'],
  ]);
  assert.equal((await read("orders/11")).isWhole, true);
});

test("a message that the node sends again is one call with failed tries", async () => {
  world.refusalsLeft = 2;
  await order("12").place("boots");
  await reaches("orders/12", "dead");
  const { waiting } = await read("orders/12");
  await reaches("orders/12", "wait");
  const steps = (await read("orders/12")).entries.slice(4).filter(({ type }) => type !== "change");
  assert.deepEqual(
    steps.map(({ type }) => type),
    ["call", "failure", "dead", "failure", "result", "wait"],
  );
  const [call, , , second, result] = steps;
  const [{ name, since, id, to, error }, ...others] = waiting as [any];
  assert.deepEqual([name, since, id, to, others], ["charge", call!.at, call!.id, call!.to, []]);
  assert.match(error, /^MK_ARGUMENTS_INVALID: .*not yet$/);
  assert.deepEqual([second!.try, second!.id, result!.id], [2, call!.id, call!.id]);
  assert.equal(result!.call, (await read("invoices/12")).entries[0]!.call);
});
