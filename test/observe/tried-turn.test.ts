/** Goal: a log can be read up to a turn, also to describe a tried one after it, although the node has gone on since. Method: a real log with later turns. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { nodeInternals } from "#maceken/node/node.js";
import { requireDirectory, readDirectory } from "#maceken/observe/log/read-directory.js";
import { describeTurns } from "#maceken/observe/log/read-turns.js";
import { appOf, Recorder } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";

test("later turns are not read, because they use names that skipped ones introduce", async () => {
  const { node, data } = await started(appOf({ recorder: Recorder }), { audit: "off" });
  const { driver } = nodeInternals(node);
  const gathered = (method: string): Promise<unknown> =>
    new Promise((resolve) => driver.submit({ service: "recorder", method, args: [1], via: "client" }, resolve, true));
  // Several turns in one step, and then one alone.
  await Promise.all(["echo", "echo", "echo", "put"].map(gathered));
  await gathered("put");
  await node.stop();
  const disk = new NodeDisk();
  const { directory, manifest } = requireDirectory(disk, data);
  const { turns } = describeTurns(disk, directory, manifest, 2, { tried: { turn: 2, record: new Uint8Array() } });
  assert.deepEqual([...turns], []);
  assert.equal(readDirectory(data, 1).kernel.view.executed, 1);
});
