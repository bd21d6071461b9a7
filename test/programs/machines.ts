/** The simulated machines of a generated program, and what an operator or a fault can do to them. */
import { formatName, topOfName } from "#maceken/base/service-key.js";
import type { Operation } from "#maceken/kernel/contract/kernel-input.js";
import { everyEffect, everyTimer, wholeLetters } from "#maceken/sim/world/whole-state.js";
import { isPausedFor } from "#maceken/turn/state/node-state.js";
import type { MemoryVerdict } from "#maceken/kernel/contract/kernel-options.js";
import type { SleepView } from "#maceken/kernel/kernel-view.js";
import { TurnStopwatch } from "#maceken/node/watching/turn-stopwatch.js";
import type { Watchdog } from "#maceken/node/watching/watchdog.js";
import type { MachinePorts, SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import type { SystemUnderTest } from "#maceken/testing/system-under-test.js";
import { serviceOfWork, nameOfLetter } from "#maceken/turn/work/key-of-work.js";
import { Random } from "../lib/random.ts";
import type { Ledger } from "./ledger.ts";
import type { Program } from "./program.ts";
import { outside, shopOf } from "./services.ts";

export const maxTurns = 20_000;
const maxEvents = 100_000;

/** Makes a run fail that would otherwise never end. */
export function limitEvents(timeline: MachinePorts["timeline"]): void {
  const step = timeline.step.bind(timeline);
  let events = 0;
  timeline.step = (untilMs) => {
    if (++events > maxEvents) throw new Error("the nodes do not come to rest");
    return step(untilMs);
  };
}

/** Lets so many simulated events pass. Without a number, the nodes come to rest. */
export async function passEvents(system: SystemUnderTest, events: number | undefined): Promise<void> {
  if (events === undefined) return system.advance(0);
  let left = events;
  try {
    await system.waitUntil(() => left-- <= 0);
  } catch (error) {
    if (!/is at rest/.test(String(error))) throw error;
  }
}

export class Machines {
  /** The parts of the shop, and then the peer. The witness never fails. */
  readonly all: SimulatedMachine[] = [];
  /** The version with which the next process of the shop starts. */
  version = 1;
  /** Why the first process has ended by itself, with the stack. */
  failure: string | undefined;
  logs = false;
  readonly #program: Program;
  readonly #ledger: Ledger;
  readonly #random: Random;
  /** What the kernels have told their watches. The real stopwatch gets it afterwards, because it reads a real clock. */
  readonly #watched: ("begins" | "ends")[] = [];
  readonly #sleeps = new Set<SleepView | undefined>();
  /** The letters for which a retry was asked, by machine and number. A later drop may come too late for them. */
  readonly #retried = new Set<string>();

  constructor(program: Program, ledger: Ledger) {
    this.#program = program;
    this.#ledger = ledger;
    this.#random = new Random(program.seed);
  }

  get shop(): SimulatedMachine[] {
    return this.all.filter(({ name }) => name !== "peer");
  }

  /** How many writes have left their key asleep, and how many files were made of them, in all processes. */
  get buffered(): { visits: number; flushes: number } {
    const all = [...this.#sleeps].filter((sleep) => sleep !== undefined);
    return {
      visits: all.reduce((sum, { visitCount }) => sum + visitCount, 0),
      flushes: all.reduce((sum, { sweeper }) => sum + sweeper.flushCount, 0),
    };
  }

  /** How many effects of the heavy tenant are in memory. */
  get charges(): number {
    const effects = this.shop.flatMap(({ kernel }) => [...kernel!.view.state.effects.values()]);
    return effects.filter(({ name }) => name === "charge").length;
  }

  /** Whether a watchdog would take a turn to be running, and so would end the process after a while. */
  get seemsBusy(): boolean {
    let depth = 0;
    const watchdog = { begins: () => depth++, ends: () => depth-- } as unknown as Watchdog;
    const stopwatch = new TurnStopwatch({ slowTurnMs: 0, watchdog, onNote() {} });
    for (const call of this.#watched) stopwatch[call]("", "");
    return depth !== 0;
  }

  readonly overrides = ({
    name,
    listener,
    runEffect,
    onNote,
    violated,
    timeline,
  }: MachinePorts): Partial<MachinePorts> => {
    if (name === "witness") {
      limitEvents(timeline);
      return { audit: "off", limits: {} };
    }
    const program = this.#program;
    let version = 1;
    let storedVersion = 1;
    const common: Partial<MachinePorts> = {
      limits: { turnsPerStep: 1 },
      audit: program.seed % 8 === 0 ? "amortised" : "off",
      listener: (machine) => {
        this.all.push(machine);
        return listener(machine);
      },
      runEffect: (process, request) => {
        const { args, key: idempotencyKey, name: effect, mayHaveRun = false } = request;
        const { state, clock, ledger } = this.all.find((machine) => machine.name === name)!.kernel!.view;
        const service = state.effects.get(idempotencyKey)?.service ?? "";
        const isPaused = state.paused?.has(effect) === true || isPausedFor(state, effect, topOfName(service));
        const run = {
          id: args[0] as string,
          idempotencyKey,
          name: effect,
          mayHaveRun,
          isPaused,
          isOfShop: name !== "peer",
        };
        if (request.name !== "charge")
          this.#ledger.effectStarts.push({ ...run, process: `${name} ${ledger.beganAt}`, atMs: clock.now });
        runEffect(process, request);
      },
      onNote: (note) => {
        if (this.logs) console.log(`after ${this.#ledger.entries.length - 1}, ${name}: ${note.message}`);
        onNote(note);
      },
      violated: (property, what, error) => {
        if (version !== storedVersion && (error as { code?: string }).code === "MK_LIST_FAILED")
          return this.#deployRepair(timeline);
        this.failure ??= what;
        violated(property, what, error);
      },
    };
    if (name === "peer") return common;
    return {
      ...common,
      limits: { turnsPerStep: 1, ...program.limits },
      sleepsNow: (isIdle) =>
        program.sleep !== "never" && (isIdle || (program.sleep === "often" && this.#random.chance(20))),
      chooseOwner: program.seed % 3 === 0 ? undefined : (owners) => this.#random.below(owners.length),
      watch: {
        begins: () => {
          outside.version = version;
          this.#watched.push("begins");
        },
        ends: () => {
          for (const { kernel } of this.all) this.#sleeps.add(kernel?.view.sleep);
          if (this.#watched.push("ends") > 2 * maxTurns) throw new Error("the nodes do not come to rest");
        },
      },
      tampering: {
        started: () => {
          storedVersion = version;
        },
        deployed: (_, { effects }) => {
          version = this.version;
          outside.version = version;
          return shopOf(version, program).outside(effects) as never;
        },
      },
    };
  };

  /** A start has rightly refused a version in which a stored key's row is too large. The next version has smaller rows. */
  #deployRepair(timeline: MachinePorts["timeline"]): void {
    if (this.version % 2 === 0) this.version++;
    timeline.after(1, undefined, () => {
      for (const machine of this.shop) {
        machine.kill();
        machine.start();
      }
    });
  }

  operate(
    machines: readonly SimulatedMachine[],
    operationsOf: (machine: SimulatedMachine) => Operation[],
    onDurable?: (operation: Operation) => void,
  ): void {
    for (const machine of machines.filter(({ isReady }) => isReady)) {
      const process = machine.process!;
      const operations = operationsOf(machine);
      process.scheduler.nextRound(() => {
        for (const operation of operations)
          process.driver!.operate(operation, ({ ok }) => ok && onDurable?.(operation));
      });
    }
  }

  /** The shop accepts no new requests for a while. With `pause`, it begins no other work either. */
  makeMemoryShort(ms: number, pause?: Pick<MemoryVerdict, "mayFinish">): void {
    for (const { process } of this.shop.filter(({ isReady }) => isReady)) {
      const tell = (verdict: MemoryVerdict) => () => process!.driver!.step({ kind: "memory", verdict }, true);
      process!.scheduler.nextRound(tell({ shortage: "memory is short", isPaused: pause !== undefined, ...pause }));
      process!.scheduler.pause(ms, tell({ shortage: undefined, isPaused: false }));
    }
  }

  /** Takes snapshots as `maceken backup` does. */
  takeSnapshots(): void {
    for (const { process } of this.all.filter(({ isReady }) => isReady))
      process!.scheduler.nextRound(() => process!.driver!.freshSnapshot(() => {}));
  }

  dropEffects(): void {
    this.operate(this.all, ({ kernel }) =>
      Array.from(everyEffect(kernel!.view.state), ({ key, call, args }) => {
        this.#ledger.dropped.add(args[0] as string);
        return { kind: "dropEffect", key, id: call };
      }),
    );
  }

  /** Cancels the periodic timers of the program, awake or asleep. */
  cancelTickers(): void {
    const { retired, entries } = this.#ledger;
    const ids = new Map<Operation, string>();
    const operationsOf = ({ kernel }: SimulatedMachine): Operation[] =>
      [...everyTimer(kernel!.view.state)]
        .filter(({ timer }) => timer.method === "tick")
        .map(({ timer, handler }) => {
          const operation = { kind: "cancelTimer", name: handler().slice(0, -".tick".length), id: timer.id } as const;
          const id = timer.args[0] as string;
          ids.set(operation, id);
          if (!retired.has(id)) retired.set(id, Infinity);
          return operation;
        });
    this.operate(this.all, operationsOf, (operation) => retired.set(ids.get(operation)!, entries.length));
  }

  /** The keys that have ended, and wait for a call to another service. That service may be waiting for them. */
  endedCallers(): string[] {
    return this.shop.flatMap(({ kernel }) => {
      const { state } = kernel!.view;
      const names = Array.from(state.calls.values(), (reply) => {
        const name = state.ended?.get(serviceOfWork(state, reply)!)?.name;
        return name === undefined || !reply.what.includes("/") || reply.what.includes(`/${name}.`)
          ? []
          : [formatName(name)];
      });
      return names.flat();
    });
  }

  /** Reads the dead letters as an operator would, and retries or drops them all. Returns how many there were. */
  handleLetters(action: "retryDeadLetter" | "dropDeadLetter"): number {
    const { parked, parkedCalls, dropped, droppedMessages } = this.#ledger;
    const messages = new Map<Operation, string>();
    let count = 0;
    const operationsOf = ({ name, kernel }: SimulatedMachine): Operation[] =>
      Array.from(wholeLetters(kernel!.view.state), ([id, letter]) => {
        const { kind, args, context, effect } = letter.input as any;
        const step = (effect?.args ?? context ?? args)?.[0];
        if (this.logs) console.log(`${action} ${kind} ${step}: ${letter.error.split("\n")[0]}`);
        parked.add(step);
        if (action === "dropDeadLetter") dropped.add(step);
        if (kind === "call")
          parkedCalls.add(formatName(nameOfLetter(letter) || (kernel!.view.options.name === "peer" ? "peer" : "hub")));
        count++;
        const operation = { kind: action, id };
        if (action === "retryDeadLetter") this.#retried.add(`${name} ${id}`);
        else if (kind === "request" && !this.#retried.has(`${name} ${id}`)) messages.set(operation, step);
        return operation;
      });
    this.operate(this.all, operationsOf, (operation) => {
      if (messages.has(operation)) droppedMessages.add(messages.get(operation)!);
    });
    return count;
  }
}
