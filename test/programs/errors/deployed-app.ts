/** One app on its simulated machine: what its clients and its operator can do, and what the ledger sees of its turns. */
import type { Outcome } from "#maceken/base/rejection.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import type { Driver } from "#maceken/driver/driver.js";
import type { RedoVerdict } from "#maceken/executor/redo-turn.js";
import type { Operation } from "#maceken/kernel/contract/kernel-input.js";
import type { Consumed, TappedTurn } from "#maceken/sim/machines/kernel-tap.js";
import type { MachinePorts, SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { everyEffect, everyService, wholeLetters } from "#maceken/sim/world/whole-state.js";
import { Random } from "../../lib/random.ts";
import { type Facts, factsOfError, type Ledger } from "./ledger.ts";
import type { AppName, Program } from "./program.ts";
import { describeError, type Flow } from "./services.ts";

/** Something that an operator or a client can choose to do. */
export type Choice = () => void;

/** The inputs of operators' commands. For a sleeping key, the node sends itself a message that wakes the key. */
const commands: Readonly<Record<string, Facts["command"]>> = {
  "cancel a call": "cancel",
  cancel: "cancel",
  "drop a dead letter": "drop",
  dropLetter: "drop",
};

export class DeployedApp {
  machine!: SimulatedMachine;
  readonly #name: AppName;
  readonly #program: Program;
  readonly #ledger: Ledger;
  readonly #random: Random;
  /** The IDs of the effects, by their idempotency keys. */
  readonly #effects = new Map<string, string>();
  /** The letters for which a retry was asked. A later drop may come too late for them. */
  readonly #retried = new Set<number>();
  #isDying = false;
  /** The command for which the present turn runs. */
  #command: Facts["command"];

  constructor(name: AppName, program: Program, ledger: Ledger) {
    this.#name = name;
    this.#program = program;
    this.#ledger = ledger;
    this.#random = new Random(program.seed);
  }

  get #state() {
    return this.machine.kernel!.view.state;
  }

  get flows(): Flow[] {
    return Array.from(everyService(this.#state), ([, service]) => service as Flow);
  }

  overrides({ listener, runEffect }: MachinePorts): Partial<MachinePorts> {
    const app = this.#name;
    const ledger = this.#ledger;
    const { sleep } = this.#program[app];
    return {
      limits: { turnsPerStep: this.#random.from([1, 1, 50]) },
      audit: this.#random.chance(10) ? "amortised" : "off",
      sleepsNow: (isIdle) => sleep !== undefined && (isIdle || (sleep === "often" && this.#random.chance(20))),
      runEffect: (process, request) => {
        const id = request.args[0] as string;
        this.#effects.set(request.key, id);
        ledger.write("performed", id, { app, idempotencyKey: request.givenKey ?? request.key });
        runEffect(process, request);
      },
      listener: (machine) => {
        this.machine = machine;
        return {
          ...listener(machine),
          recovered: (lastTurn) => {
            this.#isDying = false;
            ledger.truncate(app, lastTurn);
            if (lastTurn > 0) ledger.write("restarted", "", { app });
          },
          begins: (_, consumed, { turnNumber }) => this.#begin(consumed, turnNumber),
          postponed() {},
          unready() {},
          ran: (turn) => this.#record(turn),
        };
      },
    };
  }

  #begin(consumed: Consumed, turnNumber: number): void {
    this.#ledger.beginTurn(this.#name, turnNumber);
    const local = consumed.kind === "local" ? this.#state.local.get(consumed.id) : undefined;
    const method = local !== undefined && "request" in local ? local.request.method : "";
    this.#command = commands[consumed.kind === "system" ? consumed.what : method];
    if (consumed.kind !== "effect") return;
    const { ok, error } = consumed.outcome;
    this.#ledger.writeInTurn("settled", this.#effects.get(consumed.key)!, ok ? {} : { error: describeError(error) });
  }

  #record({ clock, consumed, parked }: TappedTurn): void {
    if (consumed.kind === "birth") return;
    const ledger = this.#ledger;
    if (parked !== undefined || consumed.kind === "restart") ledger.beginTurn(this.#name, clock.turnNumber);
    for (const [id, { input, error, code }] of this.#state.dead) {
      if (id <= clock.lastId) continue;
      const [text] = error.split("\n    at ");
      const facts = factsOfError(code ?? /MK_\w+/.exec(text!)?.[0] ?? /\w*/.exec(text!)![0], text!);
      ledger.writeInTurn("lettered", "", { error: facts, isHeld: "promise" in input || "origin" in input });
    }
    const command = parked === undefined ? this.#command : undefined;
    ledger.writeInTurn("committed", "", { ...(command && { command }) });
  }

  /** A request to a node that is down is lost. */
  request(level: number, method: string, args: unknown[], key?: string, answered = (_: Outcome<unknown>) => {}): void {
    const request = { service: nameOfPath(["flows", String(level)]), method, args, via: "http", key } as const;
    this.#withDriver((driver) => driver.submit(request, answered, true));
  }

  /** The process dies after so many operations. Half of the kills also cut the power. */
  kill(operations: number, downMs: number): void {
    if (this.#isDying) return;
    this.#isDying = true;
    this.machine.dieSoon({ power: operations % 2 === 0 ? "some" : undefined, downMs, again: [] }, operations);
  }

  cancellations(): Choice[] {
    return this.#onCalls((call) => ({ kind: "cancelCallOfKey", ...call }));
  }

  /** The arguments stay the same, so a redo is another try, which also revives an effect that was dropped. */
  redos(): Choice[] {
    const onVerdict = ({ result, steps }: RedoVerdict): void => {
      if (result === "redone") for (const { after } of steps) this.#ledger.write("redone", after.args[0] as string);
    };
    return this.#onCalls((call) => {
      for (const id of this.#state.dead.keys()) this.#retried.add(id);
      return { kind: "redoCall", call, force: true, onVerdict };
    });
  }

  /** One choice for each call that `maceken calls ls` lists. */
  #onCalls(operationOf: (call: { name: string; token: string }) => Operation): Choice[] {
    const { keys } = this.machine.kernel!.view;
    // The list is read from the disk, and a planned kill would strike the test instead of the node.
    if (this.#isDying) return [];
    return [...everyService(this.#state)].flatMap(([name]) =>
      (keys.read(name)?.calls() ?? []).map(
        ({ token }) =>
          () =>
            this.#operate(operationOf({ name, token })),
      ),
    );
  }

  effectDrops(): Choice[] {
    return Array.from(everyEffect(this.#state), ({ key, call, args }) => () => {
      const id = args[0] as string;
      this.#ledger.write("ordered", id, { kind: "effect" });
      this.#operate({ kind: "dropEffect", key, id: call }, () => this.#ledger.write("dropped", id));
    });
  }

  letterDrops(): Choice[] {
    return Array.from(wholeLetters(this.#state), ([number, { input }]) => () => {
      const { args, effect } = input as { args?: unknown[]; effect?: { args: unknown[] } };
      const id = String((effect?.args ?? (input.kind === "call" ? [] : args))?.[0] ?? "");
      const isCertain = id !== "" && !this.#retried.has(number);
      this.#ledger.write("ordered", id, { kind: "letter" });
      this.#operate({ kind: "dropDeadLetter", id: number }, () => isCertain && this.#ledger.write("dropped", id));
    });
  }

  retryLetters(): void {
    for (const id of wholeLetters(this.#state).keys()) {
      this.#retried.add(id);
      this.#operate({ kind: "retryDeadLetter", id });
    }
  }

  #operate(operation: Operation, onDurable?: () => unknown): void {
    this.#withDriver((driver) => driver.operate(operation, ({ ok }) => ok && onDurable?.()));
  }

  #withDriver(use: (driver: Driver) => void): void {
    const { isReady, process } = this.machine;
    if (isReady) process!.scheduler.nextRound(() => use(process!.driver!));
  }
}
