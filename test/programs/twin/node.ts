/** The ways in which the twins run one program, and the simulated node of one twin. */
import { setImmediate } from "node:timers/promises";
import { nameOfPath } from "#maceken/base/service-key.js";
import { type Outcome, partOf } from "#maceken/index.js";
import type { Operation } from "#maceken/kernel/contract/kernel-input.js";
import type { Kernel } from "#maceken/kernel/kernel.js";
import { executorOf } from "#maceken/sim/machines/kernel-tap.js";
import type { MachinePorts, SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { systemOf, type SystemUnderTest } from "#maceken/testing/system-under-test.js";
import { Random } from "../../lib/random.ts";
import { limitEvents, maxTurns } from "../machines.ts";
import { type Kill, kindOf, ownerOf, type Program } from "./program.ts";
import type { Referee } from "./referee.ts";
import { paramsOf, shopOf, startMs } from "./services.ts";

export interface Twin {
  readonly name: string;
  /** The chance in percent that all keys fall asleep after a step, if the node is idle and if it is busy. */
  readonly sleeps?: { readonly idle: number; readonly busy: number };
  readonly crashes?: true;
  /** The limits of the indexes for selections are one of these, by the seed. */
  readonly indexes: readonly { readonly selectMemoryBytes: number; readonly segmentRows: number }[];
  /** An app with `parts: false` has one part all the same. */
  readonly parts?: number;
}

const index = {
  none: { selectMemoryBytes: 0, segmentRows: 2 },
  tiny: { selectMemoryBytes: 12_000, segmentRows: 2 },
  large: { selectMemoryBytes: 10_000_000, segmentRows: 3 },
} as const;

/** The others are compared with the first. */
export const twins: readonly Twin[] = [
  { name: "awake", indexes: [index.none] },
  { name: "asleep", sleeps: { idle: 100, busy: 0 }, indexes: Object.values(index) },
  { name: "restarted", sleeps: { idle: 8, busy: 2 }, crashes: true, indexes: [index.large] },
  { name: "in parts", sleeps: { idle: 50, busy: 20 }, crashes: true, parts: 2, indexes: [index.large] },
];

const downMs = 5;

export const storedName = (path: string): string => (path === "hub" ? path : nameOfPath(["orgs", ...path.split("/")]));

export class TwinNode {
  /** The answers and outside calls that nobody has looked at yet. An effect counts once for each idempotency key. */
  readonly outputs: (readonly string[])[] = [];
  timeline!: MachinePorts["timeline"];
  readonly #program: Program;
  readonly #twin: Twin;
  readonly #referee: Referee;
  readonly #logs: boolean;
  readonly #random: Random;
  readonly #machines: SimulatedMachine[] = [];
  readonly #reported = new Set<string>();
  #app: ReturnType<typeof shopOf>;
  #system!: SystemUnderTest;

  constructor(program: Program, twin: Twin, referee: Referee, logs: boolean) {
    this.#program = program;
    this.#twin = twin;
    this.#referee = referee;
    this.#logs = logs;
    this.#random = new Random(program.seed);
    this.#app = shopOf(1, program, twin.sleeps !== undefined);
  }

  async start(): Promise<void> {
    const { seed, isUndivided } = this.#program;
    const settings = {
      seed,
      now: new Date(startMs),
      parts: { shop: isUndivided ? undefined : this.#twin.parts },
      effects: { shop: { report() {}, paused() {} } },
      maxTurnsInARow: maxTurns,
    };
    this.#system = await systemOf({ shop: this.#app }, settings, (ports) => this.#overrides(ports));
    limitEvents(this.timeline);
    this.operate({ kind: "pauseEffect", name: "paused" });
  }

  /** The programs leave dead letters, of which a stop complains. */
  async stop(): Promise<void> {
    await this.#system?.stop().catch(() => {});
  }

  #overrides({ name, timeline, network, limits, listener, runEffect }: MachinePorts): Partial<MachinePorts> {
    const { sleeps = { idle: 0, busy: 0 }, indexes } = this.#twin;
    const { seed } = this.#program;
    this.timeline = timeline;
    // A power loss closes connections too. One that is half-open before its greeting keeps parts apart for two seconds, which is longer than a tick.
    const died = network.died.bind(network);
    network.died = (transport) => died(transport, false);
    return {
      limits: {
        ...limits,
        retryAttempts: 0,
        turnsPerStep: seed % 4 === 1 ? 250 : 1,
        ...indexes[seed % indexes.length]!,
      },
      audit: seed % 4 === 0 ? "amortised" : "off",
      sleepsNow: (isIdle) => this.#random.chance(isIdle ? sleeps.idle : sleeps.busy),
      listener: (machine) => {
        this.#machines.push(machine);
        return listener(machine);
      },
      runEffect: (process, request) => {
        const run = `${name} ${request.key} ${request.args}`;
        if (request.name === "report" && !this.#reported.has(run))
          this.outputs.push([...(request.args[0] as string[])]);
        this.#reported.add(run);
        runEffect(process, request);
      },
      onNote: ({ code, message }) => {
        if (this.#logs) console.log(`${this.#twin.name}, ${name}: ${message}`);
        if (code === "MK_HEAP_UNTRACKED_WRITE") this.#referee.complain("a write is missing from the log", message);
      },
      tampering: {
        kernel: (kernel) => this.#followTries(kernel),
        deployed: (_, { effects }) => this.#app.outside(effects) as never,
      },
    };
  }

  #followTries(kernel: Kernel): void {
    const executor = executorOf(kernel);
    const run = executor.run.bind(executor);
    executor.run = (...args) => {
      // In half of the programs, new keys are born into the cache, as in a node whose budget is full.
      if (this.#program.seed % 4 >= 2) executor.keyIndexes!.cache.hasOverflowed = true;
      // In a third, the cache has room for only a few keys.
      if (this.#program.seed % 3 === 0) executor.keyIndexes!.cache.resize(12_000);
      let need: string | undefined;
      try {
        const result = run(...args);
        if (result.kind === "waiting") need = result.need.kind;
        return result;
      } finally {
        this.#referee.endsTry(need);
      }
    };
  }

  machineOf(path: string): SimulatedMachine {
    return this.#machines[path === "hub" ? 0 : partOf(ownerOf(path), this.#machines.length)]!;
  }

  isAwake(path: string): boolean {
    return this.machineOf(path).kernel!.view.state.keyed!.has(storedName(path));
  }

  // ---- time and clients

  async advanceTo(ms: number): Promise<void> {
    await this.#system.advance(startMs + ms - this.#system.now());
  }

  async settle(): Promise<void> {
    await this.#system.advance(1);
    await setImmediate();
  }

  /** The client repeats the request after a crash. If no answer can come without it, let time pass before awaiting the result. */
  call(path: string, method: string, args: unknown[]): Promise<Outcome<any>> {
    const client: any = this.#system.client(`shop/${path === "hub" ? path : kindOf(path)}`);
    return (path === "hub" ? client : client(...paramsOf(path)))[method](...args).then(
      (value: unknown) => ({ ok: true, value }),
      (error: unknown) => ({ ok: false, error }),
    );
  }

  // ---- operators and faults

  operate(operation: Operation): void {
    for (const { process } of this.#machines)
      process!.scheduler.nextRound(() => process!.driver!.operate(operation, () => {}));
  }

  takeSnapshots(): void {
    for (const { process } of this.#machines)
      process!.scheduler.nextRound(() => process!.driver!.freshSnapshot(() => {}));
  }

  deploy(version: number): void {
    for (const machine of this.#machines) machine.kill();
    this.#app = shopOf(version, this.#program, this.#twin.sleeps !== undefined);
    for (const machine of this.#machines) this.timeline.after(0, undefined, () => machine.start());
  }

  planKill({ atMs, machine, operations, losesPower }: Kill): void {
    if (!this.#twin.crashes) return;
    const death = { power: losesPower ? "some" : undefined, downMs, again: [] } as const;
    this.timeline.after(atMs, undefined, () =>
      this.#machines[machine % this.#machines.length]!.dieSoon(death, operations),
    );
  }
}
