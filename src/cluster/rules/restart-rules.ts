/** The restart policy: what a parent does when the process of a part has ended without being asked to. */
import { firstRule, otherwise, type Rule } from "./rule.ts";

export interface PartEnd {
  /** The code of the error with which the process refused to start. */
  readonly refusal: string | undefined;
  /** What the exit code blames, if a restart cannot help. */
  readonly blames: "data" | "program" | undefined;
  readonly wasSignalled: boolean;
  /** How often the new process of this part has ended in one deployment, this time included. */
  readonly deploymentFailures: number;
  /**
   * Whether the parent can end without failing a request, because it has no part yet or an old parent runs the parts
   * again.
   */
  readonly mayGiveUp: boolean;
  /** Whether some process of this parent has loaded its part. */
  readonly hasWorked: boolean;
  readonly isOnlyPart: boolean;
}

const maxDeploymentFailures = 5;

export const restartRules: readonly Rule<PartEnd, "restart" | "give up">[] = [
  {
    when: ({ mayGiveUp, refusal }) => mayGiveUp && refusal !== undefined,
    action: "give up",
    reason: "whoever has started the node or the deployment gets the error and its exit code",
  },
  {
    when: ({ mayGiveUp, hasWorked, wasSignalled }) => mayGiveUp && !hasWorked && !wasSignalled,
    action: "give up",
    reason: "the program fails before it has loaded any part",
  },
  {
    when: ({ mayGiveUp, deploymentFailures }) => mayGiveUp && deploymentFailures >= maxDeploymentFailures,
    action: "give up",
    reason: "each further try may pause the old version again",
  },
  {
    when: ({ blames }) => blames === "data",
    action: "give up",
    reason: "the parts can only be restored together, and what the others write meanwhile would be lost",
  },
  {
    when: ({ blames, refusal, isOnlyPart }) => blames === "program" && (isOnlyPart || refusal === undefined),
    action: "give up",
    reason: "the program needs a person",
  },
  {
    when: otherwise,
    action: "restart",
    reason: "the other parts go on, and a refusal may end without a restart of the node",
  },
];

export function restartsPart(end: PartEnd): boolean {
  return firstRule(restartRules, end).action === "restart";
}
