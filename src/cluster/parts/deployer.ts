/**
 * The coordinator of a deployment's two-phase commit: carries out what rules/deployment-rules.ts says for the new processes of one
 * parent, and informs the operator.
 */
import type { DeploymentStage } from "../../node/discovery/machines-table.ts";
import { type DeploymentStep, deploymentSteps, type DeploymentView } from "../rules/deployment-rules.ts";
import type { PartProcesses } from "./part-processes.ts";

/**
 * How long old processes may be paused, in addition to the time that the first turns took on copies. The old processes
 * wait a little longer (node/handover/old-process.ts).
 */
const pauseTimeoutMs = 8_000;
/** This is added to the expected duration of the first turns that the new processes are told. */
const allowanceMs = 1_000;
/** A first turn may take this many times as long as on a copy. */
const slowdown = 4;
/** After this time the operator is told for which parts a deployment waits. */
const slowLoadMs = 15_000;

export class Deployer {
  readonly #processes: PartProcesses;
  readonly #startedMs = performance.now();
  /** Set while old processes are paused. */
  #pause: NodeJS.Timeout | undefined;
  #isOverdue = false;
  readonly #noted = new Set<"held" | "slow">();

  constructor(processes: PartProcesses) {
    this.#processes = processes;
    setTimeout(() => processes.changed(), slowLoadMs + 100).unref();
  }

  /** The stages of this parent's new processes. */
  get stages(): Map<number, DeploymentStage> {
    return new Map(this.#processes.slots.flatMap(({ index, stage }) => (stage === undefined ? [] : [[index, stage]])));
  }

  /** Call this after each change. `beforeCommit` is called with each part that is about to change. */
  step(view: Omit<DeploymentView, "isOverdue">, beforeCommit: (index: number) => void = () => {}): void {
    if (![...view.own.values()].some((stage) => stage === "pausing" || stage === "prepared")) this.#endPause();
    const steps = deploymentSteps({ ...view, isOverdue: this.#isOverdue });
    const having = (action: DeploymentStep["action"]): number[] =>
      steps.filter((step) => step.action === action).map(({ index }) => index);
    const { slots } = this.#processes;
    for (const index of having("commit")) if (view.pending.has(index)) beforeCommit(index);
    for (const index of having("commit")) slots[index]!.commit();
    for (const index of having("settle")) slots[index]!.settle();
    for (const index of having("open")) this.#open(index, view.pending.size);
    this.#abort(steps.filter(({ action }) => action === "abort"));
    if (view.own.size > 0 && !view.isDecided) this.#noteWaiting(view);
  }

  #open(index: number, partCount: number): void {
    const { slots } = this.#processes;
    // On few processors the first turns run one after another.
    const firstTurnsMs = partCount * Math.max(...slots.map(({ run }) => run?.rehearsedMs ?? 0));
    const slot = slots[index]!;
    slot.open(firstTurnsMs + allowanceMs);
    if (slot.stage !== "pausing" || this.#pause !== undefined) return;
    const expire = (): void => {
      this.#isOverdue = true;
      this.#processes.changed();
    };
    this.#pause = setTimeout(expire, pauseTimeoutMs + slowdown * firstTurnsMs).unref();
  }

  #endPause(): void {
    clearTimeout(this.#pause);
    this.#pause = undefined;
    this.#isOverdue = false;
  }

  #abort(steps: readonly DeploymentStep[]): void {
    if (steps.length === 0) return;
    this.#processes.host.onNote({ level: "warn", message: `the deployment is tried again: ${steps[0]!.reason}` });
    for (const { index } of steps) {
      const slot = this.#processes.slots[index]!;
      slot.run!.isOverdue = this.#isOverdue;
      void slot.restart();
    }
  }

  #noteWaiting({ pending, isHeld }: Omit<DeploymentView, "isOverdue">): void {
    const loading = [...pending.keys()].filter((index) => pending.get(index) === "loading");
    const deployment = `the deployment of version ${this.#processes.launched.version}`;
    if (isHeld && loading.length === 0 && !this.#noted.has("held")) {
      this.#noted.add("held");
      const remedy = "Send SIGUSR2 to the process that has --hold to go on, or stop the new version to abort.";
      const message = `${deployment} has been tried on all parts, and is held back: no part has changed`;
      this.#processes.host.onNote({ level: "info", message, fields: { remedy, pid: process.pid } });
    } else if (loading.length > 0 && performance.now() - this.#startedMs > slowLoadMs && !this.#noted.has("slow")) {
      this.#noted.add("slow");
      const which = `${loading.length === 1 ? "part" : "parts"} ${loading.join(", ")}`;
      const message = `${deployment} waits for ${which} to load: no part has changed, and a stop aborts it`;
      this.#processes.host.onNote({ level: "info", message });
    }
  }
}
