/**
 * Goal: a crash at any point redoes a call once or not at all. Method: a call waits for an effect or is held at one. The node
 * crashes before each of the kernel's effects that follow the redo, with each fate of what was not synced, and the operator asks again.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, effect, type Messages, Service } from "#maceken/index.js";
import { longTokenOf } from "#maceken/keys/sleep/sleeper-operations.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { PlainSortedFiles } from "../lib/kernel-world/plain-sorted-files.ts";
import type { DiskOutcome } from "../lib/kernel-world/simulated-node.ts";
import { KernelWorld } from "../lib/kernel-world/world.ts";

const effects = { charge: effect(async (_, card: string) => card) };
let card = "";

class Bill extends Service<typeof effects> {
  static readonly messages: Messages<Bill> = { pay: true, show: { readOnly: true } };
  readonly paid: string[] = [];
  constructor(_id: string) {
    super();
  }
  async pay() {
    this.paid.push(await this.turn.outside("charge", card));
  }
  show() {
    return this.paid;
  }
}

const shop = app({ version: 1 }).keyed("bills/:id", Bill).outside(effects) as unknown as AppDefinition;
const name = nameOfPath(["bills", "1"]);

/** Returns whether the run has reached the crash point. */
function run(sleeps: boolean, isHeld: boolean, point: number, outcome: DiskOutcome): boolean {
  card = "";
  const world = new KernelWorld(() => 0);
  const kernelOptions = { sleepsNow: () => sleeps, audit: "full" } as const;
  const node = world.add("node", { app: shop, dials: [], sorted: new PlainSortedFiles(), kernelOptions });
  const settle = (): void => void world.run(5_000, 100_000);
  const failure = { ok: false, error: new MaceKenError("MK_OUTSIDE_FAILED", "no card") } as const;
  world.perform = (_, [given]) => (given === "" ? failure : { ok: true, value: given });
  if (!isHeld) world.operate(node, { kind: "pauseEffect", name: "charge" });
  settle();
  world.request(node, { service: name, method: "pay", args: [] });
  settle();
  const token = longTokenOf(node.kernel!.keys.read(name)!.calls()[0]!.waiting);
  card = "visa";
  const crashAt = world.boundaries + point;
  world.crashBefore = (_, __, boundary) => (boundary === crashAt ? outcome : undefined);
  const redo = { kind: "redoCall", call: { name, token }, force: true } as const;
  const resume = { kind: "resumeEffect", name: "charge" } as const;
  for (const operation of [redo, redo, resume, resume]) {
    world.operate(node, operation);
    settle();
    if (node.kernel === undefined) world.start(node);
    settle();
  }
  world.crashBefore = () => undefined;
  const request = world.request(node, { service: name, method: "show", args: [] });
  settle();
  const tries = node.outside.slice(isHeld ? 1 : 0);
  assert.deepEqual(node.answers.get(request), [{ ok: true, value: ["visa"] }]);
  assert.deepEqual([...new Set(tries.map(({ args }) => args[0]))], ["visa"]);
  assert.equal(new Set(tries.map(({ key, givenKey }) => givenKey ?? key)).size, 1);
  assert.equal(node.kernel!.state.dead.size, 0);
  return node.crashes > 0;
}

for (const sleeps of [false, true])
  for (const isHeld of [false, true])
    test(`a ${isHeld ? "held" : "waiting"} call of a key that ${sleeps ? "sleeps" : "is awake"}`, () => {
      for (const outcome of ["none", "process", "all"] as const) {
        let point = 0;
        while (run(sleeps, isHeld, point, outcome)) point++;
        assert.ok(point > 5);
      }
    });
