/**
 * The reconciliation rules: what one machine does about one part, so that the part gets to where placement.ts wants it.
 * A wrong step costs a move or a process, but never data, because the epoch of each log decides who owns it (K1).
 *
 * A part's *owner* is the machine that runs it now, and its *target* the one that should. A standby *follows* the part's log.
 */
import type { MachineState } from "../../node/discovery/machines-table.ts";
import { nearness, type PlacedPart } from "./placement.ts";
import { firstRule, otherwise, type Rule } from "./rule.ts";

/** The facts that depend on elapsed time. stepper.ts measures them. */
export interface PartTiming {
  /** The part has no owner, and nobody has written to its log for some seconds. */
  readonly isSilent: boolean;
  /** No machine owns the part, but a process seems to be taking it. */
  readonly isUnderWay: boolean;
  /** No machine has come or gone for some seconds. */
  readonly isCalm: boolean;
  /** The target has recently reported that it follows the part, and no third process could be faster. */
  readonly isTargetReady: boolean;
}

interface PartState extends PlacedPart, PartTiming {
  readonly own: MachineState;
  /** This machine's process for the part. */
  readonly process: "none" | "stopping" | "owner" | "standby" | "new version";
  /** The part's data have a lower version than this machine. */
  readonly isOlder: boolean;
  /** The part has lost its owner before it got the new version, so the old version runs it again. */
  readonly isRescued: boolean;
}

/** "deploy" starts a process that moves the part to this version (deployment-rules.ts), in place of any other. */
export type PlacementAction = "start" | "deploy" | "stop" | "give" | "wait";

export const placementRules: readonly Rule<PartState, PlacementAction>[] = [
  {
    when: ({ process }) => process === "stopping",
    action: "wait",
    reason: "a machine has one process for a part at a time",
  },
  {
    when: (now) => now.process === "owner" && now.isTargetReady && isMoveDue(now),
    action: "give",
    reason: "the standby of the target takes the part when this process has stopped",
  },
  {
    when: ({ process }) => process === "owner",
    action: "wait",
    reason: "an owner keeps its part until another process can have it at once",
  },
  {
    when: ({ process, own, target, isRescued }) => process === "none" && own === target && isRescued,
    action: "wait",
    reason: "a crash is no reason to change the version of a part",
  },
  {
    when: (now) =>
      (now.process === "none" || now.process === "standby") && now.own === now.target && changesVersion(now),
    action: "deploy",
    reason: "this machine is to have the part, and brings another version",
  },
  {
    when: ({ process, own, target }) => process === "none" && own === target,
    action: "start",
    reason: "this machine is to have the part",
  },
  {
    when: (now) => now.process === "none" && now.own === now.standby && mayFollow(now),
    action: "start",
    reason: "this machine is to follow the part, or to run it until the deployment",
  },
  {
    when: ({ process, own, target }) => process === "none" || own === target,
    action: "wait",
    reason: "the machine has what it is meant to have",
  },
  {
    when: ({ own, version = own.version }) => own.isLeaving || version > own.version,
    action: "stop",
    reason: "this process could not keep the part",
  },
  {
    when: ({ process, own, target }) => process === "new version" && own.version < (target?.version ?? 0),
    action: "stop",
    reason: "a higher version has overtaken this deployment",
  },
  {
    when: isReplaced,
    action: "stop",
    reason: "another standby protects the part now",
  },
  {
    when: otherwise,
    action: "wait",
    reason: "a standby protects the part until its replacement can",
  },
];

/**
 * Parts are rebalanced only when no machine has come or gone for a while, so that machines can start together, or
 * restart.
 */
function isMoveDue({ isCalm, own, target }: PartState): boolean {
  return isCalm || own.isLeaving || own.version < (target?.version ?? 0);
}

function changesVersion({ own, isOlder, version = own.version }: PartState): boolean {
  return isOlder || (own.takesBack && version > own.version);
}

/** No standby starts while another process is taking the part, because the two would race for it. */
function mayFollow(part: PartState): boolean {
  if (!part.isRescued) return !part.isUnderWay;
  return part.isSilent || nearness(part.target!, part) === 0;
}

function isReplaced({ own, owner, target, standby, index }: PartState): boolean {
  if (owner === undefined) return false;
  if (owner !== target) return target?.follows.includes(index) === true;
  return own !== standby && standby?.follows.includes(index) === true;
}

function processOf(own: MachineState, part: PlacedPart, stopping: readonly number[]): PartState["process"] {
  if (stopping.includes(part.index)) return "stopping";
  if (own.owns.includes(part.index)) return "owner";
  if (nearness(own, part) === 0) return "none";
  return own.stages?.[part.index] === undefined ? "standby" : "new version";
}

/** `stopping` lists the parts whose process on this machine is being stopped. */
export function placementAction(
  own: MachineState,
  stopping: readonly number[],
  part: PlacedPart,
  timing: PartTiming,
): PlacementAction {
  const { owner, standby, target, version = own.version } = part;
  return firstRule(placementRules, {
    ...part,
    ...timing,
    own,
    process: processOf(own, part, stopping),
    isOlder: version < own.version,
    isRescued: owner === undefined && standby !== undefined && standby.version < target!.version,
  }).action;
}
