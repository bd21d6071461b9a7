/** Goal: a turn that was only tried can be described although the node has gone on since. Method: a real log with later turns. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "#maceken/index.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { demandDirectory } from "#maceken/observe/log/read-directory.js";
import { turnsInWords } from "#maceken/observe/log/read-turns.js";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { appOf, Recorder } from "../lib/services.ts";

test("later turns are not read, because they use names that skipped ones introduce", async (t) => {
  const data = temporaryDirectory("tried");
  t.after(() => removeDirectory(data));
  const node = await startNode({ app: appOf({ recorder: Recorder }), name: "a", data });
  const recorder = node.client("recorder");
  await Promise.all([recorder.put(1), recorder.put(2), recorder.echo(3)]);
  await recorder.echo(4);
  await node.stop();
  const disk = new NodeDisk();
  const { directory, manifest } = demandDirectory(disk, data);
  const { turns } = turnsInWords(disk, directory, manifest, 2, { tried: { turn: 2, record: new Uint8Array() } });
  assert.deepEqual([...turns], []);
});
