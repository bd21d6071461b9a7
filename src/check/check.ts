/**
 * `maceken/check`, the model checker: explores every state that a declared world can reach and checks the world's
 * properties in each. Its verdict is true, or names what it leaves out.
 */
import type { DeploymentPlan, DeploymentSummary } from "./verdict/deployment-plan.ts";
import type { DurationLike } from "../base/duration.ts";
import { type OptionTypes, validateOptions } from "../base/options.ts";
import type { CheckGap, Verdict } from "./verdict/gaps.ts";
import type { WorldDefinition } from "../sim/world/world-definition.ts";
import type { SearchEnd, SearchFigures } from "./search/breadth-first.ts";
import { explore } from "./explore.ts";
import type { PropertyViolation } from "./trace/counterexample.ts";
import type { WalkOptions } from "./search/walk-options.ts";
import type { FailedMessage } from "../sim/judges/failed-calls.ts";
import type { LossKind } from "./world/loss-kind.ts";

export type { PropertyViolation, SentMessage, TraceStep } from "./trace/counterexample.ts";
export type { CheckGap, GapKind, Verdict } from "./verdict/gaps.ts";
export type { FailedMessage } from "../sim/judges/failed-calls.ts";
export type { WalkOptions } from "./search/walk-options.ts";
export type { DeploymentPlan, DeploymentSummary } from "./verdict/deployment-plan.ts";
export type { Refinements } from "./tables/refinements.ts";
export { violationInWords } from "./trace/trace-table.ts";
export * from "../sim/world/declarations.ts";

/**
 * How far and how closely `check` searches.
 * @example
 * await check(shop, { maxStates: 100_000, faults: ["lost disk"], crashes: 1 });
 */
export interface CheckOptions<Time extends DurationLike = number> {
  /** The search ends after this many states. Default: limited only by memory. */
  readonly maxStates?: number | undefined;
  /** The search ends after this time: a number of seconds, or a text such as "5 min". Default: no limit. */
  readonly maxSeconds?: Time | undefined;
  /** How many turns from the initial state the search goes. Default: no limit. */
  readonly maxDepth?: number | undefined;
  /**
   * "ken" (the default): a node that crashes keeps its state. "none", for comparison: a node
   * that crashes loses its state, as in classic Mace, and there are up to `crashes` crashes.
   */
  readonly persistence?: "ken" | "none" | undefined;
  /**
   * Faults that an app can notice, because a node loses state: "lost disk" (it starts again as a new one) and "restored
   * backup" (it goes on from a backup that was taken at any time before). All open calls with its peers get MK_PEER_LOST. Default: none.
   */
  readonly faults?: readonly LossKind[] | undefined;
  /** With `faults` or `persistence: "none"`, the most of these faults, for all nodes together. Also how often `restarted()` of one node may change something. Default 1. */
  readonly crashes?: number | undefined;
  /**
   * Takes random walks instead of exploring every state, for worlds that are too large for that: `steps` steps in
   * total, at most `maxSteps` (default 1,000) in one walk. A liveness property is reported as violated if it has not
   * come true when nothing more can happen, or if it comes true neither in a long walk nor in any of many more walks
   * from where that one ended. `shrink`: whether the trace of a violation is made shorter, default true.
   */
  readonly walk?: WalkOptions | undefined;
  /**
   * Tells more apart, in all states: the order of keys counts, `restarted()` runs, time passes for programs that read
   * the clock, and more random numbers are tried. By default, a search that finds nothing searches the nearest 10,000
   * states in this way if the program depends on any of these.
   */
  readonly closely?: boolean | undefined;
  /** How often a periodic timer fires if it would make the world endless. Default 2. */
  readonly firings?: number | undefined;
  /**
   * Nodes that start with the state in their data directories, which are read but not run (`maceken check --from DIR`).
   * The other nodes start as new ones. `kernel` is an internal object, whose members no release promises.
   */
  readonly from?: ReadonlyMap<string, { readonly kernel: any; readonly nowMs: number }> | undefined;
  /**
   * Checks that the world can be deployed at any moment: each node begins with its app of `release`, and gets the present one in an
   * action of the search. `file` is the module that exports the world, and is loaded from that release too. Not together with `faults`,
   * `from` or `persistence: "none"`. Errors: MK_USAGE, MK_FILE_FAILED.
   */
  readonly deployed?: (DeploymentPlan & { readonly file: string }) | undefined;
  /** An AbortSignal that stops the search. The result is then what was found so far. */
  readonly signal?: { readonly aborted: boolean } | undefined;
  /** Called several times a second. */
  onProgress?: ((progress: CheckProgress) => void) | undefined;
}

/**
 * The figures of a search, while it runs and at its end.
 * @group Supporting types
 */
export interface CheckProgress extends SearchFigures {
  /** For how long the search has run. */
  readonly seconds: number;
  /**
   * How often a turn was executed (each at least twice, to see that it is deterministic), and how often the search
   * asked for the effects of a turn, most of which are remembered.
   */
  readonly turnsExecuted: number;
  /** How often the effects of a turn were asked for. */
  readonly turnsLookedUp: number;
  /** Different states of single nodes, summed over all nodes. */
  readonly nodeStates: number;
}

/**
 * What a search has found.
 * @example
 * const result: CheckResult = await check(shop);
 * console.log(result.verdict, result.states, result.gaps);
 */
export interface CheckResult extends CheckProgress {
  /** What has been shown. Only "holds" says that nothing was left out. */
  readonly verdict: Verdict;
  /** What the program uses and the search has not covered. */
  readonly gaps: readonly CheckGap[];
  /**
   * Why the search has ended. "complete": it has run out of states. "walked": all steps of the random walks were taken. The other values
   * say what ended the search early: a violation, a bound or the signal.
   */
  readonly end: SearchEnd | "walked" | "stopped";
  /** The first property that did not hold. Undefined if all of them held in every state that was checked. */
  readonly violation: PropertyViolation | undefined;
  /** Three of the `gaps`: lines that read the clock, lines that draw random numbers, and whether the order of keys was left out. */
  readonly coarse: { readonly clock: readonly string[]; readonly random: readonly string[]; readonly order: boolean };
  /** Given if `symmetric` was used: each of the `states` then stands for all that differ from it only by swapped members. */
  readonly isSymmetric?: true;
  /** The last closer search, if there was one: how many states it has visited, and whether these were all. */
  readonly closer?: { readonly states: number; readonly isComplete: boolean };
  /** Given if the search was stopped: what is larger in later states than in earlier ones, which may be why it does not end. */
  readonly grows?: readonly string[];
  /** Given with `grows`: the turns that go on for ever. */
  readonly repeats?: readonly string[];
  /** The handler that was running when the search was stopped. */
  readonly stoppedIn?: string;
  /** The `sometimes` properties that held in no state. After a complete search, the first one is a violation. */
  readonly unreached: readonly string[];
  /** Messages, timers and `when` callbacks that no turn has run, such as `bank.transfer`. */
  readonly neverRan: readonly string[];
  /** The messages to which MaceKen has failed every call. Unless the app declares the refusal, no verdict says "holds". */
  readonly alwaysFailed: readonly FailedMessage[];
  /** Given with the option `deployed`. */
  readonly deployment?: DeploymentSummary;
}

/**
 * Searches a world for violations of its properties. Errors: MK_WORLD_INVALID; MK_START_FAILED when a constructor
 * throws; MK_NONDETERMINISTIC when a turn does different things in the same state, or any of its code uses a real timer, `crypto` or
 * the like, even if it catches the error; any error that a property throws.
 *
 * The orders that are tried: turns of different nodes come in any order, and any time may pass between two turns; a trace does not show how
 * much. Messages from one node to another keep their order, and a deferred message runs as soon as its guard holds. Otherwise a node takes
 * calls, messages, due timers and outcomes of effects in any order. The timers of one node fire in the order in which they are due, or else
 * were set; for a free order, use `choose` or several nodes. Each may be late, and a periodic one then skips the times that it has missed. To
 * let time pass on a node, call a message there that sleeps. To explore a node that never comes back, let a client make the call that reports
 * it.
 *
 * What is explored, and when the result has `gaps` (see `closely` for the closer search):
 * - The order of keys in Maps, Sets and objects: each order, by the closer search. A gap if that does not end.
 * - `restarted()`: one restart of each node at any time (`crashes`), by the closer search. A gap if that does not end, or another restart
 *   would change more.
 * - Volatile fields: their content, and a restart at any time. A gap if one holds functions or foreign objects, because it is then made again
 *   for each turn.
 * - `choose`: every value. `random() < p`, and `Math.floor(random() * n)` up to n = 10: every result. Other uses get a few numbers, and are a
 *   gap.
 * - The clock, `dueAt` and `cron`: a few times, by the closer search; a `cron` timer fires at any moment. Always a gap.
 * - Periodic timers: any number of firings. A gap if they make the world endless (`firings`).
 * - Effects: the outcomes that the world lists, in any order. A gap if a handler waits for one that only succeeds.
 * - Variables of modules, nodes that the world lacks, and `restoredAt`: not explored, and always a gap.
 *
 * `eventually`, `eventuallyAlways` and `leadsTo` assume weak fairness for each channel, timer, effect and client: whatever keeps waiting gets
 * its turn, unless it is cancelled first. Faults and restarts need not happen, and `choose`, `random()` and effects may give the unlucky value
 * every time, so limit the losses of a lossy channel with a counter. The trace of a violation ends where nothing more can happen, or in a
 * cycle that is marked in the margin. If a `constraint` cuts runs, they are judged as far as they go, and the verdict is "incomplete", unless
 * the only such properties are `eventually` properties that have come true before each cut. Walks do not detect a property that keeps
 * alternating between true and false, and their violations of these properties are very likely, but not certain.
 *
 * A world is quiet when only periodic timers are left. A property that is false in a quiet state is not violated if they would make it true.
 * It is a violation if somebody still waits then, or if a client's call can no longer be answered while turns go on.
 *
 * Of two states with the same 64-bit fingerprint, one is skipped. The report gives the chance: 3 in a million for ten million states. A state
 * takes 11 to 17 bytes, and more with properties of whole runs, which keep every transition. A search visits a few thousand states a second if
 * most turns are new, as with all state in one service, and up to a few hundred thousand if few are.
 * @example
 * const { verdict, violation } = await check(shop, { maxSeconds: 30 });
 * if (violation !== undefined) throw new Error(violationInWords(violation));
 * console.log(verdict); // "holds": every reachable state was checked
 */
export async function check(
  definition: WorldDefinition,
  options: CheckOptions<DurationLike> = {},
): Promise<CheckResult> {
  validateOptions("the check", options, checkOptionTypes);
  const { deployed } = options;
  if (deployed === undefined) return explore(definition, options);
  const { checkDeployment } = await import("./check-deployment.ts");
  const { Deployment } = await import("./deploy/deployment.ts");
  return checkDeployment(definition, await Deployment.load(deployed, deployed.file, definition), options);
}

const checkOptionTypes: OptionTypes<CheckOptions> = {
  maxStates: "a number",
  maxSeconds: ["a duration", null],
  maxDepth: "a number",
  persistence: ["ken", "none"],
  faults: "a list of strings",
  crashes: "a number",
  walk: { steps: "a number", seed: "a number", maxSteps: "a number", shrink: "a boolean" },
  closely: "a boolean",
  firings: ["a number", "digits"],
  from: "an object",
  deployed: { release: "a string", file: "a string", rollback: "a boolean", order: "a list of strings" },
  signal: "an object",
  onProgress: "a function",
};
