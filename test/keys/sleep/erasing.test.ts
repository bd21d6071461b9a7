/** Goal: erasing sleeping keys reads each of them once, and misses none. Method: one kernel with real sorted files, whose scans are counted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, type Messages, Service } from "#maceken/index.js";
import { sleepFigures } from "#maceken/observe/state/sleep-figures.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

class Owner extends Service {
  static readonly messages: Messages<Owner> = { erase: true };
  constructor(_owner: string) {
    super();
  }
  erase() {
    this.turn.erase();
  }
}

class Note extends Service {
  static readonly messages: Messages<Note> = { write: { creates: true } };
  text = "";
  constructor(_owner: string, _id: string) {
    super();
  }
  write(text: string) {
    this.text = text;
  }
}

class Draft extends Note {}

const owners = app({ version: 1 }).keyed("owners/:owner", Owner);
const notesFirst = owners
  .keyed("owners/:owner/notes/:id", Note, { needsOwner: false })
  .keyed("owners/:owner/drafts/:id", Draft, { needsOwner: false });
const draftsFirst = app({ version: 2 })
  .keyed("owners/:owner", Owner)
  .keyed("owners/:owner/drafts/:id", Draft, { needsOwner: false })
  .keyed("owners/:owner/notes/:id", Note, { needsOwner: false });
const keysOfKind = 550;

function filledNode(...names: string[]): KernelOnFiles {
  const node = new KernelOnFiles(notesFirst, { sleepsNow: () => true, audit: "off", limits: { turnsPerStep: 2 } });
  for (const owner of names)
    for (const kind of ["notes", "drafts"])
      for (let id = 0; id < keysOfKind; id++)
        node.ask(`${nameOfPath(["owners", owner, kind, String(id)])}.write`, [`secret of ${owner}`]);
  node.settle();
  node.operate({ kind: "compact" });
  return node;
}

const erase = (node: KernelOnFiles, owner: string) => node.ask(`${nameOfPath(["owners", owner])}.erase`);

test("two erasures at once do not scan what their earlier batches have deleted", () => {
  const node = filledNode("a", "b");
  node.files.scannedEntries = 0;
  erase(node, "a");
  erase(node, "b");
  node.settle();
  assert.ok(node.files.scannedEntries < 1.1 * 4 * keysOfKind, `${node.files.scannedEntries} entries were scanned`);
  const { erasing, sorted } = node.kernel.state;
  assert.deepEqual([sleepFigures(node.kernel).asleep, erasing, sorted!.erasedUpTo], [0, undefined, undefined]);
});

test("an upgrade that reorders the kinds in the middle of an erasure leaves no key behind", () => {
  const node = filledNode("a");
  erase(node, "a");
  node.settleUntil(() => node.kernel.state.sorted!.erasedUpTo !== undefined);
  assert.ok(sleepFigures(node.kernel).asleep > keysOfKind, "the erasure is still at its first kind");
  node.restart(draftsFirst);
  node.operate({ kind: "compact" });
  assert.deepEqual([sleepFigures(node.kernel).asleep, node.filesContain("secret")], [0, false]);
});
