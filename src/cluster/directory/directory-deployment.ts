/**
 * Runs a deployment in a directory: brings all parts to the processes of one version. That happens at a start, with
 * --take-over, and when the deployment of a parent that has ended must be finished.
 *
 * A *parent* is the process that supervises one child for each part. rules/deployment-rules.ts decides each step.
 */
import { Deployer } from "../parts/deployer.ts";
import type { Launch } from "../parts/launch.ts";
import type { PartProcesses } from "../parts/part-processes.ts";
import {
  deploymentInDirectory,
  type DirectoryView,
  mayGiveUpInDirectory,
  type OldParentState,
} from "../rules/deployment-views.ts";
import { mixedVersionsRemedy } from "../rules/mixed-versions.ts";
import { readNotedVersion, writeNotedVersion } from "./version-file.ts";

/** The parent that runs the parts until they have moved. */
export interface OldVersion extends OldParentState {
  /** Tells the old parent that the first part is about to change its version. */
  commit(launch: Launch): void;
  /** Tells the old parent not to restart this part. */
  take(index: number): void;
}

export interface DirectoryDeploymentOptions {
  readonly directory: string;
  readonly processes: PartProcesses;
  /** Undefined if no process runs the node. */
  readonly old: OldVersion | undefined;
  /** Whether another parent has already changed some parts. */
  readonly isResumed: boolean;
  /** Whether the operator holds the deployment back with --hold. */
  isHeld(): boolean;
}

export class DirectoryDeployment {
  hasCommitted: boolean;
  readonly #options: DirectoryDeploymentOptions;
  readonly #deployer: Deployer;
  /** The version that all parts had at the start, if that is known. */
  readonly #commonVersion: number | undefined;

  constructor(options: DirectoryDeploymentOptions) {
    const noted = readNotedVersion(options.directory);
    this.#options = options;
    this.#deployer = new Deployer(options.processes);
    this.#commonVersion = noted?.isMixed === false ? noted.version : undefined;
    this.hasCommitted = options.isResumed;
    if (noted?.isMixed === true) this.#expectMixed(noted.version);
  }

  /** Resolves when every part has its owner among the new processes. */
  async run(): Promise<void> {
    const { directory, processes } = this.#options;
    const stopStepping = processes.onChange(() => this.#step());
    this.startProcesses();
    await processes.until(() => processes.ownsAll);
    stopStepping();
    processes.remedyIfMixed = undefined;
    writeNotedVersion(directory, { version: processes.launched.version!, isMixed: false });
  }

  /** Starts a new process for each part that has none. */
  startProcesses(): void {
    const { processes, old } = this.#options;
    const { takeBack } = processes.launched.options;
    for (const slot of processes.slots) slot.start({ deploys: true, takeOver: old !== undefined, takeBack });
  }

  #step(): void {
    const { processes } = this.#options;
    if (processes.isLeaving) return;
    this.#deployer.step(deploymentInDirectory(this.#view), (index) => this.#beforeCommit(index));
    processes.mayGiveUp &&= mayGiveUpInDirectory(this.#view);
  }

  get #view(): DirectoryView {
    const { old, isHeld } = this.#options;
    const { stages } = this.#deployer;
    return { stages, old, changesVersion: this.#changesVersion, hasCommitted: this.hasCommitted, isHeld: isHeld() };
  }

  get #changesVersion(): boolean {
    return this.#commonVersion === undefined || this.#commonVersion !== this.#options.processes.launched.version;
  }

  #beforeCommit(index: number): void {
    const { directory, processes, old } = this.#options;
    const { launched } = processes;
    if (!this.hasCommitted && this.#changesVersion) {
      writeNotedVersion(directory, { version: launched.version!, isMixed: true });
      this.#expectMixed(launched.version!);
    }
    if (!this.hasCommitted) old?.commit(launched);
    this.hasCommitted = true;
    old?.take(index);
  }

  #expectMixed(version: number): void {
    const { processes, old } = this.#options;
    processes.remedyIfMixed = mixedVersionsRemedy(version, old === undefined ? "stopped" : "running");
  }
}
