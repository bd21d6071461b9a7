/**
 * Tries an upgrade, or a rollback, on a copy: reads the data directory into memory, runs the first turn of the new code
 * there, and throws everything away. Keys that are on disk (*sleeping* keys) are tried in the same way, one at a time
 * (try-sleepers.ts). Writes nothing and sends nothing; messages that the turn would send are only counted. The node can
 * keep running.
 */
import { resolve } from "node:path";
import { assert } from "../../base/assert.ts";
import { MaceKenError } from "../../base/error.ts";
import { indexOfPart, type NodePart } from "../../base/part.ts";
import { Kernel } from "../../kernel/kernel.ts";
import { noPeers } from "../../kernel/contract/kernel-options.ts";
import type { KernelEffect, Note } from "../../kernel/contract/kernel-effect.ts";
import { headsIn, KernelLoader } from "../../kernel/kernel-loader.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { TurnDescription } from "../../observe/log/describe-turn.ts";
import { keyFigures, type ListFigures } from "../../observe/state/key-figures.ts";
import { PinningDisk } from "../../log/disk/pinning-disk-node.ts";
import { StoredReader } from "../../observe/log/stored-reader.ts";
import type { ListDuplicates, ListWait, ComparisonWait, GroupCensus } from "../../lists/group-census.ts";
import type { UpgradeFacts, UpgradeWarning } from "../../executor/start/upgrade-facts.ts";
import { namedServices } from "../../turn/state/service-table.ts";
import { type HeldList, HeldLists } from "./held-lists.ts";
import { mergeTrials } from "./merge-trials.ts";
import { SleeperFindings, type SleepersTried, type TrialProgress } from "./try-sleepers.ts";
import type { AppDefinition } from "../../service/app.ts";
import { MessagesOfPeers, type RefusedMessages } from "./messages-of-peers.ts";
import type { PendingReport } from "../../observe/state/pending.ts";
import { pendingOfNode } from "../../observe/state/key-reports.ts";
import { describeTurns } from "../../observe/log/read-turns.ts";
import {
  type SuspendedFate,
  suspendedFates,
  type ResumeEntry,
  resumeEntries,
} from "../../executor/start/suspended-fates.ts";
import {
  changesByClass,
  changesByService,
  type ClassOfChanged,
  maxAlikeChanged,
  type ServiceChanges,
  UpgradeTurn,
} from "./upgrade-changes.ts";
import { requireDirectory, requireIntactLog, loadInto } from "../../observe/log/read-directory.ts";
import { FollowerMemory } from "../../driver/follower-memory.ts";
import { prepareStart } from "../../driver/kernel-follower.ts";
import { engineHeap } from "../../node/process/engine-heap.ts";
import { memoryLimits } from "../../node/process/memory-limits.ts";
import { newIncarnation } from "../../node/process/random-name.ts";
import { hashesOfProgram } from "../../node/process/program-hash.ts";
import type { Sleeper } from "../../turn/sorted/sleeper-format.ts";
import { parseConsent } from "../../executor/start/repeated-upgrade.ts";
import type { StartFindings } from "../../executor/start/start-check.ts";
import { rhythmOf } from "../../observe/state/timers.ts";
import { LastOutline } from "../../turn/state/code-outline.ts";
import type { TimerState } from "../../turn/state/node-state.ts";
import { goneFunction } from "../../async/renamed-functions.ts";
import { parameterWarning } from "../../executor/start/upgrade-harm.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { allClasses } from "../../heap/classes/class-registry.ts";
import { changeOfParameters, parametersOfEffect, schedulesIn } from "../../service/parameters.ts";

/** How many entries are listed for each kind of waiting work. */
const maxWaiting = 5;
/** With fewer objects in memory, the first turn is too short to report. */
const minObjectsForPause = 20_000;
/** A rough figure for small keys with three lists. Awake keys have no trial of their own that could be timed. */
const passMsPerAwakeKey = 0.1;

export interface UpgradeTrial extends Omit<CodeChanges, "warnings"> {
  readonly node: string;
  /** The last turn of the copy. */
  readonly turn: number;
  readonly fromVersion: number;
  readonly toVersion: number;
  readonly objects: number;
  readonly services: {
    readonly born: readonly string[];
    readonly removed: readonly string[];
    readonly upgraded: readonly string[];
  };
  readonly classes: UpgradeFacts["changes"];
  /** The lists that would be rebuilt after the start, with the number of their keys. */
  readonly rebuiltLists: readonly { readonly name: string; readonly keys: number; readonly reason: string }[];
  /** Those among them for which somebody would wait. Empty in a quick trial. */
  readonly listWaits: readonly ListWait[];
  /** Those for which `select` would wait, although some or all pages would not. Absent if there are none. */
  readonly selectionWaits?: readonly ListWait<"selection">[];
  /** The other lists that would be compared with their keys, and who would wait for a comparison. Absent if there are none. */
  readonly comparedLists?: UpgradeTrial["rebuiltLists"];
  readonly comparisonWaits?: readonly ComparisonWait[];
  /** How long the first turn has taken, with its checks. All requests wait for it. Absent if few objects are in memory. */
  readonly pauseMs?: number;
  /** The unique lists that would have duplicates. Empty in a quick trial. */
  readonly duplicates: readonly ListDuplicates[];
  /** The suspended functions that hold a list; empty in a quick trial. The command reports only those whose list is removed, or rebuilt in any part. */
  readonly heldLists: readonly HeldList[];
  readonly deadLetters: readonly string[];
  /** What becomes of the calls that are suspended in async functions. */
  readonly suspended: readonly SuspendedFate[];
  readonly resume: readonly ResumeEntry[];
  /**
   * The size of the record that the turn would write. `messages` counts the messages that it would send to each peer.
   */
  readonly recordBytes: number;
  readonly messages: readonly { readonly to: string; readonly count: number }[];
  /**
   * Peers that may have sent messages which have not arrived yet. Such messages are in the data of the peers and were not
   * tried.
   */
  readonly peers: readonly string[];
  /** Messages that peers have sent lately, and that this version would refuse. Not known if the start would be refused. */
  readonly refused: readonly RefusedMessages[];
  /** What the first turn changes in values that are there, by service. Undefined if it is not known. */
  readonly changed: readonly ServiceChanges[] | undefined;
  /** What the first turn changes in objects that are there, by class, with the new fields that it sets. Undefined if it is not known. */
  readonly changedObjects: readonly ClassOfChanged[] | undefined;
  /**
   * For an older version: what the upgrade to the newer one changed, which stays changed. Undefined if the log does not have that turn any more.
   */
  readonly changedBefore?: readonly ServiceChanges[] | undefined;
  /** The version that was rolled back, if `upgraded` would now run a second time on what it has changed before. */
  readonly upgradedBefore?: number;
  /** The same, but only if both that upgrade and this one have steps, whether or not they change a value. */
  readonly repeatedVersion?: number | undefined;
  /** The work that waits at present. What becomes of suspended calls is in `suspended`, and what is lost in `deadLetters`. */
  readonly waiting: PendingReport;
  /** The periodic timers that get another schedule, by their method, with one example. Empty in a quick trial. */
  readonly changedTimers: readonly ChangedTimers[];
  /** Harm that is likely. The node starts all the same, and `--strict` fails. */
  readonly warnings: readonly UpgradeWarning[];
  /** Messages that the program logged, and the notes of the start other than `warnings`. */
  readonly notes: readonly Note[];
  /** What the trial of all sleeping keys has found. Absent if no key sleeps, or if the start would be refused. */
  readonly sleeping?: SleepersTried;
  /** The error with which the start would be refused, or null. */
  readonly error: MaceKenError | null;
}

export interface ChangedTimers {
  readonly target: string;
  readonly example: string;
  readonly count: number;
}

export interface TrialOptions {
  /** The app may be older than the data. A number allows that only for the data of this version. */
  readonly takesBack?: number | undefined;
  /** As in `startNode`. */
  readonly repeatUpgrade?: string | undefined;
  readonly acceptLoss?: string | undefined;
  readonly part?: NodePart | undefined;
  /**
   * With this function, all sleeping keys are tried, which takes time in proportion to their number. Without it only a sample is, and a
   * key in the sample that cannot wake is an error of the app.
   */
  readonly onProgress?: TrialProgress;
}

/** Throws only if the directory cannot be read. Errors in the app are part of the result. */
export function tryUpgrade(
  path: string,
  app: AppDefinition,
  options: TrialOptions,
  disk = new PinningDisk(),
): UpgradeTrial {
  using opened = new DisposableStack();
  const sorted = opened.adopt(new StoredReader(disk, resolve(path)), (reader) => reader.close());
  const { takesBack, part, onProgress } = options;
  const { directory, manifest } = requireDirectory(disk, path);
  requireIntactLog(disk, directory, manifest, path);
  const kernel = new Kernel({
    name: manifest.name,
    part,
    app,
    peering: noPeers,
    random: Math.random,
    newIncarnation,
    durable: true,
    ...hashesOfProgram(app),
    takesBack,
    repeatConsentAt: parseConsent(options.repeatUpgrade),
    acceptLoss: options.acceptLoss,
    sorted,
  });
  const loader = new KernelLoader(kernel);
  const messages = new MessagesOfPeers();
  const upgrade = new UpgradeTurn();
  loader.watch({
    image: (object) => upgrade.image(object),
    entry() {},
    turn(head, root) {
      messages.turn(head);
      upgrade.turn(head, root);
    },
  });
  disk.pin(directory);
  loadInto(loader, disk, resolve(directory), manifest);
  disk.pin(directory);
  const stored = loader.state.part;
  // Only the state says which part a directory has.
  if (part === undefined && stored !== undefined) {
    const node = stored.index === 0 ? manifest.name : manifest.name.slice(0, manifest.name.lastIndexOf("."));
    return tryUpgrade(path, app, { ...options, part: { node, ...stored } }, disk);
  }
  const objects = loader.heap.objectCount;
  if (onProgress !== undefined) loader.heap.countReachable();
  const turn = kernel.view.executed;
  let effects: readonly KernelEffect[] = [];
  let error: MaceKenError | null = null;
  let suspended: readonly SuspendedFate[] = [];
  let resume: readonly ResumeEntry[] = [];
  let waiting: PendingReport | undefined;
  let takenBack: number | undefined;
  const heldLists = new HeldLists(app);
  let ofCode: CodeChanges = { goneAwaits: [], changedSchedules: [], warnings: [] };
  let timers: readonly TimerState[] = [];
  let reportMs = 0;
  let pauseMs: number | undefined;
  loader.beforeCheck((state) => {
    const startMs = performance.now();
    if (onProgress !== undefined) {
      heldLists.addAwake(state);
      ofCode = compareCode(new LastOutline(state), app, loader.findings.findGoneAwaits!());
      timers = [...state.timers.values()];
    }
    ({ takenBack } = state);
    waiting = pendingOfNode(kernel.view, maxWaiting, 0);
    suspended = suspendedFates(state, app, kernel.view.keys, loader.findings.sleeperPlan!);
    resume = resumeEntries(state, loader.findings.sleeperPlan!);
    reportMs = performance.now() - startMs;
  });
  try {
    if (objects >= minObjectsForPause) prepareStart(loader, new FollowerMemory(engineHeap, memoryLimits()));
    const startMs = performance.now();
    effects = loader.finish({ monotonicMs: startMs, wallMs: Date.now() });
    if (objects >= minObjectsForPause) pauseMs = Math.round(performance.now() - startMs - reportMs);
    if (onProgress === undefined) loader.findings.sleeperTrials?.requireSampleWakes();
  } catch (thrown) {
    if (!(thrown instanceof MaceKenError)) throw thrown;
    error = thrown;
  }
  const { upgrade: facts, repeatedVersion } = loader.findings;
  assert(facts !== undefined, "a loader that has begun to finish knows what would change");
  const before = facts.services;
  const isRollback = facts.fromVersion > app.version;
  const record = effects.find((effect) => effect.kind === "append")?.bytes;
  /** Returns undefined if the log does not have the turn any more. */
  const findTurn = (number: number, tried?: { turn: number; record: Uint8Array }): TurnDescription | undefined => {
    const read = describeTurns(disk, directory, manifest, number, {
      maxPerShape: maxAlikeChanged,
      ...(tried && { tried }),
    });
    return Iterator.from(read.turns).find((each) => each.turn === number);
  };
  const { turnNumber } = upgrade;
  const firstTurn = record && findTurn(turn + 1, { turn: turn + 1, record });
  const turnBefore = isRollback && turnNumber !== undefined ? findTurn(turnNumber) : undefined;
  const names = namedServices(kernel.view.state, app);
  const warned = new Set(loader.findings.warningNotes.map(({ message }) => message));
  const peerAt = (index: number): string => kernel.view.channels.at(index)!.peer;
  const whyOnlyCompared = (list: ListFigures) => (list.rebuilding === undefined ? list.comparing : undefined);
  const comparedLists = error === null ? listsInPass(kernel.view, whyOnlyCompared) : [];
  const ofHeap: UpgradeTrial = {
    node: manifest.name,
    turn,
    objects,
    error,
    fromVersion: facts.fromVersion,
    toVersion: app.version,
    services: {
      born: names.filter((name) => !before.includes(name)),
      removed: before.filter((name) => !names.includes(name)),
      upgraded: facts.fromVersion >= app.version ? [] : before.filter((name) => names.includes(name)),
    },
    classes: facts.changes,
    rebuiltLists: error === null ? listsInPass(kernel.view, ({ rebuilding }) => rebuilding) : [],
    ...(comparedLists.length > 0 && { comparedLists }),
    listWaits: [],
    ...(pauseMs !== undefined && { pauseMs }),
    duplicates: [],
    heldLists: heldLists.all,
    deadLetters: facts.lost,
    suspended,
    resume,
    recordBytes: record?.length ?? 0,
    messages: record === undefined ? [] : messagesIn(record, kernel),
    changed: firstTurn && changesByService(firstTurn),
    changedObjects: firstTurn && changesByClass(firstTurn),
    ...(isRollback && { changedBefore: turnBefore && changesByService(turnBefore) }),
    ...(takenBack !== undefined && facts.fromVersion < app.version && { upgradedBefore: takenBack }),
    ...(repeatedVersion !== undefined && { repeatedVersion }),
    waiting: waiting!,
    peers: Array.from(kernel.view.channels.all(), ({ peer }) => peer).filter(
      (peer) => indexOfPart(part, peer) === undefined,
    ),
    refused: error === null ? messages.refusedBy(kernel.view.state, peerAt, loader.findings.sleeperPlan) : [],
    ...ofCode,
    changedTimers: [],
    warnings: [...facts.warnings, ...ofCode.warnings],
    notes: effects.flatMap((effect) =>
      effect.kind === "note" && !warned.has(effect.note.message) ? [effect.note] : [],
    ),
  };
  const trials = loader.findings.sleeperTrials;
  const census = error === null && onProgress !== undefined ? kernel.countGroups() : undefined;
  const onWoken = (sleeper: Sleeper): void => census?.addWoken(sleeper);
  const trialsBeganMs = performance.now();
  // Without a trial, each key counts as one object.
  const asleep =
    trials === undefined || onProgress === undefined
      ? { classes: facts.changesAsleep }
      : new SleeperFindings(kernel.view.state, app, trials, onWoken).tryAll(onProgress);
  const ofLists = census && findingsOf(census, passMsPerKey(kernel.view, performance.now() - trialsBeganMs));
  const isComplete = !("sleeping" in asleep) && facts.changesAsleep.length === 0;
  const changedTimers = error !== null || onProgress === undefined ? [] : changedTimersOf(loader.findings, timers);
  return { ...(isComplete ? ofHeap : mergeTrials(ofHeap, asleep)), ...ofLists, changedTimers };
}

function changedTimersOf(findings: StartFindings, awake: readonly TimerState[]): ChangedTimers[] {
  const all = new Map<string, ChangedTimers>();
  const rhythm = (timer?: TimerState): string =>
    timer === undefined ? "cancelled" : rhythmOf({ periodMs: timer.periodMs, ...timer.timetable });
  findings.findChangedTimers!(awake, (target, before, now) => {
    if (rhythm(before) === rhythm(now)) return;
    const { example = `${rhythm(before)} -> ${rhythm(now)}`, count = 0 } = all.get(target) ?? {};
    all.set(target, { target, example, count: count + 1 });
  });
  return [...all.values()];
}

function findingsOf(census: GroupCensus, msPerKey: number): Partial<UpgradeTrial> {
  const selectionWaits = census.selectionWaits(msPerKey);
  const comparisonWaits = census.comparisonWaits(msPerKey);
  return {
    duplicates: census.duplicates(),
    listWaits: census.waits(msPerKey),
    ...(selectionWaits.length > 0 && { selectionWaits }),
    ...(comparisonWaits.length > 0 && { comparisonWaits }),
  };
}

/** The trial of a sleeper does about the same work as the pass, and so shows what large keys, slow code and this machine add. */
function passMsPerKey({ keys }: KernelView, trialsMs: number): number {
  const { awake, asleep } = keys.count();
  return (trialsMs + awake * passMsPerAwakeKey) / Math.max(1, awake + asleep);
}

function listsInPass(
  kernel: KernelView,
  reasonOf: (list: ListFigures) => string | undefined,
): UpgradeTrial["rebuiltLists"] {
  const { kinds = [], lists = [] } = keyFigures(kernel);
  return lists.flatMap((list) => {
    const { name } = list;
    const reason = reasonOf(list);
    const { keys } = kinds.find((kind) => name.startsWith(`${kind.name}.`))!;
    return reason === undefined || keys === 0 ? [] : [{ name, keys, reason }];
  });
}

/** How many messages the records send to each peer. */
function messagesIn(records: Uint8Array, kernel: Kernel): UpgradeTrial["messages"] {
  const sent = Iterator.from(headsIn(records)).flatMap((head) => head.sent);
  const byPeer = Map.groupBy(sent, ({ index }) => kernel.view.channels.at(index)?.peer ?? `channel ${index}`);
  return Array.from(byPeer, ([to, messages]) => ({ to, count: messages.length }));
}

export interface CodeChanges {
  /** The awaits of the running code at which a call could not go on. */
  readonly goneAwaits: readonly string[];
  readonly changedSchedules: readonly string[];
  readonly warnings: readonly UpgradeWarning[];
}

/** Compares the outline of the running code with the new code, so that a dry run also names the work that might wait at the deployment. */
function compareCode(last: LastOutline, app: AppDefinition, goneAwaits: readonly string[]): CodeChanges {
  // Deleting a whole function is the last step of changing a copy, so it must pass --strict.
  const refusing = app.missingMethods === "refuse" ? goneAwaits.filter((each) => !each.includes(goneFunction)) : [];
  const ofAwaits = refusing.map((each) => ({
    kind: "await-gone",
    message: `the start is refused if a call is then in ${each}`,
    remedy: "Put the await back, change a copy of the method, or name a method that goes on in `static resume`.",
  }));
  const ofEffects = last.all("effect").flatMap(([target, before]) => {
    const now = Object.hasOwn(app.effects, target) ? parametersOfEffect(app.effects[target]!) : before;
    if (changeOfParameters(before, now, app.renamedParameters[target]) === undefined) return [];
    return [parameterWarning(`work may wait for the effect ${target}`, { target, before, now })];
  });
  const changedSchedules = last.all("schedules").flatMap(([name, before]) => {
    const record = allClasses().find((each) => each.name === name);
    const now = record === undefined ? before : schedulesIn(record.type);
    const only = (one: readonly string[], other: readonly string[]): string =>
      one.filter((each) => !other.includes(each)).join(" and ");
    return only(before, now) ? [`${shortName(name)}  ${only(before, now)} -> ${only(now, before) || "none"}`] : [];
  });
  return { goneAwaits, changedSchedules, warnings: [...ofAwaits, ...ofEffects] };
}
