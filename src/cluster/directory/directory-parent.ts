/**
 * The parent of `maceken run --parts --data`, apart from supervising its children. It locks the directory, so that a
 * second parent is refused or asks for a handover (two-parents.ts). If that parent ends halfway, this one finishes its
 * deployment.
 */
import { resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { ControlSocket } from "../../node/operators/control-socket.ts";
import { claimParts, requireOwnFolder, readParts, unclaimParts } from "../../node/discovery/parts-directory.ts";
import { RenewableLock } from "../../node/process/renewable-lock.ts";
import type { HttpAddresses, HttpPort } from "../../node/server/node-http.ts";
import type { Launch, RunOptions } from "../parts/launch.ts";
import type { PartProcesses } from "../parts/part-processes.ts";
import type { SharedPorts } from "../parts/shared-ports.ts";
import { mixedVersionsRemedy } from "../rules/mixed-versions.ts";
import { DirectoryDeployment, type OldVersion } from "./directory-deployment.ts";
import { awaitNewParent, FormerParent } from "./two-parents.ts";
import { readNotedVersion, writeNotedVersion } from "./version-file.ts";

/**
 * How long a part waits for a leftover process of an earlier parent, and how long a new parent waits for the old one's
 * lock.
 */
const lockTimeoutMs = 30_000;
/** The old parent stays for this time after the last part has moved, in case the new one ends just then. */
const probationMs = 1_000;

export interface DirectoryHost {
  /**
   * The processes of each version that this parent runs, the newest last. There are several only while the parent
   * finishes a deployment.
   */
  readonly generations: readonly PartProcesses[];
  readonly ports: SharedPorts;
  isHeld(): boolean;
  addGeneration(launch: Launch): PartProcesses;
  removeGeneration(processes: PartProcesses): Promise<void>;
  onNote(note: Note): void;
  /**
   * Opens the ports, except those that this process will inherit from the former parent. Returns the inherited ports.
   */
  listen(former?: HttpAddresses): Promise<HttpPort[]>;
  takenOver(): void;
  failed(error: unknown): void;
}

export class DirectoryParent {
  readonly #host: DirectoryHost;
  readonly #options: RunOptions;
  readonly #directory: string;
  readonly #lock: RenewableLock;
  /** Whether the directory had no parts before this process began, and its first part has not begun yet. */
  #isNew: boolean;
  #control: ControlSocket | undefined;
  /** Set until this parent has told the former one that the handover is complete. */
  #takeOver: { readonly former: FormerParent; readonly deployment: DirectoryDeployment } | undefined;
  /** Set from then on. */
  #former: FormerParent | undefined;
  /** Set while this parent finishes the deployment of another one. */
  #resumed: DirectoryDeployment | undefined;

  /** Errors: MK_DIRECTORY_UNUSABLE. */
  constructor(options: RunOptions, host: DirectoryHost) {
    this.#host = host;
    this.#options = options;
    this.#directory = resolve(options.data!);
    this.#lock = new RenewableLock(this.#directory);
    this.#isNew = readParts(this.#directory) === undefined;
  }

  /** How long a child waits for the lock of its part. */
  get childWaitMs(): number | undefined {
    const { waitForDirectoryMs } = this.#options;
    return this.#isNew ? waitForDirectoryMs : Math.max(waitForDirectoryMs ?? 0, lockTimeoutMs);
  }

  /** Resolves when all parts run here. Errors: those of a start. */
  async start(): Promise<void> {
    const processes = this.#host.generations[0]!;
    await (this.#isNew ? this.#create(processes) : this.#continue(processes));
    this.#lock.announce();
    await this.#awaitSuccessor();
  }

  #takeLock(): Promise<void> {
    return this.#lock.take(this.#options.waitForDirectoryMs, this.#host.onNote);
  }

  async #create(processes: PartProcesses): Promise<void> {
    await this.#host.listen();
    // Part 0 starts first, because it creates the directory or finds that the directory belongs to another node.
    processes.slots[0]!.start();
    await processes.until(() => processes.stateOf(0) === "owning");
    this.#isNew = false;
    await this.#takeLock();
    this.#lock.announce();
    for (const slot of processes.slots) slot.start();
    await processes.until(() => processes.ownsAll);
    writeNotedVersion(this.#directory, { version: processes.launched.version!, isMixed: false });
  }

  async #continue(processes: PartProcesses): Promise<void> {
    const { ports, listen, isHeld } = this.#host;
    const { name, takeOver, durable } = this.#options;
    const directory = this.#directory;
    claimParts(directory, name, processes.count);
    for (const { index } of processes.slots) requireOwnFolder(directory, name, index);
    const former = takeOver === true && durable !== false ? await FormerParent.reach(directory, ports) : undefined;
    if (former === undefined) await this.#takeLock();
    const inherited = await listen(former?.addresses);
    const deployment = new DirectoryDeployment({ directory, processes, old: former, isResumed: false, isHeld });
    const deployed = deployment.run();
    if (former === undefined) {
      this.#lock.announce();
      return deployed;
    }
    this.#takeOver = { former, deployment };
    former.onEnd(() => processes.changed());
    await processes.until(() => processes.having("owning").length > 0);
    await former.listen(ports, inherited);
    await deployed;
    processes.mayGiveUp = false;
    if (former.canFinish) await delay(probationMs);
    await processes.until(() => processes.ownsAll && !processes.isLeaving);
    this.#takeOver = undefined;
    this.#former = former;
    await former.done(() => this.#lock.take(lockTimeoutMs));
  }

  async #awaitSuccessor(): Promise<void> {
    const { generations, ports, onNote } = this.#host;
    try {
      this.#control = await awaitNewParent(this.#directory, {
        ports,
        began: () => this.#suspendDeployment(),
        take: (index) => this.#giveUpPart(index, generations),
        takenOver: (given) => void this.#takenOver(given).catch(this.#host.failed),
        leftAlone: (launch) => (launch === undefined ? this.#resumeOwnParts() : void this.#finishDeployment(launch)),
      });
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      const { code, message, remedy } = error;
      onNote({ level: "warn", code, message: `--take-over cannot reach this node: ${message}`, fields: { remedy } });
    }
  }

  /** Stops this parent's own deployment, because only one process at a time can take a part over. */
  #suspendDeployment(): void {
    for (const slot of this.#host.generations.at(-1)!.slots)
      if (slot.stage !== undefined && slot.stage !== "committed") void slot.stop();
  }

  #giveUpPart(index: number, generations: readonly PartProcesses[]): void {
    for (const slot of generations.map(({ slots }) => slots[index]!)) {
      if (slot.state === "starting") void slot.stop();
      else slot.release();
    }
  }

  /**
   * Called when the new parent has ended without sending its launch (the settings with which its version is started).
   * Either no part has changed, or that parent is of another release.
   */
  #resumeOwnParts(): void {
    const { generations, onNote } = this.#host;
    if (generations.at(-1)!.isLeaving) return;
    onNote({ level: "warn", message: "the process that was taking over has ended: this one goes on" });
    if (this.#resumed !== undefined) return this.#resumed.startProcesses();
    const processes = generations.at(-1)!;
    const noted = readNotedVersion(this.#directory);
    if (noted?.isMixed === true) processes.remedyIfMixed = mixedVersionsRemedy(noted.version, "running");
    for (const slot of processes.slots) slot.start();
  }

  /**
   * Called when the new parent has ended after the first part had changed. There is no way back, so this parent runs
   * the new code.
   */
  async #finishDeployment(launch: Launch): Promise<void> {
    const { generations, addGeneration, removeGeneration, onNote } = this.#host;
    const earlier = [...generations];
    if (earlier.at(-1)!.isLeaving) return;
    const where = `version ${launch.version} from ${resolve(launch.runtime!.cwd, launch.file)}`;
    const remedy = `Keep those files. Start version ${launch.version} with --take-over, so that the next restart has it too.`;
    const message = `the process that was taking over has ended halfway: this one finishes the deployment, and runs ${where}`;
    onNote({ level: "warn", message, fields: { remedy } });
    const processes = addGeneration(launch);
    processes.mayGiveUp = false;
    const old: OldVersion = {
      isAlive: true,
      canFinish: false,
      commit() {},
      take: (index) => this.#giveUpPart(index, earlier),
    };
    const options = { directory: this.#directory, processes, old, isResumed: true, isHeld: () => false };
    const deployment = new DirectoryDeployment(options);
    this.#resumed = deployment;
    await deployment.run();
    if (this.#resumed === deployment) this.#resumed = undefined;
    onNote({ level: "info", message: `all parts run version ${launch.version}` });
    await Promise.all(earlier.map(removeGeneration));
  }

  async #takenOver(given: () => Promise<void>): Promise<void> {
    for (const processes of this.#host.generations) processes.endSpare();
    await this.#release();
    for (const processes of [...this.#host.generations])
      await processes.until(() => processes.slots.every(({ run }) => run === undefined));
    await given();
    this.#host.takenOver();
  }

  async #release(): Promise<void> {
    const control = this.#control;
    this.#control = undefined;
    await control?.close();
    await this.#lock.release();
  }

  /** Call this when all children have ended. `isRefused` says that one of them has refused to start. */
  async close(isRefused: boolean): Promise<void> {
    if (this.#takeOver !== undefined) this.#noteUnfinished(this.#takeOver.former, this.#takeOver.deployment, isRefused);
    await this.#release();
    if (!isRefused) await this.#former?.leave();
    // The claim is undone so that the next start can choose another number of parts.
    if (isRefused && this.#isNew) await unclaimParts(this.#directory);
  }

  #noteUnfinished(former: FormerParent, { hasCommitted }: DirectoryDeployment, isRefused: boolean): void {
    const { onNote, generations } = this.#host;
    if (!hasCommitted) {
      if (!isRefused) onNote({ level: "info", message: "the deployment is aborted: no part has changed" });
    } else if (former.isAlive && former.canFinish) {
      onNote({ level: "warn", message: "parts have changed already: the old process finishes the deployment" });
    } else {
      const remedy = mixedVersionsRemedy(generations[0]!.launched.version!, "running");
      onNote({ level: "warn", message: "the deployment ends after parts have changed", fields: { remedy } });
    }
  }
}
