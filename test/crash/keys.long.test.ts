/**
 * Goal: SIGKILL at any moment of an erasure or a rebuild is only a delay. Method: a real process erases one owner of thousands of keys and
 * rebuilds the lists of another, while the killer of the campaign is at work. Then its state is searched and its lists are read.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../lib/free-ports.ts";
import { postUntilAnswered } from "../lib/keyed-requests.ts";
import { Random } from "../lib/random.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { seed } from "../lib/seed.ts";
import { until } from "../lib/until.ts";
import { erasedOrg, type KeysState, titleOf } from "./keys-services.ts";
import { killAtRandom, startWithinMs } from "./killer.ts";
import { CampaignNode } from "./node-process.ts";

const rounds = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const sizes = { erased: 5_000, kept: 3_000 };
const killsPerRound = 10;
/** A process lives only for a few batches, so that the work outlasts many kills. */
const maxRunMs = 80;

test("SIGKILL at random instants of an erasure and a rebuild only delays them", async (context) => {
  context.diagnostic(`seed ${seed}`);
  const random = new Random(seed);
  const directory = scratchDirectory("crash-keys");
  const [listen, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const keys = { edition: 0 };
  const data = join(directory, "desk");
  const node = new CampaignNode({ name: "desk", data, listen, http, peers: {}, effectsFile: "", durable: true, keys });
  context.after(() => node.kill(false));

  let requests = 0;
  const ask = async (path: string, ...args: unknown[]): Promise<string> => {
    const request = { url: `http://${http}/${path}`, key: `${++requests}`, body: JSON.stringify(args) };
    const endMs = performance.now() + startWithinMs;
    const answer = await postUntilAnswered(request, () => performance.now() < endMs);
    assert.ok(answer !== undefined && answer.status < 300, `${path}: ${answer?.body}\n${node.output}`);
    return answer.body;
  };
  const settled = async (): Promise<KeysState> => {
    assert.ok(await node.ready(startWithinMs), node.output);
    let state: KeysState | undefined;
    await until("the end of all work", async () => {
      assert.deepEqual(node.violations, []);
      const report = (await node.report(startWithinMs))!;
      assert.deepEqual(report.dead, []);
      state = report.state as KeysState;
      return report.pending["local"] === 0 && report.turn === report.executed;
    });
    return state!;
  };

  node.start();
  await ask("orgs/kept/fill", sizes.kept);
  // On a busy machine all kills of a round may come too early or too late, so up to two more rounds follow.
  const hasMissed = (): boolean => node.resumed.erasure === 0 || node.resumed.rebuild === 0;
  for (let round = 1; round <= rounds + (hasMissed() ? 2 : 0); round++) {
    await ask(`orgs/${erasedOrg}/fill`, sizes.erased);
    assert.ok((await settled()).traces! > sizes.erased, "the search finds the data before the erasure");
    await ask(`orgs/${erasedOrg}/leave`);
    await node.kill();
    keys.edition = round;
    node.start();
    await killAtRandom(
      [node],
      killsPerRound,
      () => random.fraction(),
      () => {},
      maxRunMs,
    );

    assert.deepEqual(await settled(), {
      kind: "keys",
      keys: sizes.kept + 1,
      timers: sizes.kept,
      isErasing: false,
      isRebuilding: false,
      traces: 0,
    });
    const rows = Array.from({ length: sizes.kept }, (_, number) => `${titleOf("kept", number)}, edition ${round}`);
    assert.deepEqual(JSON.parse(await ask("orgs/kept/read")), rows);
    assert.deepEqual(JSON.parse(await ask("reports/read")), rows);
  }
  context.diagnostic(`kills: ${JSON.stringify(node.kills)}; starts that resumed: ${JSON.stringify(node.resumed)}`);
  assert.ok(node.resumed.erasure > 0, "a kill has hit a half-done erasure");
  assert.ok(node.resumed.rebuild > 0, "a kill has hit a half-done rebuild");
});
