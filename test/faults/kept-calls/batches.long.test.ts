/** Goal: any number of calls is compared in batches, and the callee's table has a limit. Method: systems under test with sleeping keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { idsOf, open } from "./pair.ts";

test("more calls than one question takes go on, although both nodes crash while they compare them", async () => {
  await using pair = await open();
  const ids = idsOf("o", 600);
  await pair.place(ids);
  const backup = pair.system.backup("shop");
  await pair.deliver(ids.slice(590));
  const heal = pair.system.partition("shop", "depot");
  await pair.restore("shop", backup);
  heal();
  await pair.system.waitUntil(() => pair.question()?.counts.kept === 250);
  for (const name of ["shop", "depot"]) pair.system.crash(name, { downMs: "1 s" });
  await pair.system.advance("1 min");
  await pair.deliver(ids.slice(0, 590));
  pair.expect(ids.slice(0, 590), "delivered");
  pair.expect(ids.slice(590), "MK_PEER_LOST");
});

test("beyond the limit of open calls, the callee warns, and the further calls fail after a restore", async () => {
  await using pair = await open({ limits: { maxOpenCalls: 1_000 } });
  await pair.place(idsOf("o", 1_030));
  await pair.restore("shop", pair.system.backup("shop"));
  assert.equal(pair.notes.filter((note) => note.startsWith("depot: peers wait for 1000 answers")).length, 1);
  assert.ok(pair.notes.some((note) => note.endsWith("1023 go on, 7 get MK_PEER_LOST")));
});
