/**
 * Goal: the snapshot for a backup has no name of a property that only erased objects had, and every other object keeps its names.
 * Method: real nodes whose keys sleep whenever they are idle; the newest snapshot is searched byte by byte.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { app, effect, list, type Messages, ref, Service } from "#maceken/index.js";
import { coreOf } from "#maceken/kernel/kernel-core.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { newestSnapshot } from "#maceken/log/reading/snapshot-reader.js";
import { nodeInternals } from "#maceken/node/node.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

process.env["NODE_ENV"] = "development";

const folder = scratchDirectory("erased-names");

class Badge {
  level = 1;
}

const effects = { welcome: effect(async (_, text: string) => text) };

class Team extends Service<typeof effects> {
  static readonly messages: Messages<Team> = { invite: true, members: true, work: true, leave: true };
  static readonly lists = {
    all: list((team: Team) => ({ group: [Object.keys(team.holders[0] ?? {}).join()], row: team.holders[0] ?? {} }), {
      global: true,
    }),
  };
  holders: object[] = [];

  constructor(_id: string) {
    super();
  }
  invite(name: string) {
    const holders = [{}, Object.create(null), new Badge(), new Map(), new Error("declined")];
    this.holders = holders.map((holder) => Object.assign(holder, { [name]: true }));
    this.holders.push(
      Object.freeze({ [name]: true }),
      Object.defineProperty({}, name, { value: 1, configurable: true }),
    );
    this.turn.every(this.remind, { periodMs: "1 d", name }, { [name]: true });
  }
  private remind(_holder: object) {}
  members() {
    return this.holders.map((holder) => Object.getOwnPropertyNames(holder).at(-1));
  }
  async work() {
    await ref(Team, "other").members();
    await this.turn.sleep(1);
    await this.turn.outside("welcome", "hello");
  }
  leave() {
    this.turn.erase();
  }
}

let detached: Record<string, number> | undefined;

class Shelf extends Service {
  static readonly messages: Messages<Shelf> = { put: true, detach: true, attach: true, read: true };
  item: Record<string, number> | undefined;

  put(name: string) {
    this.item = { [name]: 1 };
  }
  detach() {
    detached = this.item;
    this.item = undefined;
  }
  attach(name: string) {
    detached![name]!++;
    this.item = detached;
  }
  read() {
    return this.item;
  }
}

const club = app({ version: 1 })
  .service("shelf", () => new Shelf())
  .keyed("teams/:id", Team)
  .outside(effects);

async function start(name: string) {
  const data = join(folder, name);
  const { node } = await started(club, { name: "club", data, audit: "off" });
  const { kernel, driver, snapshot } = nodeInternals(node);
  const stored = (): string => {
    const disk = new NodeDisk();
    return Buffer.concat([...newestSnapshot(disk, data, readManifest(disk, data)!.salt)!.chunks()]).toString("latin1");
  };
  return {
    node,
    kernel,
    driver,
    stored,
    team: node.client("teams"),
    shelf: node.client("shelf"),
    asleep: () => until("all keys sleep", () => kernel.view.state.keyed!.size === 0),
    /** Does what a backup asks of the node, and returns the snapshot. */
    async backUp(): Promise<string> {
      await nodeInternals(node).operate({ kind: "flushSorted" });
      await snapshot();
      return stored();
    },
    [Symbol.asyncDispose]: async () => void (await node.stop()),
  };
}

test("an erased key leaves no name, also after a restart, and sleeping keys keep theirs", async () => {
  const names = Array.from({ length: 110 }, (_, i) => `stays${i}@example.org`);
  {
    await using club = await start("erased");
    await Promise.all(names.map((name, i) => club.team(`${i}`).invite(name)));
    await club.team("Doomed").invite("former@gone.org");
    await club.team("Doomed").invite("latest@gone.org");
    await club.team("DoomedLater").invite("later@gone.org");
    await club.asleep();
    await club.team("Doomed").leave();
    const stored = await club.backUp();
    assert.deepEqual(
      stored.match(/\w+@gone/g)?.filter((name) => name !== "later@gone"),
      [],
    );
    await club.team("DoomedLater").leave();
  }
  {
    await using club = await start("erased");
    assert.doesNotMatch(await club.backUp(), /@gone|Doomed/);
    await club.team("back").invite("later@gone.org");
  }
  await using club = await start("erased");
  for (const [id, name] of [...names.entries(), ["back", "later@gone.org"] as const])
    assert.deepEqual(await club.team(`${id}`).members(), Array(7).fill(name));
});

test("an object that returns to the state after its names were removed is stored with them again", async () => {
  {
    await using club = await start("detached");
    await club.shelf.put("ann@example.org");
    await club.shelf.detach();
    assert.doesNotMatch(await club.backUp(), /ann@/);
    await club.shelf.attach("ann@example.org");
  }
  await using club = await start("detached");
  assert.deepEqual(await club.shelf.read(), { "ann@example.org": 2 });
});

test("the snapshots that a node takes by itself also lose the names, but not while another process reads the log", async () => {
  {
    await using club = await start("unasked");
    await club.shelf.put("ann@example.org");
    await club.shelf.detach();
  }
  await using club = await start("unasked");
  const snapshot = (): Promise<void> => new Promise((done) => club.driver.snapshot(done));
  await club.team("a").invite("bob@example.org");
  await club.asleep();
  await snapshot();
  await until("the search is over", () => club.kernel.view.heap.shapes.unused.blanks.size > 0);
  club.driver.keepsSegments = true;
  await snapshot();
  assert.match(club.stored(), /ann@/);
  club.driver.keepsSegments = false;
  await snapshot();
  assert.doesNotMatch(club.stored(), /ann@/);
});

test("the shapes of passing work are not defined again after each backup", async () => {
  await using club = await start("passing");
  const countAfterWork = async (round: number): Promise<number> => {
    await club.node
      .client("teams", { idempotencyKey: `${round}` })("a")
      .work();
    await club.backUp();
    return coreOf(club.kernel).heap.shapes.size;
  };
  await countAfterWork(0);
  const count = await countAfterWork(1);
  assert.equal(await countAfterWork(2), count);
});
