/**
 * Goal: programs written for the first release do the same with the newest build, on the data that they have already. Method: the same requests to the same two
 * nodes, once run by each release, and once by the newest build after the release's nodes were killed with much of everything pending; answers are compared,
 * words of errors apart.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { firstScript } from "../lib/services.ts";
import { olderServicesModule, withoutSlowTurns } from "../lib/harness.ts";
import { releases, releasesToRun } from "../fixtures/releases.ts";
import { eventually, Installation, type HttpAnswer, type RunningNode } from "../lib/installation.ts";

const [first] = releases();
const newest = new Installation("newest", first.version);
const older = releasesToRun(first.version).map((release) => ({
  release,
  installed: new Installation(release, first.version),
}));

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

for (const { release, installed } of older)
  test(`two nodes of ${release.version} go on as nodes of the newest build, and answer as before`, async (t) => {
    const data = scratchDirectory("program");
    const [shopPort, bankPort] = (await freePorts(2)) as [number, number];
    const others = "--accept listed --audit rolling --outbox-quota 64 --max-message 8 --max-turn-ms 20000";
    const start = (build: Installation, name: string, own: number, peer: string): Promise<RunningNode> =>
      build.node(
        `${name}.ts`,
        name,
        join(data, name),
        ...`--listen 127.0.0.1:${own} --peer ${peer} ${others}`.split(" "),
      );
    const both = (build: Installation): Promise<[RunningNode, RunningNode]> =>
      Promise.all([
        start(build, "shop", shopPort, `bank=127.0.0.1:${bankPort}`),
        start(build, "bank", bankPort, `shop=127.0.0.1:${shopPort}`),
      ]);

    let [shop, bank] = await both(installed);
    const before = await customer(shop, bank, "ann");
    assert.deepEqual(before.slice(0, 3), [
      [200, null],
      [200, "30 left to WHO"],
      [200, "30 left to WHO"],
    ]);

    // While the bank is away.
    await bank.post("bank/open", ["late", 9]);
    const readyBefore = bank.ready;
    await bank.kill();
    const key = { "idempotency-key": "a late order" };
    const lost = [
      shop.post("shop/buy", ["late", 4], key),
      shop.post("shop/queue", ["late"], { "idempotency-key": "a late visitor" }),
    ];
    for (const each of lost) each.catch(() => {});
    await shop.post("shop/ask", ["late"]);
    await eventually("calls that wait", async () => (await shop.post("shop/look", ["late"])).status === 200);
    await shop.kill();

    [shop, bank] = await both(newest);

    await t.test("the ready line has a later turn, and all the fields that it had", async () => {
      assert.ok(bank.ready.turn > readyBefore.turn);
      assert.deepEqual(
        Object.keys(readyBefore).filter((field) => !(field in bank.ready)),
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

    await t.test("state and kept answers are as they were", async () => {
      assert.deepEqual(await bank.post("bank/balance", ["ann"]), { status: 200, body: 30 });
      assert.deepEqual(await shop.post("shop/buy", ["ann", 20], { "idempotency-key": "key of ann" }), {
        status: 200,
        body: "30 left to ann",
      });
    });

    await t.test("a new customer gets the same answers", async () => {
      assert.deepEqual(await customer(shop, bank, "bob"), before);
    });
  });

test("a program that runs a node of its own says the same", async () => {
  const said = await Promise.all(
    [...older.map(({ installed }) => installed), newest].map(async (build) => {
      const program = build.start("--import", "maceken/register", "own.ts", join(build.directory, "data/own"));
      const ended = await program.ended;
      return { ...ended, stderr: withoutSlowTurns(ended.stderr) };
    }),
  );
  assert.equal(said[0]!.stderr, "");
  assert.match(said[0]!.stdout, /^\["own",43,"127\.0\.0\.1",true,7,3,"insufficient funds",/);
  for (const each of said) assert.deepEqual(each, said[0]);
});

test("releases start on data that name constants of the program, and read at least their content", async () => {
  const data = scratchDirectory("constants");
  const look = async (build: Installation, { fill = false } = {}): Promise<unknown> => {
    writeFiles(build.directory, { "services.ts": olderServicesModule, "desk.ts": desk });
    const node = await build.node("desk.ts", "desk", data);
    const { body } = await node.post("desk/run", [firstScript, fill]);
    await node.kill();
    return body;
  };
  assert.deepEqual(await look(newest, { fill: true }), ["open", true, [1], true]);
  for (const { release, installed } of older.toReversed()) {
    const knowsConstants = release !== older[0]!.release;
    assert.deepEqual(await look(installed), ["open", knowsConstants, [1], knowsConstants], release.version);
  }
  assert.deepEqual(
    await look(newest),
    ["open", false, [1], true],
    "the first release has stored a copy of Status.Open",
  );
});

/** Its only script looks at the stored constants; with `fill`, it stores them first. */
const desk = `import { appOf, script, Scripted } from "./services.ts";
class Status {
  static readonly Open = new Status("open");
  readonly label: string;
  constructor(label: string) { this.label = label; }
}
const limits = Object.freeze([Object.freeze({ max: 1 })]);
script((self, fill) => {
  if (fill) self.kept = { status: Status.Open, limits };
  const { kept } = self;
  return [kept.status.label, kept.status === Status.Open, kept.limits.map(({ max }) => max), kept.limits === limits];
});
export default appOf({ desk: Scripted });
`;
