/**
 * Does for one waking key what the starts that it has slept through have done for the awake ones, in the same order: frames in changed
 * code, new and renamed fields, work whose code is gone, `upgraded(from)`, and the methods of `static resume`. Those starts have checked
 * the key by its tags, and have noted in its era what it has missed (executor/start/sleeper-plan.ts).
 */
import { hasAsyncWork } from "../../async/ready-jobs.ts";
import { isSuspended, isOutdated } from "../../async/suspended-calls.ts";
import { AssertionFailure } from "../../base/assert.ts";
import { MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import { formatName } from "../../base/service-key.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { StandInRecord } from "../../heap/classes/class-registry.ts";
import { completeSubgraph, type StoredSubgraph } from "../../heap/loading/subgraph-reader.ts";
import type { OutdatedObjects } from "../../heap/loading/outdated-objects.ts";
import type { Shape } from "../../heap/objects/shapes.ts";
import { currentTurn, setRunningTurn } from "../../service/turn-context.ts";
import { findLostWorkOfKey, lostFrame } from "../../turn/work/lost-work.ts";
import { applyFates, fateOf, type FrameFate, resumeElsewhere } from "../../turn/work/outdated-frames.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { causeOf } from "../../turn/running/async-turn.ts";
import { callHook } from "../../turn/running/call-handler.ts";
import { mustWait } from "../../turn/running/needs.ts";
import { awaitsUpgrade, eraOf, isOfFrame } from "../../turn/sorted/code-tags.ts";
import type { Sleeper } from "../../turn/sorted/sleeper-format.ts";
import type { Era } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { WakingPorts } from "./waking.ts";
import { reachableFrom } from "../../turn/work/key-of-work.ts";
import { heldFramesOf } from "./sleeping-letters.ts";
import { markHistoryGap } from "../../turn/sorted/history-entries.ts";

/** Whether only waking can upgrade the key. */
export function needsCode(
  state: NodeState,
  sleeper: Sleeper,
  { shapes }: StoredSubgraph,
  outdated?: OutdatedObjects,
): boolean {
  return awaitsUpgrade(state, sleeper) || outdated?.areUniform === false || shapes.some(isOfMissingClass);
}

function isOfMissingClass(shape: Shape): boolean {
  return shape.record instanceof StandInRecord && !isOfFrame(shape);
}

/** Call it when the key is in the node's tables again. It also completes the key's objects. Returns whether it has run code of the program. Errors name the key. */
export function upgradeWoken(
  turn: ActiveTurn,
  ports: WakingPorts,
  sleeper: Sleeper,
  subgraph: StoredSubgraph,
): boolean {
  const outdated = ports.sleepers.findOutdated(sleeper, subgraph);
  if (needsCode(turn.state, sleeper, subgraph, outdated)) {
    new KeyUpgrade(turn, ports, sleeper, subgraph).run(outdated);
    return true;
  }
  outdated?.bringUpToDate();
  completeKey(sleeper.name, subgraph);
  turn.entered.trial?.initialised?.();
  return false;
}

/**
 * Makes the volatile fields of a key. A start does that while no turn runs, so they do not get `this.turn` here either. Otherwise a program
 * that uses it would pass its tests, in which all keys sleep, and then fail to start with a key that is awake.
 */
export function completeKey(name: string, subgraph: StoredSubgraph): void {
  const turn = currentTurn();
  setRunningTurn(undefined);
  try {
    completeSubgraph(subgraph);
  } catch (error) {
    if (error instanceof AssertionFailure) throw error;
    throw describeFailure(name, error, "the function of a volatile field");
  } finally {
    setRunningTurn(turn);
  }
}

class KeyUpgrade {
  readonly #turn: ActiveTurn;
  readonly #ports: WakingPorts;
  readonly #name: string;
  readonly #subgraph: StoredSubgraph;
  readonly #service: object;
  readonly #era: Era | undefined;
  /** For people: the code of the program that runs. */
  #step = "the function of a volatile field";

  constructor(turn: ActiveTurn, ports: WakingPorts, sleeper: Sleeper, subgraph: StoredSubgraph) {
    this.#turn = turn;
    this.#ports = ports;
    this.#name = sleeper.name;
    this.#subgraph = subgraph;
    this.#service = subgraph.roots[0]!;
    this.#era = eraOf(turn.state, sleeper);
  }

  run(outdated: OutdatedObjects | undefined): void {
    try {
      this.#turn.entered.whileUpgrading(() => this.#upgrade(outdated));
    } catch (thrown) {
      const error = causeOf(thrown);
      if (mustWait(this.#turn, error)) throw error;
      throw describeFailure(this.#name, error, this.#step);
    }
  }

  #upgrade(outdated: OutdatedObjects | undefined): void {
    const turn = this.#turn;
    const service = this.#service;
    const { objects, shapes } = this.#subgraph;
    const missing = shapes.find(isOfMissingClass)?.record;
    if (missing !== undefined)
      throw new MaceKenError("MK_CLASS_MISSING", `the class ${missing.compiledName} does not exist any more`);
    const frames = objects.filter((object) => isOutdated(object) && isSuspended(object));
    const fates = new Map(frames.map((frame): [object, FrameFate] => [frame, fateOf(frame)]));
    // A held call whose code is gone stays a dead letter, which can only be dropped.
    for (const frame of heldFramesOf(turn.state, this.#subgraph.roots))
      if ("why" in (fates.get(frame) ?? {})) fates.delete(frame);
    const lostFrames = [...fates].flatMap(([frame, fate]) =>
      "why" in fate ? [lostFrame(frame, fate.why, service)] : [],
    );
    const lost = [...findLostWorkOfKey(turn.state, this.#subgraph.roots), ...lostFrames];
    if (lost.length > 0 && this.#ports.app.missingMethods !== "dead-letters")
      throw lostFrames.length > 0
        ? new MaceKenError("MK_FRAMES_OUTDATED", `a call waits in code that has changed: ${lostFrames[0]!.what}`)
        : new MaceKenError("MK_METHOD_MISSING", `stored work needs a method that no longer exists: ${lost[0]!.what}`);

    turn.entered.enter(service);
    const earlierFailures = hasAsyncWork() ? turn.work.uncaughtSoFar() : undefined;
    applyFates(fates);
    outdated?.bringUpToDate();
    completeKey(this.#name, this.#subgraph);
    turn.entered.trial?.initialised?.();
    if (lost.length > 0) markHistoryGap(turn.state, this.#ports.sleepers.store, this.#name);
    for (const { park } of lost) park(turn);
    const from = this.#era?.missed.get(shapes[objects.indexOf(service)]!.number)?.upgradeFrom;
    if (from !== undefined) {
      this.#runReadyFunctions();
      this.#step = `upgraded(${from})`;
      callHook(service, "upgraded", from);
      this.#runReadyFunctions();
    }
    for (const [frame, fate] of fates) {
      if (!("method" in fate)) continue;
      this.#step = `${fate.method}, which goes on for a suspended call,`;
      markHistoryGap(turn.state, this.#ports.sleepers.store, this.#name);
      resumeElsewhere(frame, fate.method);
    }
    this.#runReadyFunctions();
    if (hasAsyncWork()) turn.work.finishCallee(earlierFailures);
    this.#requireNothingHidden();
  }

  #runReadyFunctions(): void {
    if (!hasAsyncWork()) return;
    this.#step = "an async function that the upgrade has continued";
    this.#turn.work.run();
  }

  /** The start has relied on `upgraded` to remove these fields. */
  #requireNothingHidden(): void {
    const { roots, objects, shapes } = this.#subgraph;
    let reached: ReadonlySet<object> | undefined;
    for (const [at, { number, record }] of shapes.entries())
      for (const field of this.#era?.missed.get(number)?.hiding ?? []) {
        if (!Object.hasOwn(objects[at]!, field)) continue;
        reached ??= reachableFrom(this.#turn.state, roots, this.#service);
        if (!reached.has(objects[at]!)) continue;
        const message = `the stored field ${shortName(record!.name)}.${field} hides the member of that name`;
        throw new MaceKenError("MK_FIELD_HIDES_MEMBER", message);
      }
  }
}

const remedy =
  "Fix the code and start again: the key is unchanged, and other keys go on. `maceken upgrade --dry-run` tries every sleeping key. Then retry the key's dead letters.";

/** The codes that say what does not fit. Any other would make a caller think that its own message was at fault. */
const codesOfUpgrades: ReadonlySet<string> = new Set([
  "MK_CLASS_MISSING",
  "MK_CODEC_INVALID",
  "MK_FIELD_HIDES_MEMBER",
  "MK_FRAMES_OUTDATED",
  "MK_METHOD_MISSING",
  "MK_UPGRADE_FAILED",
]);

const describedErrors = new WeakSet<object>();

/** Says which key an error of a waking turn is about. `step`: for people, the code that has thrown it. */
export function describeFailure(name: string, error: unknown, step = "its waking"): MaceKenError {
  if (error instanceof MaceKenError && describedErrors.has(error)) return error;
  const subject = `the key ${formatName(name)} cannot wake`;
  const isOfDisk = error instanceof MaceKenError && error.code.startsWith("MK_LOG_");
  const described =
    error instanceof MaceKenError && (isOfDisk || codesOfUpgrades.has(error.code))
      ? new MaceKenError(error.code as ErrorCode, `${subject}: ${error.message}`, {
          cause: error.cause,
          remedy: isOfDisk ? error.remedy : remedy,
        })
      : new MaceKenError("MK_UPGRADE_FAILED", `${subject}: ${step} threw ${nameAndMessageOf(error)}`, {
          cause: error,
          remedy,
        });
  describedErrors.add(described);
  return described;
}
