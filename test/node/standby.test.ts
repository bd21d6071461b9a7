/**
 * Goal: a standby takes a node over when its owner is lost or stops, but upgrades the data only after a stop, or when it was told to. Method: what
 * the database says about the owner is made up; the log is that of a node with a directory.
 */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { OwnerSeen } from "#maceken/database/claim.js";
import { HistoryChanged } from "#maceken/database/followed-log.js";
import { nodePorts } from "#maceken/database/node-ports.js";
import { findLog } from "#maceken/driver/node-log.js";
import { startNode } from "#maceken/index.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { StartAgain } from "#maceken/node/handover/new-process.js";
import { Standby } from "#maceken/node/handover/new-database-standby.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Counter } from "../lib/services.ts";

const version = (number: number) => appOf({ counter: Counter }, number);

const directory = scratchDirectory("standby");
const found = { directory, node: "counter", url: { ports: nodePorts } };

before(async () => {
  const node = await startNode({ app: version(2), name: "counter", data: directory });
  await node.client("counter").add();
  await node.stop();
});

/** The number of the app's version if it took over after `free`, or the code of the error, or "waits". */
async function outcome(
  free: "stopped" | "silent",
  number: number,
  { asks = false, takesBack = undefined as number | undefined, waitMs = Infinity } = {},
): Promise<string | number> {
  const alive: OwnerSeen = {
    epoch: 1,
    seq: 1,
    beat: "1",
    owner: "7@db1 word",
    hasStirred: true,
    free: undefined,
    isCareful: true,
  };
  let looks = 0;
  const signal = { aborted: false };
  const asked: string[] = [];
  const notes: string[] = [];
  const followed = {
    currentAt: { steadyMs: 0, wallMs: 0 },
    close() {},
    dropReplaced() {},
    async poll(): Promise<OwnerSeen> {
      signal.aborted = ++looks > 5;
      return looks < 3 ? alive : { ...alive, hasStirred: false, free };
    },
    async askFor({ owner }: OwnerSeen) {
      asked.push(owner);
    },
    claim: async () => true,
  };
  const standby = new Standby({
    found,
    followed,
    log: {},
    waitMs,
    asks,
    reads: false,
    signal,
    startControl: async () => ({ close() {} }),
    collectGarbage() {},
  } as never);
  const makeKernel = (): Kernel =>
    new Kernel({
      name: "counter",
      app: version(number) as never,
      peering: { ...noPeers, key: "" },
      random: () => 0,
      newIncarnation: () => "x",
      durable: true,
      takesBack,
    });
  const kernel = makeKernel();
  try {
    await standby.take({
      kernel,
      makeCopy: makeKernel,
      atStart: () => ({ monotonicMs: 0, wallMs: Date.now() }),
      openLog: () => findLog(new NodeDisk(), { path: directory, name: "counter", salt: () => 0 }, {} as never),
      listen: async () => {},
      onNote: ({ message }: Note) => void notes.push(message),
    });
  } catch (error) {
    const { code } = error as { code: string };
    if (code !== "MK_CLIENT_STOPPED") {
      assert.deepEqual(asked, [], "whoever gives up has not asked the owner to stop");
      return code;
    }
    assert.match(notes.join("\n"), /counter does not run: process 7 on db1 is lost\. This process does not take over/);
    return "waits";
  }
  assert.match(
    notes[0]!,
    /^this process is a standby: counter runs as process 7 on db1\. .* turn \d+, and takes over when/,
  );
  assert.deepEqual(asked, asks && number !== 2 ? ["7@db1 word"] : [], "only another version asks the owner to stop");
  return kernel.view.state.version;
}

// The data are of version 2.
const cases: [what: string, given: Parameters<typeof outcome>, expected: string | number][] = [
  ["the same version takes over from a lost owner", ["silent", 2], 2],
  ["the same version takes over from an owner that has stopped", ["stopped", 2], 2],
  ["a newer version takes over from an owner that has stopped", ["stopped", 3], 3],
  ["a newer version does not take over from a lost owner", ["silent", 3], "waits"],
  ["a newer version takes over from a lost owner if it was told to", ["silent", 3, { asks: true }], 3],
  ["an older version has no use as a standby, and says so at once", ["stopped", 1], "MK_VERSION_LOWER"],
  ["an older version takes the node back if it was told to", ["stopped", 1, { takesBack: 2 }], 1],
  ["an older version does not take it back from a lost owner", ["silent", 1, { takesBack: 2 }], "waits"],
  [
    "an older version that was told both takes it back from a lost owner",
    ["silent", 1, { asks: true, takesBack: 2 }],
    1,
  ],
  [
    "a process that may not wait does not ask the owner to stop",
    ["stopped", 3, { asks: true, waitMs: 0 }],
    "MK_DIRECTORY_LOCKED",
  ],
];

for (const [what, given, expected] of cases) test(what, async () => assert.equal(await outcome(...given), expected));

test("a start during which the database fails over begins again", async () => {
  const followed = {
    close() {},
    async poll(): Promise<never> {
      throw new HistoryChanged();
    },
  };
  const standby = new Standby({ found, followed, log: {}, waitMs: Infinity } as never);
  await assert.rejects(
    standby.begin(() => {}),
    StartAgain,
  );
});
