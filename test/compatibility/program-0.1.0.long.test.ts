/**
 * Goal: programs written for the first release do the same with the newest build, on the data that they have already. Method: the kept
 * data of its two nodes, which were killed with much of everything pending, and the answers that they gave to a customer. Answers are
 * compared, words of errors apart.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { withoutSlowTurns } from "../lib/harness.ts";
import { clockOfOlderData, olderData, recordedAnswers } from "../fixtures/older-data.ts";
import { eventually, Installation, type HttpAnswer, type RunningNode } from "../lib/installation.ts";

const newest = new Installation("newest", "0.1.0");
Object.assign(newest.env, clockOfOlderData());
const recorded = recordedAnswers("program-0.1.0");

/** What anybody asks of the two services. `who`: a customer nobody has seen before. */
async function customer(shop: RunningNode, bank: RunningNode, who: string): Promise<unknown[]> {
  const answers: unknown[] = [];
  const note = ({ status, body }: HttpAnswer): void => {
    const said =
      status < 400 ? body : { code: body.code, details: body.code.startsWith("MK_") ? undefined : body.details };
    answers.push(JSON.parse(JSON.stringify([status, said]).replaceAll(who, "WHO")));
  };
  const ask = async (path: string, ...args: unknown[]): Promise<void> => note(await shop.post(`shop/${path}`, args));

  note(await bank.post("bank/open", [who, 50]));
  for (let i = 0; i < 2; i++) note(await shop.post("shop/buy", [who, 20], { "idempotency-key": `key of ${who}` }));
  note(await shop.post("shop/buy", [who, 21], { "idempotency-key": `key of ${who}` }));
  await ask("buy", who, 1000);
  await ask("buy", who, 1.5);
  await ask("buy", who);
  await ask("forward", who);
  await ask("ask", who);
  await eventually("a continuation", async () => (await shop.post("shop/look", [who])).body.answer !== null);
  await ask("remind", who);
  await eventually("a timer", async () => (await shop.post("shop/look", [who])).body.answer.includes("once"));
  await ask("look", who);
  await ask("itself", who);
  const promised = shop.post("shop/promise", [who]);
  await eventually("a deferred answer", async () => {
    await shop.post("shop/keep", [who]);
    return Promise.race([promised.then(() => true), new Promise<boolean>((resolve) => setTimeout(resolve, 20, false))]);
  });
  note(await promised);
  for (const each of await Promise.all([1, 2, 3].map(() => shop.post("shop/seats", [who])))) note(each);
  await ask("wait");
  await ask("fail");
  await ask("write", who, "from outside");
  await ask("constructor");
  await ask("enter", who);
  const queued = shop.post("shop/queue", [who]);
  await ask("open", true);
  note(await queued);
  await ask("enter", who);
  await ask("open", false);
  note(await bank.post("nobody/at", [who]));
  return answers;
}

test("two nodes of 0.1.0 go on as nodes of the newest build, and answer as before", async (t) => {
  const data = olderData("program-0.1.0", "0.1.0");
  const [shopPort, bankPort] = (await freePorts(2)) as [number, number];
  const others = "--accept listed --audit rolling --outbox-quota 64 --max-message 8 --max-turn-ms 20000";
  const start = (name: string, own: number, peer: string): Promise<RunningNode> =>
    newest.node(
      `${name}.ts`,
      name,
      join(data, name),
      ...`--listen 127.0.0.1:${own} --peer ${peer} ${others}`.split(" "),
    );
  const [shop, bank] = await Promise.all([
    start("shop", shopPort, `bank=127.0.0.1:${bankPort}`),
    start("bank", bankPort, `shop=127.0.0.1:${shopPort}`),
  ]);
  const key = { "idempotency-key": "a late order" };

  await t.test("the ready line has a later turn, and all the fields that it had", async () => {
    assert.ok(bank.ready.turn > recorded.turn);
    assert.deepEqual(
      recorded.readyFields.filter((field: string) => !(field in bank.ready)),
      [],
    );
  });

  await t.test("a call and a continuation that waited for the bank go on", async () => {
    assert.deepEqual(await shop.post("shop/buy", ["late", 4], key), { status: 200, body: "5 left to late" });
    await eventually("a continuation", async () =>
      /^has [59]$/.test((await shop.post("shop/look", ["late"])).body.answer),
    );
  });

  await t.test("a deferred request runs when its guard lets it", async () => {
    const visitor = shop.post("shop/queue", ["late"], { "idempotency-key": "a late visitor" });
    await shop.post("shop/open", [true]);
    assert.deepEqual(await visitor, { status: 200, body: "late was let in" });
    await shop.post("shop/open", [false]);
  });

  await t.test("a deferred reply is resolved", async () => {
    const promised = shop.post("shop/promise", ["late"], { "idempotency-key": "a late promise" });
    await shop.post("shop/keep", ["late"]);
    assert.deepEqual(await promised, { status: 200, body: "kept for late" });
  });

  await t.test("state and kept answers are as they were", async () => {
    assert.deepEqual(await bank.post("bank/balance", ["ann"]), { status: 200, body: 30 });
    assert.deepEqual(await shop.post("shop/buy", ["ann", 20], { "idempotency-key": "key of ann" }), {
      status: 200,
      body: "30 left to ann",
    });
  });

  await t.test("a new customer gets the same answers", async () => {
    assert.deepEqual(await customer(shop, bank, "bob"), recorded.customer);
  });
});

test("a program that runs a node of its own says the same", async () => {
  const { stdout, stderr } = await newest.start("--import", "maceken/register", "own.ts", scratchDirectory("own"))
    .ended;
  assert.equal(withoutSlowTurns(stderr), "");
  assert.deepEqual(JSON.parse(stdout), recorded.own);
});

/** The kept data have `Status.Open` and `limits` in `kept`. */
const desk = `import { app, Service } from "maceken";
class Status {
  static readonly Open = new Status("open");
  readonly label: string;
  constructor(label: string) { this.label = label; }
}
const limits = Object.freeze([Object.freeze({ max: 1 })]);
export class Desk extends Service {
  static readonly messages = { look: true };
  kept;
  look() {
    const { kept } = this;
    return [kept.status.label, kept.status === Status.Open, kept.limits.map(({ max }) => max), kept.limits === limits];
  }
}
export default app({ version: 1 }).service("desk", () => new Desk());
`;

// The first release stores a copy of Status.Open.
for (const [writer, isSame] of [
  ["0.2.0", true],
  ["0.2.0-then-0.1.0", false],
] as const)
  test(`the constants of the program in data of ${writer} keep at least their content`, async () => {
    writeFiles(newest.directory, { "desk.ts": desk });
    const node = await newest.node("desk.ts", "desk", olderData("constants", writer));
    assert.deepEqual((await node.post("desk/look", [])).body, ["open", isSame, [1], true]);
    await node.kill();
  });
