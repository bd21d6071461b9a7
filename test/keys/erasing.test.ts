/** Goal: `erase()` leaves nothing of a key and of those below it, and `creates` keeps them from coming back. Method: simulated nodes. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { outcomeOf, startDesk } from "./desk.ts";

test("only a message with `creates` makes a key, even if it changes nothing", async () => {
  await using desk = await startDesk();
  const { org, system } = desk;
  // @ts-expect-error no such message
  const refused = await Promise.all([org("new").note("x"), org("new").name(), org("new").other()].map(outcomeOf));
  assert.deepEqual(refused, ["MK_NO_SUCH_KEY", "MK_NO_SUCH_KEY", "MK_METHOD_UNKNOWN"]);
  assert.equal(system.read("desk/orgs")("new"), undefined);
  await org("new").signUp();
  assert.deepEqual(await desk.reports.orgs(), ["acme", "new"]);
});

for (const parts of [1, 2])
  describe(parts === 1 ? "in one piece" : "in parts", () => {
    for (const [how, others, crashes] of [
      ["at once", 0, false],
      ["after a restart", 0, true],
      ["in several turns, with crashes", 210, true],
    ] as const)
      test(`no work of the keys below runs again, and their callers get MK_ERASED: ${how}`, async () => {
        await using desk = await startDesk(parts);
        const { org, ticket, system, mails } = desk;
        await org("acme").openMany(others);
        await org("acme.").signUp();
        await org("acme.").open("neighbour");
        await ticket("acme.", "1").remind(3_600_000);
        const [last, ended] = [ticket("acme", "z"), ticket("acme", "zz")];
        for (const each of [last, ended]) await each.create("secret");
        await last.remind(3_600_000);
        await last.fail();
        const calls = [last.nap(3_600_000), last.approval(), last.later(), last.whenClosed(), ended.nap(3_600_000)].map(
          outcomeOf,
        );
        await system.advance(600_000);
        await ended.end();
        assert.equal(system.deadLetters("desk").length, 1);
        if (crashes) system.crash("desk", { downMs: 0 });
        assert.equal(await org("acme").leave(), "left");
        if (crashes) system.crash("desk", { downMs: 0 });
        assert.equal(await outcomeOf(last.get()), "MK_NO_SUCH_KEY");
        assert.deepEqual(await Promise.all(calls), Array(5).fill("MK_ERASED"));
        await system.advance("2 h");
        assert.deepEqual([...new Set(mails)], ["bye acme", "reminder neighbour"]);
        assert.deepEqual(system.deadLetters("desk"), []);
        assert.deepEqual(await desk.reports.tickets("open"), { rows: ["acme./1"], total: 1 });
      });
  });

test("a message that makes the key again waits until the erasure is over, and finds nothing of the old one", async () => {
  await using desk = await startDesk();
  const { org, system } = desk;
  await org("acme").openMany(410);
  await system.advance(1_000);
  const [, , id, page] = await Promise.all([
    org("acme").leave(),
    org("acme").signUp(),
    org("acme").open("new"),
    org("acme").name(),
  ]);
  assert.deepEqual([id, page.key], ["1", "acme"]);
  assert.deepEqual(await org("acme").tickets("open"), { rows: [{ id: "1", title: "new" }], total: 1 });
});

test("messages that are under way within the path do not make keys again", async () => {
  await using desk = await startDesk();
  const { org, system } = desk;
  assert.equal(await outcomeOf(org("acme").openAndLeave()), "MK_ERASED");
  await org("acme").signUp();
  await Promise.all([org("acme").openMany(20), org("acme").leave()]);
  await system.advance(1_000);
  assert.deepEqual([await desk.reports.orgs(), (await desk.reports.tickets("open")).total], [[], 0]);
  assert.deepEqual(system.deadLetters("desk"), []);
});

test("the erasing call itself ends at its next await, and erasing a key leaves its owner", async () => {
  await using desk = await startDesk();
  const { org, ticket } = desk;
  for (const title of ["one", "two"]) await org("acme").open(title);
  await ticket("acme", "1").erase();
  assert.deepEqual((await org("acme").tickets("open")).rows, [{ id: "2", title: "two" }]);
  assert.equal(await outcomeOf(org("acme").leaveAndWait()), "MK_ERASED");
  assert.equal(await outcomeOf(ticket("acme", "2").get()), "MK_NO_SUCH_KEY");
});

test("end() leaves the keys below", async () => {
  await using desk = await startDesk();
  await desk.org("acme").open("stays");
  await desk.org("acme").close();
  assert.deepEqual(await desk.reports.orgs(), []);
  assert.equal((await desk.ticket("acme", "1").get()).title, "stays");
});
