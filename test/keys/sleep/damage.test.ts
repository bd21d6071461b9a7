/**
 * Goal: a damaged block stops only what needs its entries, and all of that goes on once the file is repaired. Method: one kernel with real
 * sorted files, in which the test flips a bit, and later flips it back.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, type Messages, ref, Service } from "#maceken/index.js";
import { checkSortedFile } from "#maceken/log/reading/sorted-damage.js";
import { pointerAt } from "#maceken/log/sorted/file-cursor.js";
import { pointerBytes } from "#maceken/log/sorted/file-format.js";
import { SequentialFile } from "#maceken/log/sorted/sequential-file.js";
import { sleepFigures } from "#maceken/observe/state/sleep-figures.js";
import { directory } from "../../log/sorted-harness.ts";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

const hourMs = 3_600_000;

class Owner extends Service {
  static readonly messages: Messages<Owner> = { erase: true };
  constructor(_owner: string) {
    super();
  }
  erase() {
    this.turn.erase();
  }
}

class Alarm extends Service {
  static readonly messages: Messages<Alarm> = { set: { creates: true }, read: { readOnly: true } };
  readonly id: string;
  text = "";
  constructor(_owner: string, id: string) {
    super();
    this.id = id;
  }
  set(text: string, afterMs: number) {
    this.text = text;
    this.turn.schedule(this.ring, afterMs);
    return `answer ${text}`;
  }
  private ring() {
    void ref<Bell>("node/bell").note(this.id);
  }
  read() {
    return this.text;
  }
}

class Bell extends Service {
  static readonly messages: Messages<Bell> = { note: true, rung: { readOnly: true } };
  readonly ids: string[] = [];
  note(id: string) {
    this.ids.push(id);
  }
  rung() {
    return [...this.ids];
  }
}

const alarms = app({ version: 1 })
  .service("bell", () => new Bell())
  .keyed("owners/:owner", Owner)
  .keyed("owners/:owner/alarms/:id", Alarm, { needsOwner: false });

const alarmName = (owner: string, id: number): string => nameOfPath(["owners", owner, "alarms", String(id)]);
const ids = Array.from({ length: 300 }, (_, at) => 1_000 + at);

class Alarms extends KernelOnFiles {
  /** Each owner has an alarm for each of `ids`, and all are in one file. */
  constructor(...owners: string[]) {
    super(alarms, { sleepsNow: () => true, audit: "off" });
    for (const owner of owners)
      for (const id of ids) this.ask(`${alarmName(owner, id)}.set`, [`secret ${owner}${id}`, hourMs + id]);
    this.settle();
    this.operate({ kind: "compact" });
  }

  erase(owner: string): unknown {
    return this.call(`${nameOfPath(["owners", owner])}.erase`);
  }

  get errors(): string[] {
    return this.notes.filter(({ level }) => level === "error").map(({ message }) => message);
  }
}

test("an erasure passes a damaged block, holds up no other, and ends after the repair", () => {
  const node = new Alarms("a", "b");
  const repair = node.damage("secret a1010");
  for (const owner of ["a", "b"]) assert.notEqual(node.erase(owner), "MK_LOG_DAMAGED");
  const { asleep, stalledErasures } = sleepFigures(node.kernel);
  assert.ok(asleep > 0 && asleep < 50, `only the keys of one block are left, and not ${asleep}`);
  assert.deepEqual([stalledErasures, node.kernel.state.dead.size, node.errors.length], [1, 0, 1]);
  assert.match(node.errors[0]!, /^owners\/a is erased, except for data that cannot be read.*sorted-\d+ is damaged/);
  assert.equal(node.call(`${alarmName("a", 1010)}.read`), "MK_NO_SUCH_KEY");
  assert.equal(node.call(`${alarmName("b", 1299)}.set`, ["new", hourMs]), "answer new");

  node.restart();
  assert.deepEqual([sleepFigures(node.kernel).stalledErasures, node.errors.length], [1, 2]);
  repair();
  node.operate({ kind: "compact" });
  assert.deepEqual([node.kernel.state.erasing, sleepFigures(node.kernel).stalledErasures], [undefined, undefined]);
  assert.deepEqual([sleepFigures(node.kernel).asleep, node.filesContain("secret")], [1, false]);
});

test("timers behind a damaged block fire, and so do newer ones within its range; its own fire after the repair", () => {
  const node = new Alarms("a");
  const repair = node.damage(alarmName("a", 1150));
  node.call(`${alarmName("a", 1)}.set`, ["new", hourMs + 1150]);
  node.pass(2 * hourMs);
  // A later sweep must not forget where the damaged timers are.
  node.call(`${alarmName("a", 2)}.set`, ["new", 10 * hourMs]);
  const rung = node.call("bell.rung") as string[];
  assert.deepEqual(
    ["1000", "1", "1150", "1299"].map((id) => rung.includes(id)),
    [true, true, false, true],
  );
  assert.equal(node.errors.filter((error) => error.startsWith("some timers of sleeping keys")).length, 1);

  repair();
  node.pass(1_000);
  assert.deepEqual((node.call("bell.rung") as string[]).sort(), ["1", ...ids.map(String)]);
});

test("a damaged Bloom filter fails no key, and is found by a check", () => {
  const node = new Alarms("a");
  const [file] = node.kernel.state.sorted!.files;
  const source = new SequentialFile(node.files.disk, directory, file!);
  const { position } = pointerAt(source.top(), 0, pointerBytes);
  source.file.close();
  node.damageAt(position);
  assert.equal(node.call(`${alarmName("a", 1000)}.read`), "secret a1000");
  assert.equal(node.call(`${alarmName("a", 1)}.read`), "MK_NO_SUCH_KEY");
  assert.deepEqual(
    checkSortedFile(node.files.disk, directory, file!).damage.map(({ last }) => last),
    [""],
  );
});
