/** What the check of a deployment is given, and what it reports. */

export const startIsAccepted = "a refused start is accepted in the end";
export const startIsAcceptedAtOnce = "the start is accepted at every wait";
export const parametersAreKept = "waiting effects and timers keep their parameters";
/** The text of a start's failure begins with this if it violates `parametersAreKept`. */
export const otherParameters = "work that waits at the start gets other parameters: ";
export const asIfDeployedAtRest = "calls end as if no work was under way at the deployment";

/**
 * Which release is running, and how the present code replaces it.
 * @group Supporting types
 */
export interface DeploymentPlan {
  /** A folder with the release that is running, or else a git revision. */
  readonly release: string;
  /** Whether each deployed node may also go back once. Default false. */
  readonly rollback?: boolean | undefined;
  /** These nodes are deployed in this order, and rolled back in the reverse one. Default: every order is tried. */
  readonly order?: readonly string[] | undefined;
}

/**
 * What the check of a deployment has covered.
 * @group Supporting types
 */
export interface DeploymentSummary {
  /** As it was given. */
  readonly release: string;
  /** The nodes whose code has changed. Only these were deployed. */
  readonly nodes: readonly string[];
  /** Why starts were refused. Such a start changes nothing, and was tried again later. */
  readonly refusals: readonly string[];
  /** What is to blame for the violation, if there is one. With "new code", its trace has no deployment. */
  readonly cause?: "deployment" | "old code" | "new code";
}
