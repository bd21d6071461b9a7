/**
 * Goal: two processes of a node on different machines find each other, and nobody else is heard. Method: both ends in this process, with the files of one
 * node; strangers have those of another one, or none.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { hostname } from "node:os";
import { join } from "node:path";
import { before, describe, test } from "node:test";
import { startNode } from "#maceken/index.js";
import { connectDirectly, type MeetingPoint } from "#maceken/node/handover/direct-connection.js";
import { handOverElsewhere } from "#maceken/node/handover/old-database.js";
import { OwnerLine } from "#maceken/node/handover/new-database-line.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Idle } from "../lib/services.ts";

const empty = appOf({ empty: Idle });

const root = scratchDirectory("direct");
const ours = join(root, "ours");
const theirs = join(root, "theirs");
const by = `1@${hostname().slice(0, 30)} word`;

describe("A direct connection between two processes of a node", () => {
  before(async () => {
    for (const data of [ours, theirs]) await (await startNode({ app: empty, name: "node", data })).stop();
  });

  /** `hosts` stays empty, so that nothing but this machine is tried. */
  async function open(line: OwnerLine): Promise<MeetingPoint> {
    return { port: (await line.open("owner"))!.port, hosts: [] };
  }

  test("the eleventh hand-over in a minute is refused, and the process that asked for it says so", async () => {
    const line = new OwnerLine(ours, ({ message }) => assert.fail(message));
    const at = await open(line);
    const takenOver = new Array<number>(10).fill(Date.now());
    await handOverElsewhere({ directory: ours, takenOver } as never, by, at);
    await assert.rejects(line.pause(10_000), { code: "MK_TAKE_OVER_REFUSED" });
    await line.close();
  });

  test("whoever lacks the node's key is not heard, and changes nothing", async () => {
    const notes: string[] = [];
    const line = new OwnerLine(ours, ({ message }) => void notes.push(message));
    const at = await open(line);
    assert.equal(await connectDirectly(theirs, by, at), undefined);
    const stranger = connect(at.port, "127.0.0.1");
    stranger.on("error", () => {}).end('{"say":"read","takenOver":[]}\n{"say":"ended","turn":1}\n');
    await once(stranger, "close");
    await line.pause(1);
    assert.deepEqual([line.isOpen, line.hasEnded("owner")], [false, false]);
    const owner = await connectDirectly(ours, by, at);
    owner!.write('{"say":"read","http":{},"takenOver":[7],"wantsReports":true}\n');
    while (!line.isOpen) await line.pause(5);
    assert.deepEqual([line.old!.takenOver, notes], [[7], []]);
    owner!.write('{"say":"busy","why":"requests still wait"}\n');
    while (line.isOpen) await line.pause(5);
    assert.match(notes.join("\n"), /asked again.*requests still wait$/);
    owner!.destroy();
    await line.close();
  });

  test("the owner stops for a process that it cannot reach, but not if that has asked only once: it may have ended", async () => {
    const stops: string[] = [];
    const node = { directory: ours, takenOver: [], giveWay: async (why: string) => void stops.push(why) } as never;
    for (const asking of [by, `2${by}`]) await handOverElsewhere(node, asking, undefined);
    assert.deepEqual(stops, []);
    await handOverElsewhere(node, by, undefined);
    assert.match(stops.join("\n"), /^process 1 .*cannot be reached from here$/);
  });

  test("a meeting point that cannot be one is not tried", async () => {
    const told: unknown[] = [
      undefined,
      null,
      7,
      {},
      { port: 0, hosts: [] },
      { port: 80 },
      { port: 80, hosts: ["db1"] },
    ];
    for (const at of told) assert.equal(await connectDirectly(ours, by, at), undefined);
  });
});
