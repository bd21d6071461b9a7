/**
 * Simulates a declared world for a number of seeds. If a seed fails, it finds out which faults and calls are needed for
 * the same violation. A single run is in world.ts.
 */
import { type DurationLike, optionMs } from "../base/duration.ts";
import type { Outcome } from "../base/rejection.ts";
import { type OptionTypes, validateOptions } from "../base/options.ts";
import type { AppDefinition } from "../service/app.ts";
import { SeededChoices } from "./time/choices.ts";
import {
  drawPlan,
  endOfFault,
  formatFault,
  faultsOfDisks,
  maskedFaults,
  type FaultKind,
  type PlannedFault,
} from "./faults/fault-plan.ts";
import { FailedCalls, type FailedMessage } from "./judges/failed-calls.ts";
import type { Violation } from "./judges/violation.ts";
import type { TraceLine } from "./time/timeline.ts";
import type { Seen } from "./judges/invariants.ts";
import { World, type WorldOptions } from "./world.ts";
import { drawSettings, type WorldSettings } from "./machines/world-settings.ts";
import { membersOf } from "./world/members.ts";
import { type ClientCall, type WorldDefinition, unreachedOf } from "./world/world-definition.ts";

/**
 * Which runs `simulate` makes, and what goes wrong in them.
 * @example
 * await simulate(shop, {
 *   seed: 17,
 *   seeds: 1,
 *   faults: ["crash", "partition"],
 *   onTrace: ({ atMs, what }) => console.log(atMs, what),
 * });
 */
export interface SimulateOptions<Time extends DurationLike = number> {
  /** The first seed. Default 1. */
  readonly seed?: number | undefined;
  /** How many seeds are run, one after the other. Default 20. */
  readonly seeds?: number | undefined;
  /** The kinds of faults that may happen; an empty list for none. Default: all that an app cannot notice. */
  readonly faults?: readonly FaultKind[] | undefined;
  /**
   * Additional faults at exact times, such as `[{ kind: "crash", node: "bank", atMs: 1_000, downMs: 2_000 }]`. The
   * phase with faults lasts until the last of them is over. The result then has each client's answers with their times.
   */
  readonly schedule?: readonly PlannedFault[] | undefined;
  /** The largest number of faults that are drawn for a run. Default 12. */
  readonly maxFaults?: number | undefined;
  /** For how long faults happen, in simulated ms. Default: 300 ms, 3 s or 30 s, depending on the seed. */
  readonly faultyMs?: Time | undefined;
  /**
   * How long a world has to finish its work after all faults are over, in simulated ms. At least 60,000; default
   * 130,000.
   */
  readonly settleMs?: Time | undefined;
  /**
   * "when needed": nodes that all dial each other connect only when one has a message for the other, and know each
   * other's keys from the start. For worlds of hundreds of nodes, each of which talks to few others. Default "at once".
   */
  readonly connects?: "at once" | "when needed" | undefined;
  /**
   * "none": every turn is durable at once, and no process ends unless its node departs. For worlds of thousands of
   * nodes, in which the logs would take most of the time. Default "simulated".
   */
  readonly disks?: "simulated" | "none" | undefined;
  /**
   * "full" checks the whole heap after every turn, to find writes that the barrier could not see. Default: "full" for
   * one seed in four.
   */
  readonly audit?: "full" | "off" | undefined;
  /**
   * A node that keeps itself busy for more turns, with messages to itself or timers without a delay, is reported as a
   * livelock. By default it is reported only if, after 250,000 such turns, it keeps returning to the same state. If a limit is
   * given, no notice is printed about messages that go round between nodes.
   */
  readonly maxTurnsInARow?: number | undefined;
  /** Runs the surviving turns again without failures, and compares the results. Default true. */
  readonly reference?: boolean | undefined;
  /** Looks for fewer faults and calls that cause the same violation. Default true. */
  readonly shrink?: boolean | undefined;
  /** Called for everything that happens, in each run. */
  readonly onTrace?: ((line: TraceLine) => void) | undefined;
  /** Called after each seed. */
  readonly onProgress?: ((progress: SimulationFigures) => void) | undefined;
  /** An AbortSignal that stops the simulation after the present seed. The result has what was found until then. */
  readonly signal?: { readonly aborted: boolean } | undefined;
}

/**
 * What happened in all runs together.
 * @group Supporting types
 */
export interface SimulationFigures {
  /** How many seeds were run. Runs for making a failure smaller do not count. */
  readonly runs: number;
  /** Turns that were run, including those that crashes have undone. */
  readonly turns: number;
  /** Turns that crashes have undone. */
  readonly turnsUndone: number;
  /** Everything that happened: turns, messages, writes, faults. */
  readonly events: number;
  /** Processes that were killed. */
  readonly crashes: number;
  /** Machines that lost their power, and with it what was not synced. */
  readonly powerLosses: number;
  /** Processes that were killed while they recovered. */
  readonly crashesInRecovery: number;
  /** How often a node read its log. */
  readonly recoveries: number;
  /** Connections between nodes. */
  readonly connections: number;
  /** How much time has passed in the worlds. */
  readonly simulatedMs: number;
  /** How long all of this took. */
  readonly realMs: number;
  /** How often each kind of fault happened. */
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>;
}

/**
 * A call that a client has made, in simulated ms.
 * @group Supporting types
 */
export interface MadeCall extends ClientCall {
  /** The client that made it. */
  readonly client: string;
  /** When it was made. */
  readonly atMs: number;
}

/**
 * A property that did not hold, with the fewest faults and calls that were found to cause it.
 * @group Supporting types
 */
export interface SimulationViolation extends Violation {
  /** The seed of the run. */
  readonly seed: number;
  /** The faults that are needed for the violation, as far as the search could tell. */
  readonly faults: readonly string[];
  /** The calls that the violation needs, by client. */
  readonly calls: Readonly<Record<string, readonly ClientCall[]>>;
  /** The same faults as data, and the calls that were made, in order. */
  readonly schedule: readonly PlannedFault[];
  /** The calls that were made, in order. */
  readonly made: readonly MadeCall[];
  /** Everything that happened in the run, up to the violation; for a livelock, only the beginning. */
  readonly trace: readonly TraceLine[];
}

/**
 * A client's call that was answered, in simulated time.
 * @group Supporting types
 */
export interface Answered {
  /** When the client made the call. */
  readonly askedAtMs: number;
  /** When it got the answer. */
  readonly answeredAtMs: number;
  /** The answer. */
  readonly outcome: Outcome<unknown>;
}

/**
 * What a simulation has found.
 * @example
 * const { figures, unreached }: SimulationResult = await simulate(shop);
 * console.log(figures.turns, unreached);
 */
export interface SimulationResult {
  /** What happened in all runs together. */
  readonly figures: SimulationFigures;
  /** A hash of everything that happened in the last run. */
  readonly traceHash: string;
  /** Of the last run: the answered calls of each client, in order. */
  readonly answers: ReadonlyMap<string, readonly Answered[]>;
  /** Of the last run: for each client whose last call was not answered, when it made that call, in simulated ms. */
  readonly unanswered: ReadonlyMap<string, number>;
  /** The first property that did not hold, and how to see it again. */
  readonly violation: SimulationViolation | undefined;
  /** The `sometimes` properties that held at no time in any run. */
  readonly unreached: readonly string[];
  /** Messages, timers and `when` callbacks that ran in no run, such as `bank.transfer`. */
  readonly neverRan: readonly string[];
  /** The messages to which MaceKen has failed every call in all runs. */
  readonly alwaysFailed: readonly FailedMessage[];
}

/** What a run needs besides its seed. */
interface RunPlan {
  readonly faults: readonly PlannedFault[];
  readonly calls: ReadonlyMap<string, readonly ClientCall[]>;
}

/** Options for MaceKen's own tests. The internal objects that they pass have loose types, because no release promises their members. */
export interface InternalOptions<Time extends DurationLike = number> extends SimulateOptions<Time> {
  /** For tests that plant a bug in the kernel (machines/simulated-process.ts). */
  readonly tampering?: {
    isDeadly?(effect: string, args: readonly unknown[]): boolean;
    deployed?(name: string, app: AppDefinition): AppDefinition;
    kernel?(kernel: any): void;
    started?(kernel: any, driver: any, log: any): void;
  };
  /** For tests of a node whose memory is tight. */
  readonly limits?: { readonly [limit: string]: any };
  /** For tests of logs that are not on the disks of the machines. Called for each run. */
  readonly logs?: (seed: number) => {
    machine(ports: any): any;
    begin(world: any, faultyMs: number): void;
    heal(): void;
  };
  /** Called now and then while a seed runs, also when it runs again with fewer faults. */
  readonly atWork?: (seed: number) => void;
}

const settleMs = 130_000;
const maxFaults = 12;
/** The trace of a livelock is cut after this many lines. */
const livelockLines = 300;

/**
 * Runs a world on virtual time, with faults of every kind, once for each seed. Throws MK_START_FAILED if a constructor throws, and anything that a
 * property throws.
 *
 * Properties are checked after every turn and every answer to a client, and every turn is checked against MaceKen's
 * guarantees. A property counts once the nodes that it reads have started; a node that is down shows its last state.
 * Work that does not finish after the faults is reported as stuck. Messages that circulate between nodes for ever may
 * be intended, so their handlers are only printed. For hundreds of nodes, use `connects: "when needed"` and
 * `reference: false`; for thousands, add `disks: "none"`.
 * @example
 * const { violation } = await simulate(shop);
 * if (violation !== undefined)
 *   throw new Error(
 *     `${violation.property}: ${violation.what}, seed ${violation.seed}`,
 *   );
 */
export async function simulate(
  definition: WorldDefinition,
  given: SimulateOptions<DurationLike> | InternalOptions<DurationLike> = {},
): Promise<SimulationResult> {
  validateOptions("the simulation", given, simulateOptionTypes);
  const options: InternalOptions<DurationLike> = given;
  const { seed: first = 1, seeds = 20, onProgress, signal } = options;
  const begunMs = performance.now();
  const seen: Seen = { reached: new Set(), ran: new Set(), handlers: new Set(), failedCalls: new FailedCalls() };
  let last: ReturnType<typeof resultOfRun> = { traceHash: "", answers: new Map(), unanswered: new Map() };
  let violation: SimulationViolation | undefined;
  let figures = noFigures;
  let mayPrintNotice = options.maxTurnsInARow === undefined;
  const onCircling = (notice: string): void => {
    if (mayPrintNotice) process.stderr.write(`${notice}\n`);
    mayPrintNotice = false;
  };
  for (let seed = first; seed < first + seeds; seed++) {
    const world = await runSeed(definition, seed, options, planOf(definition, seed, options), {
      trace: options.onTrace,
      seen,
      onCircling,
    });
    last = resultOfRun(world);
    figures = figuresAfter(figures, world, performance.now() - begunMs);
    onProgress?.(figures);
    if (world.violation !== undefined) violation = await explain(definition, seed, options, world);
    if (violation !== undefined || signal?.aborted === true) break;
    await new Promise((resolve) => setImmediate(resolve));
  }
  return {
    figures,
    ...last,
    violation,
    unreached: unreachedOf(definition.properties, seen.reached),
    neverRan: [...seen.handlers].filter((handler) => !seen.ran.has(handler)),
    alwaysFailed: seen.failedCalls.alwaysFailed,
  };
}

const simulateOptionTypes: OptionTypes<InternalOptions> = {
  seed: "a number",
  seeds: "a number",
  faults: "a list of strings",
  schedule: "a list",
  maxFaults: "a number",
  faultyMs: "a duration",
  settleMs: "a duration",
  connects: ["at once", "when needed"],
  disks: ["simulated", "none"],
  audit: ["full", "off"],
  maxTurnsInARow: ["a number", "digits"],
  reference: "a boolean",
  shrink: "a boolean",
  onTrace: "a function",
  onProgress: "a function",
  signal: "an object",
  tampering: "an object",
  limits: "an object",
  logs: "a function",
  atWork: "a function",
};

function resultOfRun({ timeline, clients }: World): Pick<SimulationResult, "traceHash" | "answers" | "unanswered"> {
  return {
    traceHash: timeline.hash.text,
    answers: new Map(
      clients.map(({ name, answers, times }) => [name, answers.map((outcome, at) => ({ ...times[at]!, outcome }))]),
    ),
    unanswered: new Map(
      clients.flatMap(({ name, waitsSinceMs }) => (waitsSinceMs === undefined ? [] : [[name, waitsSinceMs] as const])),
    ),
  };
}

function settingsOf(seed: number, options: InternalOptions<DurationLike>): WorldSettings {
  const faultyMs = options.faultyMs === undefined ? undefined : optionMs("faultyMs", options.faultyMs);
  const settings = drawSettings(new SeededChoices(seed), faultyMs);
  // Without faults no process restarts, so the logs are never read. They need neither snapshots nor many files, and no
  // memory.
  const unread =
    options.faults?.length === 0 && options.schedule === undefined
      ? { areLogsRead: false, snapshots: { ...settings.snapshots, minLogBytes: Infinity, spareSegments: Infinity } }
      : {};
  return {
    ...settings,
    ...unread,
    limits: { ...settings.limits, ...options.limits },
    ...(options.audit === undefined ? {} : { audit: options.audit }),
    ...(options.connects === "when needed" ? { areKeysKnown: true, idlesFirst: true } : {}),
    slowsEffects: options.faults === undefined,
    haveDisks: options.disks !== "none",
  };
}

function planOf(definition: WorldDefinition, seed: number, options: SimulateOptions<DurationLike>): RunPlan {
  const { horizonMs } = settingsOf(seed, options);
  const members = [...membersOf(definition.nodes).values()];
  const faults = drawPlan(new SeededChoices(seed), {
    nodes: members.map(({ name }) => name),
    parts: members.filter(({ part }) => part !== undefined).map(({ name }) => name),
    kinds: options.faults ?? maskedFaults,
    horizonMs,
    maxFaults: options.maxFaults ?? maxFaults,
  });
  const all = [...faults, ...(options.schedule ?? [])];
  return {
    faults: options.disks === "none" ? all.filter(({ kind }) => !faultsOfDisks.has(kind)) : all,
    calls: definition.clients,
  };
}

async function runSeed(
  definition: WorldDefinition,
  seed: number,
  options: InternalOptions<DurationLike>,
  plan: RunPlan,
  watchers: Pick<WorldOptions, "trace" | "seen" | "onCircling"> = {},
): Promise<World> {
  const world = new World(definition, {
    choices: new SeededChoices(seed),
    settings: settingsOf(seed, options),
    plan: plan.faults,
    faultyUntilMs: Math.max(0, ...(options.schedule ?? []).map(endOfFault)),
    calls: plan.calls,
    settleMs: optionMs("settleMs", options.settleMs ?? settleMs),
    maxTurnsInARow: options.maxTurnsInARow,
    checksReference: options.reference ?? true,
    tampering: options.tampering,
    logs: options.logs?.(seed),
    atWork: options.atWork?.bind(undefined, seed),
    ...watchers,
  });
  await world.run();
  return world;
}

/** Shrinks a failing run, and runs it once more to get its trace. */
async function explain(
  definition: WorldDefinition,
  seed: number,
  options: InternalOptions<DurationLike>,
  { violation: found, isLivelock }: World,
): Promise<SimulationViolation> {
  let plan = planOf(definition, seed, options);
  if (options.shrink !== false && !isLivelock)
    plan = await shrink(
      plan,
      async (smaller) => (await runSeed(definition, seed, options, smaller)).violation?.property === found!.property,
    );
  const trace: TraceLine[] = [];
  const run = await runSeed(definition, seed, options, plan, {
    trace: (line) => {
      if (!isLivelock || trace.length < livelockLines) trace.push(line);
    },
  });
  return {
    ...(run.violation ?? found!),
    seed,
    faults: plan.faults.map(formatFault),
    calls: Object.fromEntries(run.clients.map((client) => [client.name, client.made])),
    schedule: plan.faults,
    made: madeCalls(run),
    trace,
  };
}

const maxTries = 200;

/**
 * Makes a failing run smaller: leaves out kinds of faults, single faults and calls, as long as `fails` reports the same
 * violation. Greedy, and limited in tries, because each try is a whole run.
 */
async function shrink(plan: RunPlan, fails: (smaller: RunPlan) => Promise<boolean>): Promise<RunPlan> {
  let tries = 0;
  let best = plan;
  const attempt = async (smaller: RunPlan): Promise<void> => {
    if (tries++ < maxTries && (await fails(smaller))) best = smaller;
  };
  for (const kind of new Set(plan.faults.map((fault) => fault.kind)))
    await attempt({ ...best, faults: best.faults.filter((fault) => fault.kind !== kind) });
  for (const fault of plan.faults)
    if (best.faults.includes(fault)) await attempt({ ...best, faults: best.faults.filter((other) => other !== fault) });
  for (const client of plan.calls.keys()) {
    const without = new Map(best.calls);
    without.delete(client);
    await attempt({ ...best, calls: without });
  }
  for (const client of plan.calls.keys()) {
    // Last calls first: a call may need those before it.
    for (let at = (best.calls.get(client)?.length ?? 0) - 1; at >= 0; at--)
      await attempt({ ...best, calls: new Map(best.calls).set(client, best.calls.get(client)!.toSpliced(at, 1)) });
  }
  return best;
}

/** The calls that the clients have made, including unanswered ones. */
function madeCalls({ clients }: World): MadeCall[] {
  return clients
    .flatMap(({ name: client, made, times, waitsSinceMs }) => {
      const asked = times.map(({ askedAtMs }) => askedAtMs);
      if (waitsSinceMs !== undefined) asked.push(waitsSinceMs);
      return asked.map((atMs, at) => ({ client, atMs, ...made[at]! }));
    })
    .sort((a, b) => a.atMs - b.atMs);
}

const noFigures: SimulationFigures = {
  runs: 0,
  turns: 0,
  turnsUndone: 0,
  events: 0,
  crashes: 0,
  powerLosses: 0,
  crashesInRecovery: 0,
  recoveries: 0,
  connections: 0,
  simulatedMs: 0,
  realMs: 0,
  faults: {},
};

function figuresAfter(before: SimulationFigures, world: World, realMs: number): SimulationFigures {
  const sums = { ...before, realMs, faults: { ...before.faults } };
  sums.runs++;
  sums.turns += world.history.executed;
  sums.turnsUndone += world.history.undone;
  sums.events += world.timeline.events;
  sums.simulatedMs += world.timeline.nowMs;
  sums.connections += world.network.connections;
  for (const { counts } of world.machines.values()) {
    sums.crashes += counts.deaths;
    sums.powerLosses += counts.powerLosses;
    sums.crashesInRecovery += counts.deathsInRecovery;
    sums.recoveries += counts.starts;
  }
  for (const [kind, count] of world.injection.counts) sums.faults[kind] = (sums.faults[kind] ?? 0) + count;
  return sums;
}
