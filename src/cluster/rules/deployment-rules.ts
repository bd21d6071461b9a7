/**
 * A deployment is a two-phase commit. The new processes of all parts load beside the old ones. Then the old ones let their
 * effects finish. Then they are all paused, and each new one runs its first turn in memory. Only when all have succeeded does any of them write. So no work
 * can arrive between the trial that counts and the move, and a refusal changes nothing.
 *
 * This table says what a parent tells each of its new processes. It is the same for a directory and for a database, where
 * each machine applies it to what all have published.
 *
 * The stages of a new process are explained at `DeploymentStage` in node/discovery/machines-table.ts.
 */
import type { DeploymentStage } from "../../node/discovery/machines-table.ts";
import { firstRule, otherwise, type Rule } from "./rule.ts";

export interface DeploymentView {
  /** The parts whose data do not have the new version yet, each with the stage of the process that is to move it. */
  readonly pending: ReadonlyMap<number, DeploymentStage>;
  /** This parent's new processes. */
  readonly own: ReadonlyMap<number, DeploymentStage>;
  /** The parts that this parent is to move. */
  readonly moves: readonly number[];
  /** Whether some part has the new version, so that the others can only follow. */
  readonly isDecided: boolean;
  /** Whether an operator has asked with --hold that nothing is paused yet. */
  readonly isHeld: boolean;
  /** Whether old processes have been paused for too long. */
  readonly isOverdue: boolean;
  /** Whether a parent of the old version is alive, which runs the parts if the deployment fails. */
  readonly hasPredecessor: boolean;
}

interface NewProcessState extends DeploymentView {
  readonly index: number;
  readonly stage: DeploymentStage;
  /** The stages of the other pending parts. */
  readonly others: readonly DeploymentStage[];
}

export type DeploymentAction = "settle" | "open" | "commit" | "abort" | "wait";

const blocksPart = (stage: DeploymentStage): boolean => ["locking", "pausing", "prepared"].includes(stage);
const hasVoted = (stage: DeploymentStage): boolean => stage === "prepared" || stage === "committed";
const isBehind = ({ isDecided, others }: NewProcessState): boolean => !isDecided && others.includes("loading");

export const deploymentRules: readonly Rule<NewProcessState, DeploymentAction>[] = [
  {
    when: ({ stage }) => stage === "committed",
    action: "wait",
    reason: "the process needs no further word",
  },
  {
    when: ({ pending, index }) => !pending.has(index),
    action: "commit",
    reason: "another machine has moved the part, so this process is an ordinary standby",
  },
  {
    when: ({ stage }) => stage === "loading",
    action: "wait",
    reason: "the old process answers while the new one loads",
  },
  {
    when: ({ stage, hasPredecessor, isOverdue }) => blocksPart(stage) && hasPredecessor && isOverdue,
    action: "abort",
    reason: "requests have waited too long for the first turns of all parts",
  },
  {
    when: (now) => blocksPart(now.stage) && now.hasPredecessor && isBehind(now),
    action: "abort",
    reason: "the new process of another part has to load again, and requests must not wait for that",
  },
  {
    when: ({ isHeld, isDecided }) => isHeld && !isDecided,
    action: "wait",
    reason: "an operator holds the deployment back",
  },
  {
    when: ({ stage, isDecided }) => stage === "prepared" && isDecided,
    action: "commit",
    reason: "the part follows on its own, so that one that refuses holds up no other",
  },
  {
    when: ({ stage, others }) => stage === "prepared" && others.every(hasVoted),
    action: "commit",
    reason: "every part has run its first turn on its last data",
  },
  {
    when: ({ stage }) => blocksPart(stage),
    action: "wait",
    reason: "a first turn is still under way",
  },
  {
    when: ({ moves, index }) => !moves.includes(index),
    action: "wait",
    reason: "another machine is to move the part",
  },
  {
    when: isBehind,
    action: "wait",
    reason: "no part is paused before all have tried the new version on a copy",
  },
  {
    when: ({ stage }) => stage === "vacant",
    action: "open",
    reason: "no process runs the part, so it loads before the others are paused",
  },
  {
    when: ({ isDecided, others }) => !isDecided && (others.includes("vacant") || others.includes("locking")),
    action: "wait",
    reason: "a part without an old process has yet to load",
  },
  {
    when: ({ stage }) => stage === "loaded",
    action: "settle",
    reason: "the effects of all parts finish at the same time",
  },
  {
    when: ({ stage, isDecided, others }) =>
      stage === "settling" || (!isDecided && (others.includes("loaded") || others.includes("settling"))),
    action: "wait",
    reason: "no part is paused while effects are finishing",
  },
  {
    when: otherwise,
    action: "open",
    reason: "all parts are ready for their first turns",
  },
];

export interface DeploymentStep {
  readonly index: number;
  readonly action: DeploymentAction;
  readonly reason: string;
}

/** Returns one step for each of this parent's new processes. */
export function deploymentSteps(view: DeploymentView): DeploymentStep[] {
  return [...view.own].map(([index, stage]) => {
    const others = [...view.pending].filter(([other]) => other !== index).map(([, each]) => each);
    const { action, reason } = firstRule(deploymentRules, { ...view, index, stage, others });
    return { index, action, reason };
  });
}
