/** Builds the input of deployment-rules.ts, for a parent with a directory and for one of several machines. */
import type { DeploymentStage, MachineState } from "../../node/discovery/machines-table.ts";
import type { DeploymentView } from "./deployment-rules.ts";
import type { PlacedPart } from "./placement.ts";

/** The parent of the old version in a directory, as the new one knows it. */
export interface OldParentState {
  readonly isAlive: boolean;
  /** Whether the old parent runs the new version itself if the new parent ends halfway. */
  readonly canFinish: boolean;
}

export interface DirectoryView {
  /** The stages of the new processes that do not own their part yet. */
  readonly stages: ReadonlyMap<number, DeploymentStage>;
  /** Undefined if no process ran the node. */
  readonly old: OldParentState | undefined;
  readonly changesVersion: boolean;
  readonly hasCommitted: boolean;
  readonly isHeld: boolean;
}

export function deploymentInDirectory(view: DirectoryView): Omit<DeploymentView, "isOverdue"> {
  const { stages, old, changesVersion, hasCommitted, isHeld } = view;
  // A restart of the same version is no deployment: each part answers as soon as it can.
  const isRestart = old === undefined && !changesVersion;
  return {
    pending: stages,
    own: stages,
    moves: [...stages.keys()],
    isDecided: hasCommitted || isRestart,
    isHeld,
    hasPredecessor: old?.isAlive === true,
  };
}

/** Whether the new parent may end with an error. It may not if a part that could run would then be left without a process. */
export function mayGiveUpInDirectory({ old, hasCommitted }: DirectoryView): boolean {
  return old === undefined || !hasCommitted || (old.isAlive && old.canFinish);
}

/** The stages in which a new process has begun to take its part, the furthest first. */
const advanced: readonly DeploymentStage[] = ["committed", "prepared", "pausing"];

/** `machines` are the living machines, including `own`. */
export function deploymentAmong(
  own: MachineState,
  machines: readonly MachineState[],
  parts: readonly PlacedPart[],
): Omit<DeploymentView, "isOverdue"> {
  const sameVersion = machines.filter(({ version, isLeaving }) => version === own.version && !isLeaving);
  const older = machines.filter(({ version }) => version !== own.version);
  const stageOf = ({ index, target }: PlacedPart): DeploymentStage =>
    advanced.find((stage) => sameVersion.some(({ stages }) => stages?.[index] === stage)) ??
    (target?.version === own.version ? target.stages?.[index] : undefined) ??
    "loading";
  const pending = parts.filter(({ version = own.version }) => version !== own.version);
  // A machine that leaves, or that a higher version has overtaken, must not change any part.
  const isWithdrawn = own.isLeaving || parts.some(({ target }) => target !== undefined && target.version > own.version);
  return {
    pending: new Map(pending.map((part) => [part.index, stageOf(part)])),
    own: new Map(isWithdrawn ? [] : Object.entries(own.stages ?? {}).map(([index, stage]) => [Number(index), stage])),
    moves: parts.filter(({ target }) => target === own).map(({ index }) => index),
    isDecided: pending.length < parts.length,
    isHeld: sameVersion.some(({ isHolding }) => isHolding === true),
    hasPredecessor: older.length > 0,
  };
}
