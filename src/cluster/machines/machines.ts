/**
 * Cluster membership for a node whose log is in a database. This `maceken run --parts` publishes its state with each
 * heartbeat, reads that of the other machines, and starts and stops processes as the tables in rules/ say. It does
 * nothing while the database is away. Failover does not depend on it, because a standby takes over by itself.
 */
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import { hostName, nameOfProcess } from "../../database/claim.ts";
import { isOutage } from "../../database/failures.ts";
import {
  type DeploymentStage,
  type Machine,
  MachinesTable,
  type MachineState,
  type Published,
} from "../../node/discovery/machines-table.ts";
import { claimPartsInDatabase, partsInDatabase } from "../../node/discovery/parts-table.ts";
import { Deployer } from "../parts/deployer.ts";
import type { PartProcesses } from "../parts/part-processes.ts";
import { deploymentAmong } from "../rules/deployment-views.ts";
import { remedyOfVersions } from "../rules/mixed-versions.ts";
import { Stepper, type Steps } from "../rules/stepper.ts";
import { admit, type Applicant } from "./admission.ts";
import { MachineNotes } from "./machines-notes.ts";
import { processExists } from "../../system/processes.ts";
import { Pause } from "../../node/process/node-time.ts";

const heartbeatMs = 500;
/** The heartbeat interval while parts are being handed over. */
const busyHeartbeatMs = 150;
/** The heartbeat interval while a deployment has paused parts, because requests wait for each round. */
const pausedHeartbeatMs = 25;
const delaysRequests: ReadonlySet<DeploymentStage> = new Set(["settling", "settled", "pausing", "prepared"]);
/**
 * How long a leaving machine waits for others to load its parts. Supervisors kill after 30 s, and the machine's
 * processes still have to stop.
 */
const handOverMs = 20_000;
/** How long a leaving machine waits for the database. If its row stays, the others consider the machine lost. */
const leaveTimeoutMs = 2_000;

export interface PlacingOptions extends Applicant {
  readonly processes: PartProcesses;
  /** Whether the operator holds a deployment back with --hold. */
  isHeld(): boolean;
  /** Called with the names of the other machines that own parts, for use in messages. */
  onOwners(names: readonly string[]): void;
}

/**
 * Resolves when this machine has joined. No process has been started if it fails. Errors: those of `admit`,
 * MK_PARTS_DIFFER, MK_DATABASE_UNAVAILABLE.
 */
export async function placeParts(options: PlacingOptions): Promise<OwnMachine> {
  const { url, name, processes } = options;
  // The first part would refuse a wrong number of parts too, but by then the other machines would count on this one.
  const stored = await partsInDatabase(url, name);
  if (stored !== undefined) await claimPartsInDatabase(url, name, processes.count);
  const table = new MachinesTable(url, name);
  try {
    for (const machine of (await table.read()).machines) if (hasEndedHere(machine)) await table.markLost(machine.id);
    const machine = new OwnMachine(options, table, await admit(options, processes.count, table));
    // A machine that is told to stop must not begin a deployment.
    if (!options.signal.aborted) await machine.join();
    return machine;
  } catch (error) {
    table.close();
    throw error;
  }
}

/**
 * Recognizes the former row of a restarted machine, which then need not wait until that row counts as lost. In a
 * container the process has the same pid again.
 */
function hasEndedHere({ host, pid }: Machine): boolean {
  return host === hostName && (pid === process.pid || !processExists(pid));
}

export class OwnMachine {
  readonly #options: PlacingOptions;
  readonly #table: MachinesTable;
  readonly #stepper: Stepper;
  readonly #deployer: Deployer;
  readonly #notes: MachineNotes;
  readonly #indexes: readonly number[];
  #takesBack: boolean;
  #isLeaving = false;
  #isOver = false;
  #hasSuccessor = false;
  #heartbeatMs = heartbeatMs;
  #hasChanged = false;
  #lastErrorMessage = "";
  /** The loop of heartbeats; undefined if this machine has not joined. */
  #running: Promise<void> | undefined;
  readonly #pause = new Pause();
  #stepped: () => void = () => {};

  constructor(options: PlacingOptions, table: MachinesTable, takesBack: boolean) {
    this.#options = options;
    this.#table = table;
    this.#takesBack = takesBack;
    this.#stepper = new Stepper(options.processes.count);
    this.#deployer = new Deployer(options.processes);
    this.#notes = new MachineNotes(options.name, options.onNote);
    this.#indexes = Array.from({ length: options.processes.count }, (_, index) => index);
  }

  async join(): Promise<void> {
    this.#options.processes.onChange(() => this.#changed());
    await this.#round();
    this.#running = this.#run();
  }

  /** Gives this machine's parts to other machines that can run them. The remaining processes keep running. */
  async handOver(): Promise<void> {
    if (this.#running === undefined) return;
    const { name, onNote } = this.#options;
    this.#isLeaving = true;
    this.#changed();
    const timeoutMs = handOverMs + this.#options.processes.effectGraceMs;
    const untilMs = performance.now() + timeoutMs;
    const left = (): number[] => (this.#hasSuccessor ? this.#options.processes.having("owning") : []);
    // One more round is needed, because another machine may have joined a moment ago.
    await Promise.race([
      new Promise<void>((resolve) => (this.#stepped = resolve)),
      delay(leaveTimeoutMs, undefined, { ref: false }),
    ]);
    while (left().length > 0 && performance.now() < untilMs) await delay(busyHeartbeatMs);
    if (left().length === 0) return;
    const message = `these parts of ${name} could not be handed over in ${timeoutMs / 1000} s, and stop now: ${left().join(", ")}`;
    onNote({ level: "warn", message });
  }

  /** Call this when all processes have ended. */
  async close(): Promise<void> {
    this.#isOver = true;
    this.#changed();
    const removed = this.#running?.then(() => this.#table.remove(this.#table.id)).catch(() => {});
    await Promise.race([removed, delay(leaveTimeoutMs, undefined, { ref: false })]);
    this.#table.close();
  }

  #changed(): void {
    this.#hasChanged = true;
    this.#pause.end();
  }

  async #run(): Promise<void> {
    do {
      if (!this.#hasChanged) await this.#pause.for(this.#heartbeatMs);
      // A last round runs after the end, so that the versions of this machine's parts are recorded.
      await this.#round().catch((error: unknown) => this.#failed(error));
    } while (!this.#isOver);
  }

  /** Reports an error of a round, except an outage, which the parts report themselves. */
  #failed(error: unknown): void {
    this.#heartbeatMs = heartbeatMs;
    if (!(error instanceof MaceKenError)) throw error;
    if (isOutage(error.cause ?? error) || error.message === this.#lastErrorMessage) return;
    this.#lastErrorMessage = error.message;
    const { code, message, remedy } = error;
    this.#options.onNote({ level: "warn", code, message: `no parts can move: ${message}`, fields: { remedy } });
  }

  async #round(): Promise<void> {
    const table = this.#table;
    this.#hasChanged = false;
    await table.heartbeat(this.#state());
    const askedMs = performance.now();
    const published = await table.read();
    const ownerless = this.#indexes.filter(
      (index) => !published.machines.some(({ owns, isLost }) => !isLost && owns.includes(index)),
    );
    await this.#noteVersions(published, ownerless);
    const signs = await table.signsOf(ownerless);
    this.#lastErrorMessage = "";
    const nowMs = performance.now();
    // The time of the query counts as silence, because its answer may have been delayed.
    const machines = published.machines.map((each) => ({ ...each, silentMs: each.silentMs + nowMs - askedMs }));
    const view = {
      ...published,
      machines,
      signs,
      own: this.#state(),
      stopping: this.#options.processes.having("stopping"),
    };
    const steps = this.#stepper.next(view, nowMs);
    if (steps === undefined) return;
    this.#notes.note(view, steps);
    const owners = steps.machines.filter((each) => each !== view.own && each.owns.length > 0);
    this.#options.onOwners(owners.map(({ id }) => nameOfProcess(id)));
    this.#applySteps(steps);
    this.#stepped();
    if (this.#stepper.isSteady(nowMs)) await table.forget(published);
  }

  async #noteVersions({ machines, versions }: Published, ownerless: readonly number[]): Promise<void> {
    const { version, processes } = this.#options;
    // A machine may have died between the upgrade of a part and its next heartbeat.
    const outdated = ownerless.filter((index) => processes.outdated.has(index));
    processes.outdated.clear();
    // A version that is too low is corrected by the next refusal. One that is too high would skip a deployment.
    const higher = machines.map((each) => each.version).filter((each) => each > version);
    const newer = higher.length === 0 ? version + 1 : Math.min(...higher);
    if (outdated.length > 0) await this.#table.noteVersion(outdated, newer, false);
    // --take-back-from counts once: it must not undo a later deployment.
    this.#takesBack &&=
      [...versions.values()].some((each) => each > version) &&
      !machines.some((each) => each.version > version && !each.isLost);
    const differs = (noted = -Infinity): boolean => (this.#takesBack ? noted !== version : noted < version);
    const parts = processes.having("owning").filter((index) => differs(versions.get(index)));
    if (parts.length > 0) await this.#table.noteVersion(parts, version, this.#takesBack);
  }

  #applySteps({ parts, machines, start, stop, give, deploy }: Steps): void {
    const { processes, version } = this.#options;
    const { slots } = processes;
    const own = machines.find(({ id }) => id === this.#table.id)!;
    this.#hasSuccessor = machines.some((each) => each !== own && !each.isLeaving && each.version >= version);
    processes.remedyIfMixed = remedyOfVersions(parts.flatMap((part) => part.version ?? []));
    const deployment = deploymentAmong(own, machines, parts);
    this.#deployer.step(deployment, () => {
      processes.mayGiveUp = false;
    });
    const isMoving = parts.some(({ owner, target }) => owner !== target);
    const isPaused = [...deployment.pending.values()].some((stage) => delaysRequests.has(stage));
    this.#heartbeatMs = isPaused ? pausedHeartbeatMs : isMoving ? busyHeartbeatMs : heartbeatMs;
    for (const index of [...stop, ...deploy, ...give.map((part) => part.index)]) void slots[index]!.stop();
    for (const index of start) slots[index]!.start();
    for (const index of deploy) slots[index]!.start({ deploys: true, takeOver: true, takeBack: this.#takesBack });
  }

  #state(): MachineState {
    const { version, processes, isHeld } = this.#options;
    return {
      id: this.#table.id,
      version,
      owns: processes.having("owning"),
      follows: processes.having("following"),
      starts: processes.having("starting"),
      isLeaving: this.#isLeaving,
      takesBack: this.#takesBack,
      stages: Object.fromEntries(this.#deployer.stages),
      isHolding: isHeld(),
    };
  }
}
