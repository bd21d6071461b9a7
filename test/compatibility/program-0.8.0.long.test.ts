/**
 * Goal: programs written for 0.8.0 do the same with the newest build, on the data that they have already, and can go back. Method: the last release and
 * the newest build take turns on one directory, and are killed. Each leaves a held call, which the next one sends again and adds to its history.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { operate } from "../fixtures/clubs-at-work.ts";
import { ask, eventuallyAnswers } from "../fixtures/library-at-work.ts";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { eventually, Installation } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.8.0";
const newest = new Installation("newest", version);
const shop = "shops/north";
const iban = "DE02120300000000202051";

const released = new Installation(lastRelease(), version);
const clock = clockOfOlderData();
for (const { env } of [newest, released]) Object.assign(env, clock);

// In one piece, the first round is that of the kept data.
for (const parts of [1, 2])
  test(`the newest build and the last release continue ${parts === 1 ? `the work of ${version}` : "each other's work in parts"}`, async () => {
    const data = join(scratchDirectory("program"), "data");
    if (parts === 1) olderData(`program-${version}`, version, data);
    const amounts: number[] = [];
    if (parts === 1) amounts.push(100);
    for (const [round, build] of [released, newest, released].entries()) {
      if (parts === 1 && round === 0) continue;
      build.env["MAX_CENTS"] = String(100 * round);
      const node = await build.node("orders.ts", "shop", data, ...(parts === 1 ? [] : ["--parts", "2"]));
      await ask(node, `${shop}/open`);
      const receipts = amounts.map((_, at) => at + 1);
      await eventuallyAnswers(node, `${shop}/search`, receipts, ["obrien"]);
      if (round > 0) {
        assert.deepEqual(await ask(node, "tills/main/list"), amounts);
        const history = await operate(build, "history", data, `${shop}/orders/${round - 1}`);
        const steps = history.entries.map(({ type, name }: { type: string; name: string }) => `${type} ${name}`);
        assert.deepEqual([steps[0], steps.at(-1), history.isWhole], ["message place", "change receipt", true]);
        assert.ok(!JSON.stringify(history).includes(iban));
      }

      const amount = 100 * (round + 1);
      await ask(node, `${shop}/orders/${round}/place`, [{ customer: "O'Brien", iban, amount }]);
      amounts.push(amount);
      await eventually("the held call", async () => (await operate(build, "dead", "ls", data)).length === 1);
      const { stdout, stderr } = await node.process.kill("SIGKILL");
      assert.doesNotMatch(stdout + stderr, /is rebuilt/);
    }
  });
