/**
 * Goal: data with records of format 5 stay readable, and their unfinished work goes on. Method: the kept directory
 * (test/fixtures/formats/make-records-5.ts), read without its program and started with it.
 */
import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { nameOfPath } from "#maceken/base/service-key.js";
import { refAddress } from "#maceken/codec/ref-value.js";
import { startNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import type { Outbox } from "#maceken/protocol/outbox.js";
import { readPayload } from "#maceken/turn/state/payload.js";
import { longKey, records5App } from "../fixtures/formats/records-5-app.ts";
import { unpackData } from "../fixtures/releases.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("records-5");
const kept = fileURLToPath(new URL("../fixtures/formats/records-5", import.meta.url));
const copy = (): string => unpackData(kept, mkdtempSync(join(root, "data-")));

test("kept records of format 5 are read without their program", () => {
  const { state, channels } = readDirectory(copy()).kernel.view;
  assert.deepEqual([...state.kinds!.keys()], ["orgs", "tickets"]);
  assert.deepEqual([...state.erasing!], ["orgs.--gone"]);
  assert.ok(state.keyed!.has("orgs.--gone.--tickets.--999"));
  const rebuilt = [...state.lists!].filter(([, { rebuild }]) => rebuild !== undefined).map(([id]) => id);
  assert.deepEqual(rebuilt, ["tickets.all"]);
  const [stored] = (state.services.get("desk") as { kept: object[] }).kept;
  assert.equal(refAddress(stored!), `desk/${nameOfPath(["orgs", longKey])}`);
  const sent = [...(channels.get("absent")!.outbox as Outbox).inMemory()].map((payload) => readPayload(payload));
  assert.deepEqual(sent, [{ kind: "request", call: 0, service: "desk", method: "keep", args: [stored] }]);
});

const orgs = new Set<string>();
Object.assign(globalThis, { reportOrg: (org: string): unknown => orgs.add(org) });
const volatile = `cache = volatile(() => reportOrg(this.org).size);`;
const upgrade = `added = reportOrg(this.org).size; upgraded() { reportOrg(this.org); }`;

for (const [how, version, members, reported] of [
  ["by their program", 2, "", []],
  ["with a volatile field", 2, volatile, ["acme", longKey]],
  ["by a later version", 3, upgrade, ["acme", longKey]],
] as const)
  test(`the erasure and the rebuild end, and no code runs for the erased keys, if the data are started ${how}`, async () => {
    const data = copy();
    orgs.clear();
    for (const _run of ["first", "second"]) {
      const app = records5App(version, members) as never;
      await using node: any = await startNode({ app, name: "desk", data, peers: { absent: null }, onNote() {} });
      assert.deepEqual(await node.client("desk").open(), ["acme0", "acme1", "acme2", "Война0"]);
      assert.deepEqual(await node.client("orgs")("acme").titles(), ["ticket 2", "ticket 1", "ticket 0"]);
      assert.deepEqual(await node.client("orgs")(longKey).titles(), ["ticket 0"]);
      const { keyed, erasing, timers } = nodeInternals(node).kernel.view.state;
      assert.deepEqual([keyed!.size, erasing, timers.size], [6, undefined, 0]);
    }
    assert.deepEqual([...orgs].sort(), reported);
  });
