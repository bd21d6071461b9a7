/**
 * A node across all its processes: its disk, its clocks, and how it dies and restarts. A single process is in
 * simulated-process.ts. The faults, and when they happen, are decided elsewhere (fault-plan.ts).
 * The tests extend both classes for a node whose log is in a database.
 */
import { AssertionFailure } from "../../base/assert.ts";
import { MaceKenError, nameAndMessageOf, stackOf } from "../../base/error.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import { keepAfterPowerLoss, DiskFaults } from "./disk-faults.ts";
import type { TapListener } from "./kernel-tap.ts";
import { MemoryDisk, SimulatedCrash } from "./memory-disk.ts";
import { SimulatedClock, type ClockSetting } from "../time/simulated-clock.ts";
import { SimulatedProcess, type ProcessPorts, type SimulatedNode, dataPath } from "./simulated-process.ts";
import { writeManifest, readManifest } from "../../log/disk/data-directory.ts";
import type { PowerOutcome } from "./power-outcomes.ts";
import type { CrashNote, Ending } from "../../kernel/contract/crash-note.ts";

/** A planned crash. */
export interface Death {
  /** Undefined: only the process dies, and the machine keeps its power. */
  readonly power: PowerOutcome | undefined;
  readonly downMs: number;
  /** The process crashes again in the following recoveries, before these operations. */
  readonly again: readonly number[];
}

export interface MachinePorts extends SimulatedNode {
  /** Called for each machine on which the node runs. */
  clockSetting(): ClockSetting;
  readonly minSyncMs: number;
  readonly maxSyncMs: number;
  /** False if no process ever ends, so that no log is ever read. */
  readonly isLogRead: boolean;
  listener(machine: SimulatedMachine): TapListener;
  /** A process has died, or has stopped because of a disk fault. */
  ended(process: SimulatedProcess): void;
  /** `error`: the error with which the node has stopped. */
  violated(property: string, what: string, error?: unknown): void;
}

/** A node that stops because of its disk is started again after this time. */
const restartAfterFaultMs = 250;
/** A node that performs no more operations crashes after this time. */
const idleMs = 100;
const segment = /\/(log|free)-\d+$/;
const diskCodes: ReadonlySet<string> = new Set([
  "MK_LOG_SYNC_FAILED",
  "MK_LOG_WRITE_FAILED",
  "MK_LOG_READ_FAILED",
  "MK_DIRECTORY_UNUSABLE",
]);

/** A start that fails with one of these shows a mistake in the program, whatever the faults are. */
const programCodes: ReadonlySet<string> = new Set([
  "MK_START_FAILED",
  "MK_SERVICE_INVALID",
  "MK_NOT_COMPILED",
  "MK_VALUE_NOT_PERSISTENT",
  "MK_WRITE_OUTSIDE_TURN",
]);

export class SimulatedMachine {
  readonly name: string;
  clock: SimulatedClock;
  readonly diskFaults: DiskFaults;
  disk = new MemoryDisk();
  process: SimulatedProcess | undefined;
  /**
   * The kernel of the last process that has run a turn, whether it is still alive or not. It has the last state of the
   * node that anyone can have seen.
   */
  kernel: Kernel | undefined;
  #durable = 0;
  /** The node has left for ever. */
  hasDeparted = false;
  readonly counts = { starts: 0, deaths: 0, powerLosses: 0, deathsInRecovery: 0 };
  readonly #crashNote = new SimulatedCrashNote();
  readonly #ports: MachinePorts;
  readonly #listener: TapListener;
  #incarnations = 0;
  /** The last process that was asked to move. */
  #moving: SimulatedProcess | undefined;
  #death: Death | undefined;
  /** For each of the next starts, the operation before which that process crashes. */
  #again: readonly number[] = [];
  /** There are no more faults: a process that dies now has a bug. */
  isHealed = false;

  constructor(ports: MachinePorts) {
    this.#ports = ports;
    this.name = ports.name;
    this.clock = new SimulatedClock(ports.timeline, ports.clockSetting());
    this.diskFaults = new DiskFaults(ports.timeline.choices, ports.minSyncMs, ports.maxSyncMs);
    this.#listener = ports.listener(this);
    if (!ports.isLogRead) this.disk.isUnread = (path) => segment.test(path);
  }

  /** The last turn that the log has ever reported durable. */
  get durable(): number {
    return this.#ports.hasDisk ? this.#durable : (this.kernel?.view.durable ?? 0);
  }

  get isReady(): boolean {
    return this.process?.isReady === true && !this.process.isDead;
  }

  /** A process that takes requests. */
  reached(): SimulatedProcess | undefined {
    return this.isReady ? this.process : undefined;
  }

  start(): void {
    if (this.process !== undefined || this.hasDeparted) return;
    this.process = this.makeProcess();
    this.run(this.process);
  }

  protected makeProcess(): SimulatedProcess {
    this.counts.starts++;
    const { timeline, app, tampering } = this.#ports;
    const [dieAt, ...again] = this.#again;
    const process: SimulatedProcess = this.newProcess({
      ...this.#ports,
      app: tampering?.deployed?.(this.name, app) ?? app,
      disk: this.disk,
      diskFaults: this.diskFaults,
      crashNote: this.#crashNote.open(),
      clock: this.clock,
      listener: this.#listener,
      newIncarnation: () => this.#newIncarnation(),
      becameDurable: (turn) => {
        if (turn < this.#durable)
          this.#ports.violated(
            "K7 watermarks are monotone",
            `turn ${turn} of ${this.name} became durable after ${this.#durable}`,
          );
        this.#durable = Math.max(this.#durable, turn);
      },
      dies: () => this.#dies(process),
      stopped: (error) => this.stopped(process, error),
    });
    if (dieAt !== undefined && !this.isHealed) {
      process.dieAt = dieAt;
      this.#death = { power: timeline.choices.choose(2, "death again") === 0 ? undefined : "some", downMs: 5, again };
      this.#again = [];
    }
    timeline.note(this.name, "starts");
    return process;
  }

  protected newProcess(ports: ProcessPorts): SimulatedProcess {
    return new SimulatedProcess(ports);
  }

  /** False once the process has been removed. */
  protected has(process: SimulatedProcess): boolean {
    return this.process === process;
  }

  /** Whether a fault explains why the process has stopped with this error code. */
  protected mayStopWith(code: string, _process: SimulatedProcess): boolean {
    return diskCodes.has(code) && (this.diskFaults.met || this.disk.capacityBytes < Infinity);
  }

  protected run(process: SimulatedProcess): void {
    try {
      process.start();
    } catch (error) {
      if (error instanceof SimulatedCrash || process.isDead) return;
      process.isDead = true;
      if (error instanceof MaceKenError && programCodes.has(error.code)) throw error;
      this.stopped(process, error);
    }
  }

  #newIncarnation(): string {
    return `${this.name}-${++this.#incarnations}`;
  }

  /** A copy of the node's data, from which `restore` can go on. */
  backup(): MemoryDisk {
    return this.disk.restart();
  }

  /** The process is killed, and the node starts with the data of the backup. Its peers learn that it has lost data. */
  restore(backup: MemoryDisk, downMs?: number): void {
    this.replaceDisk(restoredDisk(backup, this.#newIncarnation()), "is restored from a backup", downMs);
  }

  /** The process dies before its n-th operation from now, or after `idleMs` if it does not perform that many. */
  dieSoon(death: Death, operations: number): void {
    const { process } = this;
    if (process === undefined || process.isDead) return;
    this.#death = death;
    process.dieAt = process.operations + operations;
    this.#ports.timeline.after(idleMs, process, () => {
      if (this.#death !== death || this.isHealed) return;
      process.isDead = true;
      this.#dies(process);
    });
  }

  /** Cancels faults that have not happened yet. */
  heal(): void {
    this.isHealed = true;
    this.#again = [];
    this.diskFaults.heal();
    this.disk.capacityBytes = Infinity;
    if (this.process !== undefined) this.process.dieAt = Infinity;
    else this.start();
  }

  /** The node leaves and does not come back. */
  depart(): void {
    this.hasDeparted = true;
    const { process } = this;
    if (process === undefined) return;
    process.isDead = true;
    this.removeProcess(process, true);
  }

  #dies(process: SimulatedProcess): void {
    const death = this.#death ?? { power: undefined, downMs: 10, again: [] };
    this.#death = undefined;
    this.counts.deaths++;
    if (!process.isReady) this.counts.deathsInRecovery++;
    // The code of the dead process is still on the stack, so the rest has to wait for the next event.
    this.#ports.timeline.after(0, undefined, () => {
      if (!this.has(process)) return;
      this.#ports.timeline.note(
        this.name,
        death.power === undefined
          ? "dies"
          : `loses power: of ${this.disk.unsynced.length} unsynced operations is left: ${death.power}`,
      );
      if (death.power !== undefined) this.counts.powerLosses++;
      this.removeProcess(process, death.power !== undefined);
      this.disk =
        death.power === undefined
          ? this.disk.restart()
          : this.disk.crash(keepAfterPowerLoss(this.#ports.timeline.choices, death.power, this.disk.unsynced.length));
      this.#again = death.again;
      this.#ports.timeline.after(death.downMs, undefined, () => this.start());
    });
  }

  /** Handles a process that has stopped with an error. That is a violation unless a fault explains it. */
  protected stopped(process: SimulatedProcess, error: unknown): void {
    if (!this.mayStopWith(error instanceof MaceKenError ? error.code : "", process)) {
      const property = error instanceof AssertionFailure ? "no assertion fails" : "a node stops only for its disk";
      this.#ports.violated(property, `${this.name}: ${stackOf(error) ?? nameAndMessageOf(error)}`, error);
      return;
    }
    this.#startAgain(process, `stops: ${nameAndMessageOf(error)}`);
  }

  #startAgain(process: SimulatedProcess, why: string, downMs = restartAfterFaultMs): void {
    this.#ports.timeline.after(0, undefined, () => {
      if (!this.has(process)) return;
      this.#ports.timeline.note(this.name, why);
      this.removeProcess(process, false);
      this.disk = this.disk.restart();
      this.#ports.timeline.after(downMs, undefined, () => this.start());
    });
  }

  /** The process stops cleanly, and another one goes on with its data. */
  move(downMs: number): void {
    const { process } = this;
    if (process === undefined || !this.isReady || this.#moving === process) return;
    this.#moving = process;
    this.stop(process, downMs);
  }

  /**
   * Stops the process cleanly, as an operator or a successor would, and starts another one. This is asynchronous, so
   * the world must let promises settle between its events.
   */
  stop(process: SimulatedProcess, downMs?: number): void {
    if (!process.isReady) return;
    process.stop().then(
      () => {
        if (process.isDead) return;
        process.isDead = true;
        this.#startAgain(process, "has stopped cleanly", downMs);
      },
      (error: unknown) =>
        process.orFail(() => {
          throw error;
        }),
    );
  }

  protected removeProcess(process: SimulatedProcess, withMachine: boolean): void {
    if (this.process === process) this.process = undefined;
    this.#ports.network.died(process.transport, withMachine);
    this.#ports.ended(process);
  }

  /** Kills the process, if there is one. The node stays down until it is started. */
  kill(): void {
    const { process } = this;
    if (process === undefined) return;
    process.isDead = true;
    this.removeProcess(process, false);
    this.disk = this.disk.restart();
  }

  /** Replaces the disk without the node's knowledge. */
  replaceDisk(disk: MemoryDisk, what: string, downMs = 10): void {
    this.kill();
    this.disk = disk;
    this.#durable = 0;
    this.#ports.timeline.note(this.name, what);
    this.#ports.timeline.after(downMs, undefined, () => this.start());
  }
}

/**
 * Does what `maceken restore --run-effects` does, on simulated disks. The node goes on from the backup as a new incarnation, so its peers
 * learn that it has lost what came after. The backup does not change.
 */
export function restoredDisk(backup: MemoryDisk, incarnation: string): MemoryDisk {
  const disk = backup.crash(() => true);
  const manifest = disk.kind(dataPath) === null ? null : readManifest(disk, dataPath);
  // A node that was not born yet has nothing to go on from.
  if (manifest?.born === true) writeManifest(disk, dataPath, { ...manifest, restoredAs: incarnation });
  return disk;
}

/**
 * In the crash note a process writes down what it is running, so that the next one knows what may have killed it. The
 * note outlives the processes, and only the latest of them writes it.
 */
export class SimulatedCrashNote {
  #running: Ending | undefined;
  #latest: CrashNote | undefined;

  /** Opens the note for one process. Its first access finds what earlier processes wrote, and makes it the latest process. */
  open(): CrashNote {
    let found: { readonly death: Ending | undefined } | undefined;
    const take = (): Ending | undefined => {
      const death = this.#running;
      this.#running = undefined;
      this.#latest = note;
      found = { death };
      return death;
    };
    const note: CrashNote = {
      get found() {
        return found === undefined ? take() : found.death;
      },
      write: (running) => {
        if (this.#latest === note) this.#running = running;
      },
    };
    return note;
  }
}
