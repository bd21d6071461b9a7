/**
 * Machines that place the parts of a node, in virtual time. Each runs the real `Stepper` on rows that are late by a random time. Processes
 * load for a random time, and take a part over by the rules of a standby.
 */
import assert from "node:assert/strict";
import { Stepper } from "#maceken/cluster/rules/stepper.js";
import { deploymentSteps } from "#maceken/cluster/rules/deployment-rules.js";
import { deploymentAmong } from "#maceken/cluster/rules/deployment-views.js";
import { type DeploymentStage, lostMs, type MachineState } from "#maceken/node/discovery/machines-table.js";

const tickMs = 50;
const leaseMs = 1_000;

interface Process {
  state: "starting" | "following" | "owning" | "stopping";
  /** When it has loaded, or ended. */
  dueMs: number;
  hasSeenOwner: boolean;
  /** Set while it takes part in a deployment. */
  stage: DeploymentStage | undefined;
}

export interface Parent {
  readonly id: string;
  readonly version: number;
  readonly stepper: Stepper;
  readonly processes: Map<number, Process>;
  takesBack: boolean;
  isLeaving: boolean;
  nextMs: number;
  /** What it has read, and not acted on yet. */
  read?: Map<string, Row> | undefined;
}

interface Row {
  readonly state: MachineState;
  readonly beatMs: number;
}

interface Log {
  owner: Process | undefined;
  /** The process that has paused the owner. */
  prepared?: Process | undefined;
  freeMs: number;
  wasStopped: boolean;
  version: number | undefined;
  beats: number;
}

export class PlacementWorld {
  readonly parents = new Set<Parent>();
  readonly logs: Log[];
  /** Since `reset`. */
  counts = { moves: 0, starts: 0, stops: 0, longestGapMs: 0, mostGaps: 0 };
  isDatabaseAway = false;
  readonly #rows = new Map<string, Row>();
  readonly versions = new Map<number, number>();
  readonly #random: () => number;
  #nowMs = 0;
  #born = 0;

  constructor(count: number, random: () => number) {
    this.#random = random;
    const log = { owner: undefined, freeMs: 0, wasStopped: true, version: undefined, beats: 0 };
    this.logs = Array.from({ length: count }, () => ({ ...log }));
  }

  join(version = 1, takesBack = false): Parent {
    const id = `${++this.#born}@host ${this.#between(0, 2 ** 30)}`;
    const stepper = new Stepper(this.logs.length);
    const parent: Parent = { id, version, stepper, takesBack, isLeaving: false, nextMs: 0, processes: new Map() };
    this.parents.add(parent);
    return parent;
  }

  kill(parent: Parent): void {
    this.parents.delete(parent);
    for (const [index, process] of parent.processes) this.#release(this.logs[index]!, process, false);
  }

  reset(): void {
    this.counts = { moves: 0, starts: 0, stops: 0, longestGapMs: 0, mostGaps: 0 };
  }

  run(seconds: number): void {
    for (const endMs = this.#nowMs + seconds * 1000; this.#nowMs < endMs; this.#nowMs += tickMs) {
      if (this.isDatabaseAway) continue;
      for (const parent of [...this.parents].sort(() => this.#random() - 0.5)) {
        for (const [index, process] of parent.processes) this.#advance(parent, index, process);
        if (this.#nowMs >= parent.nextMs) this.#round(parent);
      }
      const gaps = this.logs.filter(({ owner, version }) => owner === undefined && version !== undefined);
      this.counts.mostGaps = Math.max(this.counts.mostGaps, gaps.length);
      for (const log of this.logs) if (log.owner !== undefined) log.beats++;
    }
  }

  stateOf({ id, version, isLeaving, takesBack, processes }: Parent): MachineState {
    const [owns, follows, starts] = ["owning", "following", "starting"].map((state) => having(processes, state));
    const staged = [...processes].filter(([, { stage, state }]) => stage !== undefined && state !== "stopping");
    const stages = Object.fromEntries(staged.map(([index, { stage }]) => [index, stage!]));
    return { id, version, isLeaving, takesBack, stages, owns: owns!, follows: follows!, starts: starts! };
  }

  #between(least: number, most: number): number {
    return Math.floor(least + this.#random() * (most - least));
  }

  #release(log: Log, process: Process, wasStopped: boolean): void {
    if (log.prepared === process) log.prepared = undefined;
    if (log.owner === process) Object.assign(log, { owner: undefined, freeMs: this.#nowMs, wasStopped });
  }

  #advance(parent: Parent, index: number, process: Process): void {
    const log = this.logs[index]!;
    process.hasSeenOwner ||= log.owner !== undefined;
    if (this.#nowMs < process.dueMs || process.state === "owning") return;
    const { version = parent.version } = log;
    if (process.state === "stopping" || (version > parent.version && !parent.takesBack)) {
      if (process.state !== "stopping" && log.owner === undefined) this.#noteOutdated(parent, index);
      parent.processes.delete(index);
      return this.#release(log, process, true);
    }
    if (process.stage === "loading") process.stage = "loaded";
    if (process.stage === "settling") process.stage = "settled";
    if (process.stage === "pausing" && log.prepared === undefined) {
      log.prepared = process;
      process.stage = "prepared";
    }
    if (process.stage !== undefined && process.stage !== "committed") return;
    if (log.prepared === process) this.#handOver(log, index);
    if (log.owner === process) process.stage = undefined;
    process.state = log.owner === process ? "owning" : "following";
    if (log.prepared !== undefined) return;
    const mayTake = !process.hasSeenOwner || version === parent.version;
    if (log.owner !== undefined || !(log.wasStopped || (mayTake && this.#nowMs - log.freeMs > leaseMs))) return;
    if (log.version !== undefined) {
      this.counts.moves++;
      this.counts.longestGapMs = Math.max(this.counts.longestGapMs, this.#nowMs - log.freeMs);
    }
    Object.assign(log, { owner: process, version: parent.version });
    // On a busy machine the first turn may take long, and the process looks like one that loads.
    if (this.#random() < 0.1) Object.assign(process, { state: "starting", dueMs: this.#nowMs + 7_000 });
  }

  /** As in machines.ts: a refused start shows that a machine has died between the upgrade of a part and its next heartbeat. */
  #noteOutdated({ version }: Parent, index: number): void {
    const higher = [...this.parents].map((each) => each.version).filter((each) => each > version);
    const newer = higher.length === 0 ? version + 1 : Math.min(...higher);
    this.versions.set(index, Math.max(newer, this.versions.get(index) ?? 0));
  }

  #handOver(log: Log, index: number): void {
    for (const { processes } of this.parents) if (processes.get(index) === log.owner) processes.delete(index);
    Object.assign(log, { owner: undefined, prepared: undefined, freeMs: this.#nowMs, wasStopped: true });
  }

  /** Publishes and reads in one round, and acts in the next. */
  #round(parent: Parent): void {
    const { processes, read, version } = parent;
    const own = this.stateOf(parent);
    parent.nextMs = this.#nowMs + this.#between(0, 500);
    if (read === undefined) {
      this.#rows.set(own.id, { state: own, beatMs: this.#nowMs });
      parent.read = new Map(this.#rows);
      for (const index of own.owns)
        this.versions.set(index, parent.takesBack ? version : Math.max(version, this.versions.get(index) ?? 0));
      parent.takesBack &&= [...this.versions.values()].some((each) => each > version);
      return;
    }
    parent.read = undefined;
    const machines = [...read.values()].map(({ state, beatMs }) => {
      const silentMs = this.#nowMs - beatMs;
      return { ...state, host: "host", pid: 0, silentMs, isLost: silentMs > lostMs };
    });
    const signs = new Map(this.logs.map(({ beats }, index) => [index, String(beats)]));
    const view = { machines, versions: this.versions, signs, own, stopping: having(processes, "stopping") };
    const steps = parent.stepper.next(view, this.#nowMs);
    if (steps === undefined) return;
    const start = (index: number, deploys: boolean): void => {
      const dueMs = this.#nowMs + this.#between(300, 2_500);
      processes.set(index, { state: "starting", dueMs, hasSeenOwner: false, stage: deploys ? "loading" : undefined });
      this.counts.starts++;
    };
    for (const index of steps.start) {
      assert.ok(!processes.has(index));
      start(index, false);
    }
    const deployment = { ...deploymentAmong(own, steps.machines, steps.parts), isOverdue: false };
    for (const { index, action } of deploymentSteps(deployment)) {
      const process = processes.get(index)!;
      if (action === "abort") {
        this.#release(this.logs[index]!, process, true);
        start(index, true);
      } else if (action !== "wait")
        process.stage = ({ settle: "settling", open: "pausing", commit: "committed" } as const)[action];
    }
    for (const index of steps.deploy) {
      if (processes.has(index)) this.#release(this.logs[index]!, processes.get(index)!, true);
      start(index, true);
    }
    const last = steps.parts.filter(({ index, target }) => own.isLeaving && !target && own.owns.includes(index));
    for (const index of [...steps.stop, ...[...steps.give, ...last].map((part) => part.index)]) {
      Object.assign(processes.get(index)!, { state: "stopping", dueMs: this.#nowMs + this.#between(0, 300) });
      this.counts.stops++;
    }
    if (parent.isLeaving && processes.size === 0) {
      this.parents.delete(parent);
      this.#rows.delete(parent.id);
    }
  }
}

function having(processes: ReadonlyMap<number, Process>, state: string): number[] {
  return [...processes].filter(([, each]) => each.state === state).map(([index]) => index);
}
