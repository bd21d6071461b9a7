/**
 * The turns that no message causes: birth, and the turn after each recovery, which also does the upgrade when the app's
 * version rose, and the rollback when it fell.
 */
import { MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { constructedFields, type ConstructedFields } from "../../heap/classes/constructed-fields.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { KindDefinition } from "../../service/kinds.ts";
import { type KeyChanges, noKeyChanges } from "../../lists/rebuild/changed-fields.ts";
import { classOfService, methodOf } from "../../service/service-class.ts";
import { callHook } from "../../turn/running/call-handler.ts";
import { checkExclusive } from "../../turn/running/exclusive.ts";
import { namePausedEffects } from "../../turn/work/failed-effects.ts";
import type { LostWork } from "../../turn/work/lost-work.ts";
import { resumeElsewhere, type ResumedFrame } from "../../turn/work/outdated-frames.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { messageInput } from "../../turn/contract/turn-input.ts";
import { noteOutline } from "../../turn/state/code-outline.ts";
import type { NodeState, RestoredWith } from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";
import { namedServices } from "../../turn/state/service-table.ts";
import { validateService } from "../../keys/life/service-check.ts";
import type { KeyedServices } from "../../keys/life/keyed-services.ts";
import { beginKeys, enterAtStart, isBelowErased, runAsKey } from "./keys-at-start.ts";
import { isBeingErased } from "../../turn/state/erasures.ts";
import { formatName } from "../../base/service-key.ts";
import { serviceOfFrame } from "../../turn/work/key-of-work.ts";
import type { KeyIndexes } from "../../keys/life/key-indexes.ts";
import type { StateSurvey } from "./state-survey.ts";
import { validateEntries } from "../../service/message-table.ts";
import { repairOlderData } from "./older-data.ts";

/** Errors: MK_START_FAILED, with what the program threw as cause. */
export function runBirth(turn: ActiveTurn, app: AppDefinition, keys: KeyedServices | undefined): void {
  const { part } = turn.ports;
  touch(turn.state).usesFormatsOf = "0.4.0";
  touch(turn.state).hasComparedCalls = true;
  if (part !== undefined) touch(turn.state).part = { index: part.index, count: part.count };
  if (keys !== undefined) {
    touch(turn.state).keyed = new Map();
    beginKeys(turn, keys);
  }
  for (const name of namedServices(turn.state, app))
    runStartStep("MK_START_FAILED", `the constructor of ${name}`, () => construct(turn, app, name));
  for (const name of turn.state.services.keys())
    runStartStep("MK_START_FAILED", `born() of ${name}`, () => callNamedHook(turn, name, "born"));
  noteConstructed(turn.state, new Map(), new Map());
  if (turn.state.outline !== undefined) noteOutline(turn.state, app);
}

/** Stores the fields that the constructors made, so that the next start can compare its program with this one. */
function noteConstructed(state: NodeState, unset: ConstructedFields, left: ConstructedFields): void {
  const now = constructedFields(state.constructed, unset, left);
  if (now !== state.constructed) touch(state).constructed = now;
}

/** What the first turn after a recovery has to do, as recovery found it. */
export interface RestartWork {
  /** Without it, the turn examines all keys and all work. */
  readonly survey?: StateSurvey;
  /** Absent unless they were built in advance. */
  readonly indexes?: KeyIndexes | undefined;
  /** Runs first. Throws if `upgraded` would convert the data a second time. */
  admitVersion?(now: number): void;
  /** Gives stored objects the fields that were added to their classes since. */
  bringUpToDate(): void;
  /** The new fields that stored objects do not get, by class. */
  readonly unset: ConstructedFields;
  /** The fields that stored objects keep although their class has lost them, by class. */
  readonly left?: ConstructedFields;
  /** An object of each class that the services of sleeping keys have. */
  readonly sleepingServices?: readonly object[];
  /** What the new code does to the keys of a kind. Absent if the code is the same. */
  readonly changesOf?: (kind: KindDefinition) => KeyChanges;
  /** Runs last, when the program has had its chance to repair the data. Throws if the new code would harm them. */
  checkHarm?(): void;
  /** If the node was restored from a backup: gives it a new incarnation. */
  adoptIncarnation(): void;
  /** Pending work whose code no longer exists. It becomes dead letters. */
  readonly lost: readonly LostWork[];
  /** Suspended functions whose code has changed, and the methods that continue them. */
  readonly resumed: readonly ResumedFrame[];
}

/** The turn after a recovery. Errors: MK_UPGRADE_FAILED and MK_START_FAILED, with what the program threw as cause. */
export function runRestart(
  turn: ActiveTurn,
  app: AppDefinition,
  work: RestartWork,
  keys: KeyedServices | undefined,
): void {
  const { state } = turn;
  const from = state.version;
  work.admitVersion?.(turn.now);
  const older = { turn, keys, suspects: work.survey?.suspects ?? state };
  const ofKeys = work.survey?.keyPrototypes ?? [...(state.keyed?.values() ?? [])];
  const examples = [...state.services.values(), ...ofKeys, ...(work.sleepingServices ?? [])];
  for (const type of new Set(examples.map(classOfService))) {
    validateEntries(type);
    checkExclusive(type, app.failure);
  }
  if (keys !== undefined) beginKeys(turn, keys, work.changesOf ?? (() => noKeyChanges));
  repairOlderData("beforeNewFields", older);
  work.bringUpToDate();
  repairOlderData("afterNewFields", older);
  noteConstructed(state, work.unset, work.left ?? new Map());
  const { incarnation } = state;
  work.adoptIncarnation();
  if (state.incarnation !== incarnation) {
    if (state.restoredAt !== undefined)
      touch(state).earlierRestores = [...(state.earlierRestores ?? []), state.restoredAt];
    touch(state).restoredAt = turn.now;
  }
  if (state.restoredWith?.lastId === Infinity) takeArrivals(turn, state.restoredWith);
  namePausedEffects(state, Object.keys(app.effects));
  repairOlderData("beforeHooks", older);
  // No code may run in a key that is being erased, and its work goes with it anyway.
  const isErased = (owner: object | undefined): boolean => isBeingErased(state, app.kinds, owner);
  // A frame shows its key only until the promise that it waits for is settled.
  const resumed = work.resumed.map((each) => ({ ...each, owner: serviceOfFrame(state, each.frame) }));
  for (const { park, owner } of work.lost) {
    if (isErased(owner)) continue;
    enterAtStart(turn, keys, owner);
    park(turn);
  }
  if (state.returned !== undefined) delete touch(state).returned;
  let stayed = [...state.services.keys()];
  if (from !== app.version) {
    const isRollback = from > app.version;
    const removed = isRollback ? [...state.services.keys()].filter((name) => !app.factories.has(name)) : app.removed;
    for (const name of removed) state.services.delete(name);
    if (keys === undefined && state.keyed !== undefined) dropKeyTables(state);
    else if (keys !== undefined && state.keyed === undefined) touch(state).keyed = new Map();
    stayed = [...state.services.keys()];
    // Existing services are upgraded before the constructors of new services get them. A rollback calls no hook, because the older code does not know the newer version.
    if (!isRollback) callUpgraded(turn, keys, from, ofKeys);
    const added = namedServices(state, app).filter((name) => !state.services.has(name));
    for (const name of added)
      runStartStep("MK_UPGRADE_FAILED", `the constructor of the new service ${name}`, () => construct(turn, app, name));
    for (const name of added)
      runStartStep("MK_UPGRADE_FAILED", `born() of the new service ${name}`, () => callNamedHook(turn, name, "born"));
    touch(state).version = app.version;
    if (isRollback) touch(state).takenBack = Math.max(from, state.takenBack ?? 0);
    else if (state.takenBack !== undefined && state.takenBack <= app.version) delete touch(state).takenBack;
  }
  for (const { frame, method, owner } of resumed) {
    if (isErased(owner)) continue;
    const resume = (): void =>
      runStartStep("MK_UPGRADE_FAILED", `${method}, which goes on for a suspended call,`, () =>
        resumeElsewhere(frame, method),
      );
    enterAtStart(turn, keys, owner);
    if (owner === undefined) resume();
    else runAsKey(turn, owner, resume);
  }
  repairOlderData("beforeRestarted", older);
  // Services that were created in this turn have not been restarted. A key's `restarted()` runs when the key is next used.
  for (const name of stayed)
    runStartStep("MK_START_FAILED", `restarted() of ${name}`, () => callNamedHook(turn, name, "restarted"));
  work.checkHarm?.();
}

function callNamedHook(turn: ActiveTurn, name: string, hook: "born" | "restarted"): void {
  turn.code.runFor(name);
  callHook(turn.state.services.get(name)!, hook);
}

function dropKeyTables(state: NodeState): void {
  for (const table of ["keyed", "kinds", "isUndivided", "lists", "erasing", "sleep"] as const)
    delete touch(state)[table];
}

/** `ofKeys` has an object for each class of the keys in the heap. */
function callUpgraded(
  turn: ActiveTurn,
  keys: KeyedServices | undefined,
  from: number,
  ofKeys: readonly object[],
): void {
  const upgrade = (name: string, service: object): void =>
    runStartStep("MK_UPGRADE_FAILED", `upgraded(${from}) of ${formatName(name)}`, () =>
      callHook(service, "upgraded", from),
    );
  for (const [name, service] of turn.state.services) {
    turn.code.runFor(name);
    upgrade(name, service);
  }
  if (!ofKeys.some((example) => "upgraded" in example)) return;
  for (const [name, service] of turn.state.keyed ?? [])
    if (methodOf(service, "upgraded") !== undefined && !isBelowErased(turn, keys!.kinds, name))
      runAsKey(turn, service, () => upgrade(name, service));
}

/**
 * In the first turn of a restored part: queues the messages that were under way between parts at the time of the
 * backup. The restore could not do that, because only the program can decode their values.
 */
function takeArrivals(turn: ActiveTurn, restored: RestoredWith): void {
  for (const { payload, origin } of restored.arrivals) {
    // All parts look alike to a service, so the part's own name can stand for the sender's.
    const input = messageInput(turn.ports.nodeName, readPayload(payload), undefined, undefined, turn.ports.part);
    if (input.kind === "request") turn.addLocal({ request: { ...input.request, origin: origin! } });
    else if (input.kind === "outcome") turn.addLocal({ call: input.call, outcome: input.outcome });
  }
  touch(turn.state).restoredWith = { ...restored, arrivals: [], lastId: turn.nextId() };
}

/** Runs one step of the start, and says in its error which step failed. MaceKen's own errors keep their code. */
function runStartStep(code: "MK_UPGRADE_FAILED" | "MK_START_FAILED", what: string, action: () => void): void {
  try {
    action();
  } catch (error) {
    if (error instanceof MaceKenError) throw error;
    const isWithoutSuper = error instanceof ReferenceError && error.message.includes("super constructor");
    throw new MaceKenError(code, `${what} threw ${nameAndMessageOf(error)}`, {
      cause: error,
      ...(isWithoutSuper ? { remedy: "Begin the constructor with super();" } : {}),
    });
  }
}

function construct(turn: ActiveTurn, app: AppDefinition, name: string): void {
  const { services } = turn.state;
  turn.code.runFor(name);
  const service = turn.code.within("constructing", name, () => app.factories.get(name)!(Object.fromEntries(services)));
  validateService(() => name, service, app);
  services.set(name, service);
}
