/** One team's app on its simulated machines: what its operator can do, and what the ledger sees of its turns. */
import type { Outcome } from "#maceken/base/rejection.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { partOf } from "#maceken/index.js";
import type { Driver } from "#maceken/driver/driver.js";
import type { TappedTurn } from "#maceken/sim/machines/kernel-tap.js";
import type { MachinePorts, SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { wholeLetters } from "#maceken/sim/world/whole-state.js";
import { readPayload } from "#maceken/turn/state/payload.js";
import { Random } from "../../lib/random.ts";
import type { Ledger } from "./ledger.ts";
import type { AppName, Program, Release, Team } from "./program.ts";
import { appOf, running } from "./services.ts";

export interface Request {
  readonly path: readonly [kind: string, id: string];
  readonly method: string;
  readonly args?: readonly unknown[];
  readonly key?: string | undefined;
}

export class DeployedApp {
  readonly parts: SimulatedMachine[] = [];
  /** The release with which the next process starts. */
  release: Release;
  #version = 1;
  readonly #name: AppName;
  readonly #team: Team;
  readonly #ledger: Ledger;
  readonly #random: Random;

  constructor(name: AppName, program: Program, ledger: Ledger) {
    this.#name = name;
    this.#team = program[name];
    this.#ledger = ledger;
    this.#random = new Random(program.seed);
    this.release = this.#team.first;
  }

  /** Builds the app of the present release. */
  build(): MachinePorts["app"] {
    this.#enter(this.release);
    return appOf(this.#team, this.release, this.#version);
  }

  #enter(release: Release): void {
    Object.assign(running, { ledger: this.#ledger, app: this.#name, team: this.#team, release });
  }

  overrides({ name, listener }: MachinePorts): Partial<MachinePorts> {
    const { sleep, maxDeadLetters } = this.#team;
    const ledger = this.#ledger;
    let release = this.release;
    return {
      limits: { turnsPerStep: this.#random.from([1, 1, 50]), ...(maxDeadLetters !== undefined && { maxDeadLetters }) },
      audit: this.#random.chance(15) ? "amortised" : "off",
      sleepsNow: (isIdle) => sleep !== undefined && (isIdle || (sleep === "often" && this.#random.chance(20))),
      tampering: {
        deployed: () => {
          release = this.release;
          ledger.part = name;
          ledger.write("started", "", { value: release });
          return this.build();
        },
      },
      listener: (machine) => {
        this.parts.push(machine);
        return {
          ...listener(machine),
          recovered: (lastTurn) => ledger.truncate(name, lastTurn),
          begins: () => {
            ledger.part = name;
            this.#enter(release);
          },
          postponed() {},
          unready() {},
          ran: (turn) => this.#record(machine, turn),
        };
      },
    };
  }

  /** No code of the program runs when a node sends a message again, so only the turn's outputs show it. */
  #record({ kernel }: SimulatedMachine, { clock, outputs, consumed }: TappedTurn): void {
    if (consumed.kind === "birth") return;
    const { local, dead } = kernel!.view.state;
    const write = (what: "sent" | "kept" | "held", id: unknown): void =>
      this.#ledger.write(what, String(id), { app: this.#name }, clock.turnNumber);
    const toPeers = outputs.messages.map(({ payload }) => readPayload(payload));
    const toItself = outputs.localIds
      .map((id) => local.get(id))
      .map((each) => each && "request" in each && each.request);
    for (const message of [...toPeers, ...toItself])
      if (message && "args" in message && /^j.*:/.test(String(message.args[0]))) write("sent", message.args[0]);
    for (const [id, { input }] of dead) {
      if (id <= clock.lastId) continue;
      if (input.kind === "request") write("kept", input.args[0]);
      if ("promise" in input) write("held", "");
    }
  }

  /** The parts start one after the other, so they run different releases for a moment. */
  deploy(release: Release, isClean: boolean): void {
    // Adding or removing a named service needs a new version.
    if (release.refuses.includes("service") !== this.release.refuses.includes("service")) this.#version++;
    this.release = release;
    for (const [index, machine] of this.parts.entries()) {
      machine.process?.scheduler.pause(300 * index, () => {
        if (isClean && machine.isReady) machine.process!.driver!.end();
        machine.dieSoon({ power: undefined, downMs: 5, again: [] }, isClean ? Infinity : 0);
      });
    }
  }

  /** A request to a part that is down is lost. */
  request({ path, method, args = [], key }: Request, answered: (outcome: Outcome<unknown>) => void = () => {}): void {
    const request = { service: nameOfPath(path), method, args: structuredClone(args), via: "http", key } as const;
    withDriver(this.parts[partOf(path[1], this.parts.length)]!, (driver) => driver.submit(request, answered, true));
  }

  listHeldCalls(): void {
    for (const { kernel } of this.parts)
      for (const { input } of wholeLetters(kernel!.view.state).values())
        if ("promise" in input) this.#ledger.write("listed", "", { app: this.#name, value: input.what });
  }

  retryLetters(): void {
    this.#ledger.write("retried", "", { app: this.#name });
    for (const machine of this.parts)
      withDriver(machine, (driver) => {
        for (const id of [...machine.kernel!.view.state.dead.keys()])
          driver.operate({ kind: "retryDeadLetter", id }, () => {});
      });
  }

  /** Drops the letters of calls, and keeps those of one-way messages. */
  dropCalls(): void {
    this.#ledger.write("dropped", "", { app: this.#name });
    for (const machine of this.parts)
      withDriver(machine, (driver) => {
        for (const [id, { input }] of wholeLetters(machine.kernel!.view.state))
          if (input.kind === "call") driver.operate({ kind: "dropDeadLetter", id }, () => {});
      });
  }

  compact(): void {
    for (const machine of this.parts) withDriver(machine, (driver) => driver.operate({ kind: "compact" }, () => {}));
  }

  takeSnapshots(): void {
    for (const machine of this.parts) withDriver(machine, (driver) => driver.freshSnapshot(() => {}));
  }
}

function withDriver({ isReady, process }: SimulatedMachine, use: (driver: Driver) => void): void {
  if (isReady) process!.scheduler.nextRound(() => use(process!.driver!));
}
