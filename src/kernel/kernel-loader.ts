/**
 * Crash recovery: restores a kernel's state from a snapshot and the records after it (K1, K8). Only data is replayed,
 * so handlers need not be deterministic. The caller reads the bytes.
 */
import { assert } from "../base/assert.ts";
import { Reader } from "../codec/reader.ts";
import type { Channel } from "../protocol/channel.ts";
import { touch } from "../heap/changes/barrier.ts";
import { HeapLoader, type LastUses } from "../heap/heap-loader.ts";
import type { LastCode } from "../heap/loading/field-risks.ts";
import type { ClassChange } from "../heap/loading/outdated-objects.ts";
import type { TurnClock } from "../turn/running/turn-ports.ts";
import { countDueKeys } from "../turn/sorted/code-tags.ts";
import type { LoaderWatch } from "../heap/loading/loader-watch.ts";
import { type NodeState, ReplyState } from "../turn/state/node-state.ts";
import { applyFates } from "../turn/failures/outdated-frames.ts";
import { type ArgumentProblem, findOutdatedArguments, problemOfCall } from "../turn/failures/outdated-arguments.ts";
import { liveRoots } from "../turn/keys/live-roots.ts";
import { hasSameOutline, LastOutline, noteOutline } from "../turn/state/code-outline.ts";
import { callOf } from "../turn/state/payload.ts";
import { checkApp, describeFit, requireSamePart, requireCompatibleVersion } from "./start/check-app.ts";
import type { Kernel } from "./kernel.ts";
import { coreOf, type KernelCore } from "./kernel-core.ts";
import type { KernelEffect, Note } from "./contract/kernel-effect.ts";
import type { TimeOfStep } from "./contract/kernel-input.ts";
import type { LoadGauge } from "./contract/kernel-options.ts";
import { SleeperPlan } from "./start/sleeper-plan.ts";
import { SleeperTrials } from "./start/sleeper-trials.ts";
import { SleepingCode } from "./start/sleeping-code.ts";
import { distinct, judgeHarm } from "./start/upgrade-harm.ts";
import {
  changedConstantNotes,
  passNotes,
  upgradeNotes,
  type UpgradeFacts,
  type UpgradeWarning,
  warningNote,
} from "./start/upgrade-facts.ts";
import {
  kindsRecordFormat,
  requireKnownRecordFormat,
  readChannel,
  readHeadBeginning,
  readRecord,
  type RecordHead,
  RecordNames,
} from "./records/record.ts";

export type { LastUses, RecordHead, SleeperPlan, SleeperTrials, UpgradeFacts, UpgradeWarning };

/** Observes the turns of the log while they are loaded, for tools that describe them to people. */
export interface LogWatch extends LoaderWatch {
  /**
   * Called after each turn's patch was applied to the graph below `root`. `now` is node time, `patchBytes` the length
   * of the patch.
   */
  turn(head: RecordHead, root: object, now: number, patchBytes: number): void;
}

/** Reads the header in the first chunk of a snapshot, which has its turn and the node time of that turn. */
export function readSnapshotBeginning(reader: Reader): Record<"turn" | "lastId" | "now" | "skew", number> {
  requireKnownRecordFormat(reader.uint());
  return { turn: reader.uint(), lastId: reader.uint(), now: reader.uint(), skew: reader.f64() };
}

/**
 * Yields the turn of each record, the time since the turn before, and the offset of the record's end, without decoding
 * the rest.
 */
export function* turnsIn(
  records: Uint8Array,
): Generator<Pick<RecordHead, "turn" | "elapsedMs" | "format"> & { end: number }, void> {
  const reader = new Reader(records);
  while (!reader.done) {
    const end = reader.at + 4 + reader.u32();
    const patchBytes = reader.u32();
    const { turn, elapsedMs, format } = readHeadBeginning(new Reader(records, reader.at + patchBytes, end));
    yield { turn, elapsedMs, format, end };
    reader.at = end;
  }
}

/** Whether a log has the format in which a state can list sorted files. `firstChunk`: of its snapshot. Decodes no patch. */
export function mayListSorted(firstChunk: Uint8Array | undefined, appends: Iterable<{ bytes: Uint8Array }>): boolean {
  if (firstChunk !== undefined && new Reader(firstChunk).uint() >= kindsRecordFormat) return true;
  for (const { bytes } of appends)
    for (const { format = 0 } of turnsIn(bytes)) if (format >= kindsRecordFormat) return true;
  return false;
}

/** The heads of several records. The first record must begin a run of the process, or follow a snapshot. */
export function* headsIn(records: Uint8Array): Generator<RecordHead, void> {
  const reader = new Reader(records);
  const names = new RecordNames();
  while (!reader.done) yield readRecord(reader, names).head;
}

const reportEveryBytes = 32 * 1024;

export class KernelLoader {
  /** What the new code changes in the data. `finish` sets it, also when it throws. */
  upgrade: UpgradeFacts | undefined;
  /** The notes among the effects of `finish` that report `upgrade.warnings`. */
  warningNotes: readonly Note[] = [];
  /** What the new code means for the sleeping keys. Set together with `upgrade`. */
  sleeperPlan: SleeperPlan | undefined;
  /** Tries the upgrade of sleeping keys. Set by a `finish` that succeeds, if any key sleeps. */
  sleeperTrials: SleeperTrials | undefined;
  readonly #kernel: KernelCore;
  readonly #heap: HeapLoader;
  #watch: LogWatch | undefined;
  #onState: ((state: NodeState) => void) | undefined;
  #now = 0;
  #skew = 0;
  readonly #names = new RecordNames();
  /** The state's list of new fields. A record that changes the list also adds these fields to many objects. */
  #grown: NodeState["grown"];
  /** The section of the snapshot that comes next. */
  #next: "beginning" | "channels" | "heap" = "beginning";
  /** Records up to this turn are in the snapshot. */
  #snapshotTurn = 0;
  /** For each channel in the snapshot: records up to this turn are in it. */
  readonly #channelTurns = new Map<Channel, number>();
  readonly #skipsHeap: boolean;
  readonly #gauge: LoadGauge | undefined;
  #readBytes = 0;
  #nextReportBytes = reportEveryBytes;

  /** `skipsHeap`: loads only the channels, and cannot be finished. */
  constructor(given: Kernel, { skipsHeap = false } = {}) {
    const kernel = coreOf(given);
    this.#kernel = kernel;
    this.#skipsHeap = skipsHeap;
    this.#gauge = kernel.options.watchLoad?.();
    this.#heap = new HeapLoader(kernel.heap, this.#gauge?.beforeGrowth.bind(this.#gauge));
  }

  /** Observes all turns from now on. Returns the root of what is already loaded; undefined before the birth. */
  watch(watch: LogWatch): object | undefined {
    this.#watch = this.#heap.watch = watch;
    return this.#heap.root;
  }

  /** `onState` sees the loaded state before the app is checked against it, for tools that say what will become of it. */
  beforeCheck(onState: (state: NodeState) => void): void {
    this.#onState = onState;
  }

  /** The state that is loaded so far, before `finish`. It must not be changed. */
  get state(): NodeState {
    return this.#heap.root as NodeState;
  }

  get objectCount(): number {
    return this.#heap.objectCount;
  }

  /** Node time of the last turn that was loaded, ms. */
  get nowMs(): number {
    return this.#now;
  }

  /** Estimates the node time that corresponds to this wall-clock time. */
  nowAt(wallMs: number): number {
    return Math.max(this.#now, Math.floor(wallMs - this.#skew));
  }

  /** Loads the next chunk of a snapshot. Chunks must come in order. */
  snapshotChunk(bytes: Uint8Array): void {
    this.#countRead(bytes.length);
    const reader = new Reader(bytes);
    if (this.#next === "beginning") this.#readBeginning(reader);
    else if (this.#next === "channels") this.#readChannels(reader);
    else if (this.#skipsHeap) return;
    else this.#heap.snapshotChunk(reader);
    reader.expectEnd();
  }

  #countRead(bytes: number): void {
    this.#readBytes += bytes;
    if (this.#readBytes < this.#nextReportBytes) return;
    this.#nextReportBytes = this.#readBytes + reportEveryBytes;
    this.#gauge?.loading(this.#readBytes);
  }

  #readBeginning(reader: Reader): void {
    const kernel = this.#kernel;
    const { turn, lastId, now, skew } = readSnapshotBeginning(reader);
    this.#snapshotTurn = kernel.executed = turn;
    kernel.lastId = lastId;
    this.#now = now;
    this.#skew = skew;
    kernel.ledger.read(reader);
    this.#next = "channels";
  }

  #readChannels(reader: Reader): void {
    const isLast = reader.u8() === 1;
    const turn = reader.uint();
    const { channels, storage } = this.#kernel;
    const count = reader.count();
    for (let i = 0; i < count; i++) {
      const channel = readChannel(reader, (peer) => channels.getOrCreate(peer));
      channels.restore(channel);
      this.#channelTurns.set(channel, turn);
      for (const { block } of channel.outbox.blocks) storage.lastBlock = Math.max(storage.lastBlock, block);
    }
    if (isLast) this.#next = "heap";
  }

  /** The numbers of the blocks that the loaded state needs. */
  *blocks(): Iterable<number> {
    for (const outbox of this.#kernel.channels.outboxes()) for (const { block } of outbox.blocks) yield block;
  }

  #applyChannels({ turn, peers, consumed, sent, acknowledged }: RecordHead): void {
    const { channels } = this.#kernel;
    /** Returns undefined when the snapshot shows the channel as it was after this turn, or later. */
    const behind = (channel: Channel): Channel | undefined =>
      (this.#channelTurns.get(channel) ?? 0) < turn ? channel : undefined;
    for (const introduction of peers)
      if (behind(channels.getOrCreate(introduction.peer)) !== undefined) channels.applyIntroduction(introduction);
    if (consumed !== undefined) behind(channels.at(consumed)!)?.restoreConsumed();
    for (const { index, upTo } of acknowledged) behind(channels.at(index)!)?.outbox.restoreAcknowledged(upTo);
    for (const { index, payload } of sent) behind(channels.at(index)!)?.outbox.restoreSent(payload.slice());
  }

  /** Applies several records, in the order in which they were written; those after turn `upTo` are left out. */
  records(bytes: Uint8Array, upTo = Infinity): void {
    const kernel = this.#kernel;
    this.#grown = (this.#heap.root as NodeState | undefined)?.grown;
    const reader = new Reader(bytes);
    while (!reader.done) {
      const start = reader.at;
      const { head, patch } = readRecord(reader, this.#names);
      this.#countRead(reader.at - start);
      if (head.turn <= this.#snapshotTurn) continue;
      if (head.turn > upTo) return;
      assert(head.turn === kernel.executed + 1, "recovered turns have no gap (K1)");
      kernel.executed = head.turn;
      kernel.ledger.note(head.run, this.#now + head.elapsedMs, this.#now);
      this.#now += head.elapsedMs;
      if (head.lastId !== undefined) kernel.lastId = head.lastId;
      if (head.skew !== undefined) this.#skew = head.skew;
      this.#applyChannels(head);
      const patchBytes = patch.remaining;
      // A record that contains only an event of the process has no patch.
      if (!patch.done && !this.#skipsHeap) {
        this.#heap.patch(patch, head.turn);
        patch.expectEnd();
      }
      const grown = (this.#heap.root as NodeState | undefined)?.grown;
      if (grown !== this.#grown) {
        this.#grown = grown;
        if (grown !== undefined) this.#heap.grow(grown);
      }
      this.#watch?.turn(head, this.#heap.root!, this.#now, patchBytes);
    }
  }

  /** Throws MK_VERSION_LOWER if a later version of the app has written what is loaded so far. */
  checkVersion(): void {
    const { app, takesBack } = this.#kernel.options;
    requireCompatibleVersion(this.state, app, takesBack === true);
  }

  /**
   * Does as much of the work of `finish` as possible in advance, so that a failover is quick. More records may follow.
   */
  prepare(): void {
    this.#heap.prepare();
  }

  /** See HeapLoader.show. */
  show(): boolean {
    return this.#heap.show();
  }

  /** See HeapLoader.renewVolatiles. */
  renewVolatiles(): void {
    this.#heap.renewVolatiles(this.state.keyed !== undefined);
  }

  /** See HeapLoader.noteUsesOnly. */
  noteUsesOnly(): LastUses {
    return this.#heap.noteUsesOnly();
  }

  /** See HeapLoader.dropGarbage. */
  dropGarbage(uses: LastUses): void {
    this.#heap.dropGarbage(uses, this.#kernel.executed);
  }

  /** See HeapLoader.sweep. */
  sweep(pause: () => Promise<void>, collect: () => void): Promise<void> {
    return this.#heap.sweep(pause, collect);
  }

  /**
   * Called when everything is loaded: turns it into live objects, and checks the app against the data. Throws
   * MaceKenError when the app does not fit the data.
   */
  finish(time: TimeOfStep): KernelEffect[] {
    const kernel = this.#kernel;
    const { app } = kernel.options;
    const outline = new LastOutline(this.state);
    const last: LastCode = {
      // In a rollback, the older program's constructors say nothing about what the newer one has stored.
      constructed: this.state.version > app.version ? undefined : this.state.constructed,
      kindOf: (className, field) => outline.kind(className, field),
    };
    const waiting: ReplyState[] = [];
    const outdated = this.#heap.finish((reply) => waiting.push(reply as ReplyState), {
      type: ReplyState,
      grows: true,
      liveRoots: () => liveRoots(this.state, app.hasKeys ? app.kinds : undefined),
      skipsDroppedVolatiles: app.hasKeys,
      onProgress: () => this.#gauge?.loading(this.#readBytes),
      onComplete: () => kernel.options.memory?.loaded(),
      lastCode: () => last,
    });
    const risks = this.#heap.risks!;
    const asleep = new SleepingCode(kernel.state, kernel.executor.sleepers);
    const sleepers = new SleeperPlan(kernel.state, asleep, app.version, last);
    this.sleeperPlan = sleepers;
    const constants = [...this.#heap.changedConstants, ...sleepers.changedConstants];
    for (const note of changedConstantNotes(constants)) kernel.note(note);
    const changes = outdated.changes();
    this.upgrade = {
      fromVersion: kernel.state.version,
      services: [...kernel.state.services.keys()],
      changes,
      changesAsleep: sleepers.changes,
      lost: [],
      resumed: [],
      moved: [],
      stuck: [],
      warnings: [],
    };
    this.#onState?.(kernel.state);
    requireSamePart(this.state, kernel.options.name, kernel.options.part);
    const data = { state: kernel.state, missing: this.#heap.classes.missing, changes, sleepers };
    const fit = checkApp(data, app, kernel.options.takesBack === true);
    const { lost, resumed, fates } = fit;
    this.upgrade = { ...this.upgrade, ...describeFit(fit) };
    for (const note of upgradeNotes(this.upgrade, kernel.options.app)) kernel.note(note);
    const { size: letters } = kernel.state.dead;
    if (letters > 0)
      kernel.note({
        level: "warn",
        message: `${letters === 1 ? "1 dead letter waits" : `${letters} dead letters wait`} for an operator: \`maceken dead ls DIR\``,
      });
    this.#noteReplies(waiting);
    if (kernel.options.tracer !== undefined) restoreTraces(kernel);
    const isSameOutline = hasSameOutline(kernel.state, app);
    const work = isSameOutline ? [] : findOutdatedArguments(kernel.state, app, outline, asleep.services);
    const problems = new Map<string, ArgumentProblem>();
    for (const call of isSameOutline ? [] : asleep.calls) {
      const problem = problemOfCall(call, app, outline);
      if (problem !== undefined) problems.set(call.tag, problem);
    }
    const mayHaveChanged = sleepers.isNew || (!isSameOutline && kernel.state.outline !== undefined);
    const effects = kernel.resume(
      time,
      { now: this.#now, skew: this.#skew },
      {
        lost,
        resumed,
        unset: unsetFields([...changes, ...sleepers.changes]),
        sleepingServices: [...asleep.services.values()].flat(),
        left: risks.left,
        checkHarm: () => {
          const warnings = judgeHarm(kernel.state, risks.find(), work);
          this.upgrade = { ...this.upgrade!, warnings };
          this.warningNotes = warnings.map(warningNote);
          for (const note of this.warningNotes) kernel.note(note);
          if (kernel.options.keepsOutline !== false) noteOutline(kernel.state, app);
        },
        bringUpToDate() {
          sleepers.store();
          applyFates(fates);
          outdated.bringUpToDate();
          risks.watch();
          const { state } = kernel;
          if (outdated.grown.length > 0) touch(state).grown = outdated.grown.map(({ stored }) => stored);
          else if (state.grown !== undefined) delete touch(state).grown;
        },
        adoptIncarnation: () => {
          const { restoredAs } = kernel.options;
          if (restoredAs !== undefined) kernel.restarts.restoredAs(restoredAs);
        },
      },
    );
    if (asleep.services.size === 0) return effects;
    const { executor } = kernel;
    const clock = (): TurnClock => ({ now: kernel.clock.now, turnNumber: kernel.executed + 1, lastId: kernel.lastId });
    const trials = new SleeperTrials(sleepers, { executor, last, problems, setFields: risks.setFields, clock });
    if (mayHaveChanged) trials.tryExamples();
    const notes = this.#judgeSleepers(trials);
    return [...effects, ...notes.map((note) => ({ kind: "note", note }) as const)];
  }

  /** Returns the notes about sleeping keys. The first turn has run, but its record is dropped if this throws. */
  #judgeSleepers(trials: SleeperTrials): Note[] {
    trials.requireNoHarm();
    const known = this.upgrade!.warnings;
    const warnings = distinct([...known, ...trials.warnings()]);
    const notes = warnings.slice(known.length).map(warningNote);
    this.upgrade = { ...this.upgrade!, warnings };
    this.warningNotes = [...this.warningNotes, ...notes];
    this.sleeperTrials = trials;
    return [...notes, ...passNotes(countDueKeys(this.#kernel.state))];
  }

  /**
   * Finishes loading for a node that does not run. It builds only the heap, without an app, a turn or any code of the
   * program. Returns the names of the classes that are not loaded.
   */
  finishForInspection(): readonly string[] {
    const { missing } = this.#heap.classes;
    for (const record of missing) record.isUnloaded = true;
    const waiting: ReplyState[] = [];
    this.#heap.finish((reply) => waiting.push(reply as ReplyState), { type: ReplyState, volatiles: false });
    this.#noteReplies(waiting);
    this.#kernel.durable = this.#kernel.executed;
    return missing.map(({ compiledName }) => compiledName);
  }

  /**
   * The log also has the replies that a key had before it fell asleep. Such a copy must not get the outcome. A
   * *claimed* reply, for which a callback or an `await` waits, counts if it is in the table of calls. Any other counts
   * if it is reachable from the state.
   */
  #noteReplies(loaded: readonly ReplyState[]): void {
    const isInDoubt = (reply: ReplyState): boolean => this.state.sleep !== undefined && reply.isOpen && !reply.claimed;
    const certain = loaded.filter((reply) => !isInDoubt(reply));
    for (const reply of [...certain, ...this.#heap.keptAmong(loaded.filter(isInDoubt))])
      this.#kernel.executor.replies.loaded(reply);
  }

  /** Node time in the last record, and how far the wall clock was ahead of it. */
  get recorded(): { readonly now: number; readonly skew: number } {
    return { now: this.#now, skew: this.#skew };
  }
}

function unsetFields(changes: readonly ClassChange[]): Map<string, readonly string[]> {
  const fields = new Map<string, readonly string[]>();
  for (const { name, unset } of changes)
    if (unset.length > 0) fields.set(name, [...(fields.get(name) ?? []), ...unset]);
  return fields;
}

/** Gives each message in an outbox the trace of the call that sent it, if that call still waits for an answer. */
function restoreTraces({ channels, executor }: KernelCore): void {
  for (const { outbox, traces } of channels.all()) {
    let number = outbox.sent - outbox.memoryLength;
    for (const payload of outbox.inMemory()) {
      number++;
      const trace = executor.replies.to(callOf(payload))?.trace;
      if (trace !== undefined) traces.sent.set(number, trace);
    }
  }
}
