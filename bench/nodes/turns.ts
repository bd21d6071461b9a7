/**
 * Real turns through driver, kernel and log, one at a time, for counting instructions (bench/README.md). Clock and network
 * are replaced, so that two runs do the same. Arguments: a directory for the logs, then phases such as `requests:1000` or
 * `hops:1000`. Each phase ends with a call of `uv_os_getpriority`, at which callgrind can write its counts.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { getPriority } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import "#maceken/base/async-context-node.js";
import { callInContext } from "#maceken/base/async-context.js";
import type { Outcome } from "#maceken/base/rejection.js";
import { Driver } from "#maceken/driver/driver.js";
import { findLog } from "#maceken/driver/node-log.js";
import type { Scheduler } from "#maceken/driver/ports.js";
import { app, type Messages, type Ref, ref, Service } from "#maceken/index.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { alwaysBlocking } from "#maceken/log/writing/sync-policy.js";
import type { AppDefinition } from "#maceken/service/app.js";

class Player extends Service {
  static readonly messages: Messages<Player> = { add: true, hit: true };
  total = 0;
  readonly other: Ref<Player>;

  constructor(other: Ref<Player>) {
    super();
    this.other = other;
  }

  add(amount: number): number {
    this.total += amount;
    return this.total;
  }

  hit(left: number): void {
    this.total++;
    if (left > 1) this.other.hit(left - 1);
  }
}

const [, , directory, ...phases] = process.argv;
const data = mkdtempSync(join(directory!, "turns-"));
const time = { monotonicMs: 0, wallMs: 1_700_000_000_000 };
const drivers = new Map<string, Driver>();
let nextRound: (() => void)[] = [];

/** Time stands still, so no timer is ever due. */
const scheduler: Scheduler = {
  nowMs: () => 0,
  after: () => time,
  cancel() {},
  nextRound: (action) => void nextRound.push(action),
  pause() {},
};

function runUntilIdle(): void {
  while (nextRound.length > 0) {
    const actions = nextRound;
    nextRound = [];
    for (const action of actions) action();
  }
}

function fail(error: unknown): never {
  throw error;
}

function framesIn(bytes: Uint8Array): Uint8Array[] {
  const frames: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + 4 + (bytes[at]! | (bytes[at + 1]! << 8));
    frames.push(bytes.subarray(at + 4, end));
    at = end;
  }
  return frames;
}

function start(name: string, other: string): Promise<Kernel> {
  const kernel = new Kernel({
    name,
    app: app({ version: 1 }).service(
      "player",
      () => new Player(ref<Player>(`${other}/player`)),
    ) as unknown as AppDefinition,
    peering: { ...noPeers, listed: new Set([other]) },
    random: () => 0.5,
    newIncarnation: () => name,
    durable: true,
  });
  const clock = { now: () => time, readMs: 0 };
  const watch = { stepBegins() {} };
  const driver = new Driver({ scheduler, clock, watch, peers: new Map(), random: () => 0, onFatal: fail });
  drivers.set(name, driver);
  const log = findLog(
    new NodeDisk(),
    { path: join(data, name), name, salt: () => 1 },
    { syncPolicy: alwaysBlocking, onDurable: (turn) => driver.becameDurable(turn), onFailed: fail },
  ).begin();
  const write = (connection: number, bytes: Uint8Array): boolean => {
    nextRound.push(() => drivers.get(other)!.frames(connection, framesIn(bytes)));
    return true;
  };
  const transport = { write, dial() {}, pause() {}, resume() {}, admit() {}, close: () => fail(new Error("closed")) };
  const node = { kernel, log, transport, effects: { run() {} }, onNote() {} };
  return new Promise((resolve) => driver.begin(node, kernel.birth(time), () => resolve(kernel)));
}

function answered(outcome: Outcome<unknown>): void {
  if (!outcome.ok) fail(outcome.error);
}

function call(method: string, argument: number): void {
  callInContext((context) =>
    drivers.get("a")!.submit({ service: "player", method, args: [argument], via: "client", context }, answered),
  );
  runUntilIdle();
}

const kernels = [await start("a", "b"), await start("b", "a")];
drivers.get("a")!.step({ kind: "opened", connection: 1, peer: "b", key: "" });
drivers.get("b")!.step({ kind: "opened", connection: 1, key: "" });
runUntilIdle();

const countTurns = (): number => kernels[0]!.view.counters.turns + kernels[1]!.view.counters.turns;
for (const phase of phases) {
  const [kind, turns] = phase.split(":");
  const count = Number(turns);
  const expected = countTurns() + count;
  if (kind === "hops") call("hit", count);
  else for (let i = 0; i < count; i++) call("add", 1);
  if (countTurns() !== expected) fail(new Error(`${phase} ran ${countTurns() - expected + count} turns`));
  await setImmediate();
  getPriority();
}
rmSync(data, { recursive: true });
process.exit(0);
