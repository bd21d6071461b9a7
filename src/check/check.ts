/**
 * `maceken/check`, the model checker: explores every state that a declared world can reach and checks the world's
 * properties in each. Its verdict is true, or names what it leaves out.
 */
import type { CheckGap, Verdict } from "./verdict/gaps.ts";
import type { WorldDefinition } from "../sim/world/world-definition.ts";
import type { SearchEnd, SearchFigures } from "./search/breadth-first.ts";
import { explore } from "./explore.ts";
import type { StoredNode } from "./node/stored-node.ts";
import type { PropertyViolation } from "./trace/counterexample.ts";
import type { WalkOptions } from "./search/random-walk.ts";
import type { LossKind } from "./world/model-losses.ts";

export type { PropertyViolation, SentMessage, TraceStep } from "./trace/counterexample.ts";
export type { CheckGap, GapKind, Verdict } from "./verdict/gaps.ts";
export type { WalkOptions } from "./search/random-walk.ts";
export type { Refinements } from "./tables/refinements.ts";
export { violationInWords } from "./trace/trace-table.ts";
export { closure } from "../sim/world/closure.ts";
export { CallHistory, type SequentialModel, type TimedCall } from "../sim/world/linearizability.ts";
export {
  always,
  call,
  eventually,
  eventuallyAlways,
  everyStep,
  leadsTo,
  linearizable,
  sometimes,
  world,
  WorldDefinition,
  type AnyProperty,
  type Calls,
  type ClientCall,
  type ClientProgram,
  type MessageView,
  type NodeDeclaration,
  type Predicate,
  type Property,
  type WorldOptions,
  type WorldView,
} from "../sim/world/world-definition.ts";

/**
 * How far and how closely `check` searches.
 * @example
 * await check(shop, { maxStates: 100_000, faults: ["lost disk"], crashes: 1 });
 */
export interface CheckOptions {
  /** The search ends after this many states. Default: limited only by memory. */
  readonly maxStates?: number | undefined;
  /** The search ends after this time. Default: no limit. */
  readonly maxSeconds?: number | undefined;
  /** How many turns from the initial state the search goes. Default: no limit. */
  readonly maxDepth?: number | undefined;
  /**
   * "ken" (the default): a node that crashes keeps its state. "none", for comparison: a node
   * that crashes loses its state, as in classic Mace, and there are up to `crashes` crashes.
   */
  readonly persistence?: "ken" | "none" | undefined;
  /**
   * Faults that an app can notice, because a node loses state: "lost disk" (it starts again as a new one) and "restored
   * backup" (it goes on from a backup that was taken at any time before). Its peers get MK_PEER_LOST. Default: none.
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
   * Tells more apart, in all states: the order of keys counts, `restarted()` runs, time passes for programs that read the clock, and more random numbers
   * are tried. By default, a search that finds nothing looks at the nearest 10,000 states in this way if the program depends on any of these.
   */
  readonly closely?: boolean | undefined;
  /** How often a periodic timer fires if it would make the world endless. Default 2. */
  readonly firings?: number | undefined;
  /**
   * Nodes that start with the state in their data directories, which are read but not run (`maceken check --from DIR`).
   * The other nodes start as new ones.
   */
  readonly from?: ReadonlyMap<string, StoredNode> | undefined;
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
  /** Always 1: a search runs on one core. */
  readonly cores: number;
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
  /** Messages, timers and continuations that no turn has run, such as `bank.transfer`. */
  readonly neverRan: readonly string[];
}

/**
 * Searches a world for violations of its properties. Errors: MK_WORLD_INVALID; MK_START_FAILED when a constructor
 * throws; MK_NONDETERMINISTIC when a turn does different things in the same state; any error that a property throws.
 * @example
 * const { verdict, violation } = await check(shop, { maxSeconds: 30 });
 * if (violation !== undefined) throw new Error(violationInWords(violation));
 * console.log(verdict); // "holds": every reachable state was checked
 */
export async function check(definition: WorldDefinition, options: CheckOptions = {}): Promise<CheckResult> {
  return explore(definition, options);
}
