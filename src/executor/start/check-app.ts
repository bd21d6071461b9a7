/**
 * Checks an app against recovered data before any turn runs: versions, services, classes, and the methods that timers,
 * continuations, deferred messages and messages of the node to itself refer to. If something does not fit, the check
 * throws an error that lists it, and the data stay as they were.
 *
 * A *sleeping* key is stored on disk and not in the heap. A *frame* is the stored state of a suspended async function.
 * A *held* call has failed, and waits as a dead letter for an operator.
 */
import { isOutdated, isSuspended } from "../../async/suspended-calls.ts";
import { MaceKenError } from "../../base/error.ts";
import { isFrameClass } from "../../base/frame-class.ts";
import { type NodePart, partsDiffer } from "../../base/part.ts";
import { isTemporalName, temporalRemedy } from "../../codec/temporal.ts";
import { callOfContent, isContentName, shortTypeName } from "../../codec/value-codec.ts";
import { findPaths } from "../../codec/value-path.ts";
import { reachedObjects, childrenOfObject } from "../../heap/classes/children.ts";
import { classOfInstance, requireProgramClasses, StandInRecord } from "../../heap/classes/class-registry.ts";
import type { ClassChange } from "../../heap/loading/outdated-objects.ts";
import type { AppDefinition } from "../../service/app.ts";
import { findLostWork, lostFrame, type LostWork, type StayingServices } from "../../turn/work/lost-work.ts";
import { outdatedHeldFrames } from "../../turn/work/held-calls.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { lostAgain, lostFramesAgain } from "../../turn/work/returned-work.ts";
import {
  fateOf,
  type FrameFate,
  formatCallFrame,
  formatFrameMove,
  listOfMove,
  type ResumedFrame,
} from "../../turn/work/outdated-frames.ts";
import { remedyWithEntries } from "../../turn/work/resume-entries.ts";
import { allServices, namedServices } from "../../turn/state/service-table.ts";
import { promiseOfTimer } from "../../turn/state/suspended-call.ts";
import { checkKeyed } from "./check-keys.ts";
import {
  findMissingClasses,
  findSleepingWork,
  formatSleepingWork,
  requireUpgradable,
  type SleepingWork,
} from "./check-sleepers.ts";
import { Refusals } from "./refusals.ts";
import type { SleeperPlan } from "./sleeper-plan.ts";
import type { StateSurvey } from "./state-survey.ts";
import type { KeyView } from "../../keys/view/key-view.ts";
import { serviceOfFrame } from "../../turn/work/key-of-work.ts";
import { formatSleepers, type UpgradeFacts } from "./upgrade-facts.ts";
import { shellWord } from "../../base/visible-text.ts";
import { findStranded, maxStranded, strandedRemedy } from "./stranded-calls.ts";

export interface AppFit {
  /** Pending work that the app can no longer do. The app says that this becomes dead letters. */
  readonly lost: readonly LostWork[];
  /** Suspended functions that other methods take over. */
  readonly resumed: readonly ResumedFrame[];
  /** What becomes of each suspended function whose code has changed. */
  readonly fates: ReadonlyMap<object, FrameFate>;
  /** Dead letters of held calls that cannot go on: they stay until their code returns, or they are dropped. */
  readonly stuck: readonly string[];
  /** What becomes of the work of sleeping keys when they wake. */
  readonly asleep: SleepingWork;
}

/** The stored data that the check examines. */
export interface StoredData {
  readonly state: NodeState;
  /** Classes in the log that the program does not have. */
  readonly missing: readonly StandInRecord[];
  /** The loaded objects of those classes, whether or not the state still reaches them. */
  readonly standIns: readonly object[];
  readonly survey: StateSurvey;
  /** How the classes of stored objects have changed. */
  readonly changes: readonly ClassChange[];
  readonly keys: KeyView;
  readonly sleepers: SleeperPlan;
}

/**
 * `takesBack`: an older version of the app may start, on the data of this version. The services and work that only the newer version has are then
 * lost.
 */
export function checkApp(data: StoredData, app: AppDefinition, takesBack: number | undefined): AppFit {
  const { state, changes, sleepers } = data;
  requireCompatibleVersion(state, app, takesBack);
  const refusals = new Refusals();
  refusals.try(() => checkKeyed(state, app, data.keys, sleepers.code, data.survey.strayNames));
  const fit = refusals.try(() => {
    const isRollback = app.version < state.version;
    checkServices(state, app, isRollback);
    if (isRollback) refusals.try(() => checkFields(state, app, changes, sleepers.changes));
    return checkCode(data, app, isRollback, refusals);
  });
  refusals.throwIfAny();
  return fit!;
}

/** Throws if classes are missing, because all their methods would seem to be missing too. Other errors go to `refusals`. */
function checkCode(data: StoredData, app: AppDefinition, isRollback: boolean, refusals: Refusals): AppFit {
  const { state, missing, sleepers, survey } = data;
  const staying: StayingServices = { has: (service) => survey.keeps(service) };
  const outdated = missing.length > 0 ? checkClasses(data, staying) : [];
  refusals.try(() => requireUpgradable(sleepers));
  const asleep = findSleepingWork(sleepers);
  const fates = new Map(outdated.map((frame) => [frame, fateOf(frame)]));
  const stuck = missing.length > 0 ? addHeld(fates, state) : [];
  const resumed: ResumedFrame[] = [];
  const lostFrames: LostWork[] = [];
  const again = lostFramesAgain(
    state,
    [...fates].flatMap(([frame, fate]) => ("why" in fate ? [frame] : [])),
  );
  for (const [frame, fate] of fates) {
    if ("method" in fate) resumed.push({ frame, method: fate.method });
    else if ("why" in fate && !again.lost.has(frame))
      lostFrames.push(lostFrame(frame, fate.why, serviceOfFrame(state, frame)));
  }
  for (const frame of again.stay) fates.delete(frame);
  const isParked = app.missingMethods === "dead-letters";
  if (lostFrames.length + asleep.lostFrames.length > 0 && !isParked) {
    const list = lostFrames.map(({ what }) => what);
    const sleeping = formatSleepingWork(asleep.lostFrames);
    const count = asleep.lostFrames.reduce((sum, each) => sum + each.count, list.length);
    const specimens = sleepers.code.frames.flatMap(({ specimen, isHeld }) => (isHeld ? [] : [specimen]));
    const candidates = [...outdated.filter((frame) => !again.lost.has(frame)), ...specimens.filter(isOutdated)];
    const refused = candidates.filter((frame) => "why" in fateOf(frame));
    refusals.add(
      "MK_FRAMES_OUTDATED",
      `${count} suspended ${count === 1 ? "call waits" : "calls wait"} in code that has changed: ${shortList([...countEqual(list), ...sleeping])}`,
      { details: [...list, ...sleeping], ...remedyWithEntries(refused) },
    );
  }
  const stranded = findStranded(state, app, data.keys, sleepers);
  if (stranded.length > 0) {
    const list = stranded.map((frame) => `${formatCallFrame(frame)}: ${(fateOf(frame) as { why: string }).why}`);
    const calls = list.length === 1 ? "call waits" : `${list.length >= maxStranded ? "or more " : ""}calls wait`;
    const message = `${list.length} held ${calls} for a callee in code that has changed: ${shortList(countEqual(list))}`;
    refusals.add("MK_FRAMES_OUTDATED", message, { details: list, remedy: strandedRemedy });
  }
  const found = findLostWork(state, survey.suspects, staying, (name, method) =>
    sleepers.code.lacksMethod(name, method),
  );
  const lost = [...found.map((work) => lostAgain(state, work) ?? work), ...again.lost.values(), ...lostFrames];
  const list = found.flatMap((work) =>
    (isRollback && work.isOfRemoved) || lostAgain(state, work) !== undefined ? [] : [work.what],
  );
  const sleeping = formatSleepingWork(asleep.lostCalls);
  if (list.length + sleeping.length > 0 && !isParked)
    refusals.add(
      "MK_METHOD_MISSING",
      `stored work needs methods that no longer exist: ${shortList([...countEqual(list), ...sleeping])}`,
      { details: [...list, ...sleeping], ...remedyForTimers([...list, ...sleeping]) },
    );
  return { lost, resumed, fates, stuck, asleep };
}

/** A periodic timer never ends, so the usual remedy of waiting for the work is not enough. */
function remedyForTimers(lost: readonly string[]): { remedy?: string } {
  const methods = new Set(lost.flatMap((what) => /^timer \S*\.([^.\s]+)/.exec(what)?.[1] ?? []));
  if (methods.size === 0) return {};
  const commands = Array.from(methods, (method) => `\`maceken timers cancel DIR --method ${shellWord(method)}\``);
  return {
    remedy:
      `Cancel the timers while the node is stopped, with ${commands.join(" and ")}; --service limits that to one kind. ` +
      "Otherwise keep the method until no pending work calls it.",
  };
}

export function describeFit(fit: AppFit): Pick<UpgradeFacts, "lost" | "resumed" | "moved" | "doubtful" | "stuck"> {
  const { lost, resumed, fates, stuck, asleep } = fit;
  const awake: Record<"moved" | "doubtful", string[]> = { moved: [], doubtful: [] };
  for (const [frame, fate] of fates)
    if ("move" in fate) awake[listOfMove(fate.move)].push(formatFrameMove(frame, fate.move));
  return {
    lost: [...lost.map(({ what }) => what), ...formatSleepingWork([...asleep.lostCalls, ...asleep.lostFrames])],
    resumed: [
      ...resumed.map(({ frame, method }) => `${formatCallFrame(frame)}, goes on in ${method}`),
      ...formatSleepingWork(asleep.resumed),
    ],
    moved: [...countEqual(awake.moved), ...formatSleepingWork(asleep.moved)],
    doubtful: [...countEqual(awake.doubtful), ...formatSleepingWork(asleep.doubtful)],
    stuck: [...countEqual(stuck), ...formatSleepingWork(asleep.stuck)],
  };
}

/**
 * Adds the functions of held calls that can go on. Returns those that cannot, because a dead letter that waits for
 * an operator does not prevent the start.
 */
function addHeld(fates: Map<object, FrameFate>, state: NodeState): string[] {
  const stuck: string[] = [];
  for (const frame of outdatedHeldFrames(state)) {
    if (fates.has(frame)) continue;
    const fate = fateOf(frame);
    if ("why" in fate) stuck.push(`${formatCallFrame(frame)}: ${fate.why}`);
    else fates.set(frame, fate);
  }
  return stuck;
}

/** Checks that the data belong to the part as which they were opened. Errors: MK_PARTS_DIFFER. */
export function requireSamePart({ part: stored }: NodeState, name: string, part: NodePart | undefined): void {
  if (stored?.count !== part?.count) throw partsDiffer(part?.node ?? name, stored?.count ?? 1, part?.count ?? 1);
  if (stored?.index !== part?.index)
    throw new MaceKenError("MK_PARTS_DIFFER", `the data of ${name} are those of part ${stored!.index}`, {
      remedy: "Put the data of each part back where they were.",
    });
}

/** Refuses an app that is older than the data, unless this is a rollback. Errors: MK_VERSION_LOWER. */
export function requireCompatibleVersion(state: NodeState, app: AppDefinition, takesBack: number | undefined): void {
  if (app.version >= state.version || takesBack === state.version) return;
  const only = takesBack === undefined ? "" : `, and --take-back-from undoes only version ${takesBack}`;
  throw new MaceKenError(
    "MK_VERSION_LOWER",
    `the data were written by version ${state.version} of the app, but this is version ${app.version}${only}`,
  );
}

/**
 * Refuses a rollback that would add fields. Initialisers are written for new objects and for data of earlier versions.
 * In data of a later version, they would replace what that version has stored in another form.
 */
function checkFields(
  { version }: NodeState,
  app: AppDefinition,
  changes: readonly ClassChange[],
  changesAsleep: readonly ClassChange[],
): void {
  const fieldsIn = ({ name, added }: ClassChange, where: string): string[] =>
    added.map((field) => `${name.slice(name.lastIndexOf("#") + 1)}.${field} (${where})`);
  const list = [
    ...changes.flatMap((change) => fieldsIn(change, formatObjects(change.objects))),
    ...changesAsleep.flatMap((change) => fieldsIn(change, `in ${formatSleepers(change.objects)}`)),
  ];
  if (list.length > 0)
    throw new MaceKenError(
      "MK_VERSION_LOWER",
      `version ${app.version} of the app cannot go on with the data of version ${version}, which does not store fields that it needs: ${shortList(list)}`,
      {
        details: list,
        remedy: `Give the older code a version above ${version}, and set these fields in \`upgraded\`.`,
      },
    );
}

function checkServices(state: NodeState, app: AppDefinition, isRollback: boolean): void {
  const gone = [...state.services.keys()].filter((name) => !app.factories.has(name));
  const unlisted = isRollback ? [] : gone.filter((name) => !app.removed.includes(name));
  if (unlisted.length > 0)
    throw new MaceKenError(
      "MK_SERVICE_REMOVED",
      `the data contain services that the app does not have: ${unlisted.join(", ")}`,
      { details: unlisted },
    );
  if (app.version !== state.version) return;
  const added = namedServices(state, app).filter((name) => !state.services.has(name));
  const refuse = (what: string, names: readonly string[]): MaceKenError =>
    new MaceKenError("MK_APP_INVALID", `the app ${what}: ${names.join(", ")}`, {
      remedy: "Raise the app's version: services are added and removed by an upgrade.",
    });
  if (gone.length > 0) throw refuse("removes services, but still has the version of the data", gone);
  if (added.length > 0) throw refuse("has services that the data do not have", added);
}

/**
 * Objects of a missing class may stay in the log, and in services that are removed, but nothing that stays may refer to
 * them. Returns the suspended functions that no longer exist: their frames are such objects too, but there are ways to
 * continue without the class.
 */
function checkClasses({ state, missing, standIns, sleepers }: StoredData, staying: StayingServices): readonly object[] {
  const leaving = new Set<unknown>();
  for (const service of state.services.values()) if (!staying.has(service)) leaving.add(service);
  const isGone = (object: object): boolean => leaving.has((object as { $this?: unknown }).$this);
  const found = new Map<StandInRecord, { readonly first: object; objects: number }>();
  const frames: object[] = [];
  // Requests wait for this search, so it leaves the paths to a refusal.
  for (const object of searchFor(standIns, state, staying, (each) => !isGone(each))) {
    const record = classOfInstance(object);
    if (!(record instanceof StandInRecord)) continue;
    if (isFrameClass(record.compiledName)) {
      if (isSuspended(object) && !isGone(object)) frames.push(object);
      continue;
    }
    found.getOrInsert(record, { first: object, objects: 0 }).objects++;
  }
  const asleep = findMissingClasses(sleepers);
  const needed = missing.filter((record) => found.has(record) || asleep.has(record));
  if (needed.length === 0) return frames;
  requireProgramClasses();
  const examples = new Set<unknown>(Array.from(found.values(), ({ first }) => first));
  const childrenThatStay = (object: object): Iterable<[string, unknown]> =>
    isGone(object) ? [] : childrenOfObject(object);
  const reached = findPaths(whatStays(state, staying), (value) => examples.has(value), childrenThatStay);
  const paths = new Map(Array.from(reached, ({ value, path }) => [value, path]));
  const details = needed.map((record) => {
    const { keys, example } = asleep.get(record) ?? {};
    const { first, objects = 0 } = found.get(record) ?? {};
    const path = paths.get(first) ?? example;
    const name = record.compiledName;
    return { name, path, objects, candidates: record.candidates, ...(keys !== undefined && { sleepingKeys: keys }) };
  });
  const list = details.map(({ name, path, objects, candidates, sleepingKeys }) => {
    const maybe = candidates.length > 0 ? `; it may be one of ${candidates.join(", ")}` : "";
    const pieces = [
      ...(objects === 0 ? [] : [formatObjects(objects)]),
      ...(sleepingKeys === undefined ? [] : [`in ${formatSleepers(sleepingKeys)}`]),
      ...(path === undefined ? [] : [`such as ${path}`]),
    ];
    return `${name} (${pieces.join(", ")}${maybe})`;
  });
  const areConstants = needed.every(({ isConstant }) => isConstant);
  const [one, several] = areConstants ? ["a static field", "static fields"] : ["a class", "classes"];
  throw new MaceKenError(
    "MK_CLASS_MISSING",
    `${list.length === 1 ? one : `${list.length} ${several}`} of stored objects ${list.length === 1 ? "does" : "do"} not exist any more: ${shortList(list)}`,
    {
      details,
      ...(areConstants
        ? { remedy: "Put the static field back. If you renamed it, keep the old name as an alias of the new one." }
        : remedyFor(details)),
    },
  );
}

/** Returns objects that stay, among them all stand-ins that matter. It searches the whole state only if it has to. */
function searchFor(
  standIns: readonly object[],
  state: NodeState,
  staying: StayingServices,
  enters: (object: object) => boolean,
): Iterable<object> {
  const isFrame = (object: object): boolean => isFrameClass(classOfInstance(object)!.compiledName);
  // A log often has only the name of a class, or the frames of finished calls.
  const wanted = standIns.filter((object) => !isFrame(object) || isSuspended(object));
  if (wanted.length === 0) return [];
  const owners = new Set<unknown>(
    wanted.map((object) => (isFrame(object) ? serviceOfFrame(state, object) : undefined)),
  );
  if (!owners.has(undefined)) {
    // When an async handler was edited, its few calls are found from their own keys.
    const roots = [...owners].filter((owner) => staying.has(owner as object));
    for (const timer of state.timers.values()) if (owners.has(promiseOfTimer(timer)?.owner)) roots.push(timer);
    for (const reply of state.calls.values()) if (owners.has(reply.promise?.owner)) roots.push(reply);
    const reached = reachedObjects(roots, enters);
    if (wanted.every((object) => reached.has(object))) return reached;
  }
  const roots = Array.from(whatStays(state, staying), ([, root]) => root);
  return reachedObjects(roots, enters);
}

/** Returns a remedy if classes are missing because there is no Temporal, or no call of `persistent` for them. */
function remedyFor(missing: readonly { readonly name: string }[]): { remedy?: string } {
  const contentNames = missing.map(({ name }) => name).filter(isContentName);
  if (contentNames.some((name) => isTemporalName(shortTypeName(name))))
    return { remedy: `The data have values of Temporal, and this process has no Temporal. ${temporalRemedy}` };
  const calls = contentNames.map(callOfContent);
  if (calls.length === 0) return {};
  return { remedy: `Call ${calls.join(" and ")} in a module that the app imports, as when the values were stored.` };
}

function* whatStays(state: NodeState, staying: StayingServices): Iterable<[string, unknown]> {
  for (const [name, service] of allServices(state)) if (staying.has(service)) yield [name, service];
  for (const [id, timer] of state.timers)
    if (staying.has(timer.service) || promiseOfTimer(timer) !== undefined)
      yield [`timer ${timer.method} (${id})`, timer];
  for (const [, reply] of state.calls)
    if (reply.service === null || staying.has(reply.service))
      yield [`callback ${reply.method || "?"} of ${reply.what}`, reply];
  for (const object of state.sleep?.shared?.objects.values() ?? []) yield ["an object of sleeping keys", object];
}

function formatObjects(count: number): string {
  return count === 1 ? "1 object" : `${count} objects`;
}

function countEqual(list: readonly string[]): string[] {
  return Array.from(
    Map.groupBy(list, (each) => each),
    ([each, { length }]) => (length === 1 ? each : `${each} (${length} times)`),
  );
}

const maxListed = 20;

function shortList(list: readonly string[]): string {
  const rest = list.length > maxListed ? `; and ${list.length - maxListed} more` : "";
  return list.slice(0, maxListed).join("; ") + rest;
}
