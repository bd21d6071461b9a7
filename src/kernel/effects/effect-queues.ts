/**
 * The kernel's side of outside effects (K10). It follows the table of effects, keeps a queue for each name
 * (effect-queue.ts), and has the driver start one try at a time for each free slot, never before the turn that asked for
 * the effect is durable (K2). A failed try returns to its queue. Tries, backoffs and gates are those of this process:
 * after a restart, every effect of the table is tried again at once, unless its provider still throttles it (throttling.ts).
 *
 * A run that only waits may fall asleep with its key, and then leaves memory. When its turn comes, its key is woken.
 */
import { type AsyncContext, contextOf, keepContext } from "../../base/async-context.ts";
import { Queue } from "../../base/queue.ts";
import { type EffectPolicy, policyOf, withoutLimits } from "../../service/effect.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import { effectsAbove } from "../../turn/contract/who-waits.ts";
import { type QueuePlace, sleepingEffectTallies } from "../../turn/sorted/effect-entries.ts";
import { type EffectState, isPausedFor } from "../../turn/state/node-state.ts";
import { yieldPositionOf } from "../../turn/state/yielded-values.ts";
import { runOf } from "../contract/crash-note.ts";
import type { EffectDone, EffectEvent, EffectPause, TryFailure } from "../contract/kernel-input.ts";
import { GrantedRates } from "../rates/granted-rates.ts";
import { poisonEffect, poisonNote } from "../waiting/parking.ts";
import { WorkOnDisk } from "../waiting/work-on-disk.ts";
import type { Run } from "./effect-lane.ts";
import { EffectQueue, type QueuePorts } from "./effect-queue.ts";
import { EffectFigures, type QueuedEffectsView } from "./effect-figures.ts";
import { type AddedWork, HeldLoops } from "./held-loops.ts";
import { type RoundBudget, RunPicker } from "./run-picker.ts";
import { SlotLending } from "./slot-lending.ts";
import { beginningOfMarks, type LogAtStart, mayHaveRunBefore, PendingMarks, turnOnState } from "./start-marks.ts";
import type { EffectQueuePorts } from "./queue-ports.ts";
import { Throttling } from "./throttling.ts";
import { BusyRuns } from "./busy-runs.ts";
import { lastTryIn } from "../../turn/work/failed-effects.ts";
import { KeptErrors } from "./kept-errors.ts";

/**
 * After this many releases the event loop gets a round. Effects that never wait would otherwise start each other until their
 * queue is empty, and an effect without a limit may have more runs than their descriptions leave room for.
 */
const maxReleasesInRow = 256;
/** As many steps of the cursor through the sleeping lanes come before a round of the event loop. */
const maxSeeksInRow = 64;
/** A start queues this many of the effects that it has found in each step, so that requests need not wait for a large backlog. */
const restoredPerStep = 1_024;
/** About this much memory is needed for a run and its entry in the table. */
const runBytes = 150;
/** The backoff during an outage can be short, because only effects that have a slot retry. */
const maxOutageBackoffMs = 1_000;
/** This many sleeping effects keep their asynchronous context in memory. Further ones run without it. */
const maxSleepingContexts = 10_000;

/** How many runs memory allows. "one": one for each effect at a time, and none for an owner whose last outcome of that effect waits. */
export type ReleaseLimit = "all" | "one" | "none";

/** What waits until `turn` is durable: a request for the effect or for its next values, its first try, or its end. */
type Unsynced =
  | { readonly kind: "ask" | "start"; readonly turn: number; readonly run: Run }
  | {
      readonly kind: "abandon";
      readonly turn: number;
      readonly run: Run | undefined;
      readonly key: string;
      readonly isConsumed: boolean;
    };

export class EffectQueues implements QueuedEffectsView {
  /** Undefined unless part 0 grants the starts of some effect. */
  rates: GrantedRates | undefined;
  readonly #kernel: EffectQueuePorts;
  readonly #queuePorts: QueuePorts;
  readonly #queues = new Map<string, EffectQueue>();
  /** The order in which a step fills them. One that uses up the releases or the seeks of a step goes to the end. */
  readonly #fillOrder = new Set<EffectQueue>();
  /** By the key of the effect. */
  readonly #runs = new Map<string, Run>();
  readonly #sleepingContexts = new Map<string, AsyncContext>();
  readonly #onDisk: WorkOnDisk;
  readonly #lending: SlotLending;
  readonly #loops: HeldLoops;
  readonly #figures: EffectFigures;
  readonly #unsynced = new Queue<Unsynced>();
  readonly #marks: PendingMarks;
  readonly #throttling: Throttling;
  readonly #errors: KeptErrors;
  /** Undefined until a shortage of memory first needs it. */
  #busy: BusyRuns | undefined;
  /** How many runs have a generator or values in the driver. */
  #senderCount = 0;
  #limit: ReleaseLimit = "all";
  #isClosed = false;
  #found: LogAtStart = { beganAt: 0, lastId: 0 };
  /** Effects that a start has found wait until this turn is durable. */
  #firstTurn = 0;
  /** The keys of the effects that a start has not queued yet, the next one last. No run starts before all are queued, so their order holds. */
  #unqueued: string[] = [];
  /** Whether something has happened that may let a run start. */
  #hasChanged = false;
  readonly #budget: RoundBudget = { releases: maxReleasesInRow, seeks: maxSeeksInRow };
  readonly #picker: RunPicker;
  /** Whether the input of this step has come from an effect. */
  #isReport = false;
  /** When `advance` has to be called although nothing happens, in ms since the start of the process. */
  #dueAt = Infinity;

  constructor(kernel: EffectQueuePorts) {
    this.#kernel = kernel;
    const now = (): number => kernel.clock.processMs;
    const isOwnerPaused = (name: string, owner: string): boolean => isPausedFor(kernel.state, name, owner);
    this.#onDisk = new WorkOnDisk("some effects of sleeping keys cannot be read, and wait", {
      turns: kernel.turns,
      now,
      note: (note) => kernel.note(note),
      resumed: () => {
        this.#hasChanged = true;
      },
    });
    this.#picker = new RunPicker(kernel, this.#onDisk, this.#budget, {
      isShort: () => this.#limit !== "all" || this.#errors.isCrowded,
      hasReleased: (name, owner) => this.hasReleased(name, owner),
    });
    this.#queuePorts = {
      part: kernel.options.part,
      store: kernel.executor.sorted,
      maxLanes: kernel.limits.sleepingEffectLanes,
      process: () => this.#firstTurn,
      now,
      permitsOf: (name) => this.rates?.permitsOf(name),
      isOwnerPaused,
      hasPausedOwners: () => kernel.state.pausedOwners !== undefined,
      damaged: (error) => this.#onDisk.report(error),
    };
    this.#figures = new EffectFigures(kernel, this.#runs, this.#queues, (name) => this.#queueOf(name));
    this.#lending = new SlotLending({ find: (key) => this.#runs.get(key), now, note: (note) => kernel.note(note) });
    this.#marks = new PendingMarks(kernel);
    this.#throttling = new Throttling(kernel);
    this.#errors = new KeptErrors(kernel.limits.maxDeadLetterBytes);
    this.#loops = new HeldLoops(kernel, (name) => this.#queueOf(name).waitingCount);
  }

  // ---- the start

  /**
   * Begins to queue the effects of the state. Call it before the first turn of a start, which is `turn`. Like turns, effects wait
   * for its record. Otherwise an effect that crashes the process at once would never be counted.
   */
  restore(turn: number): void {
    const { state, ledger, lastId } = this.#kernel;
    this.#firstTurn = turn;
    this.#found = { beganAt: ledger.beganAt, lastId };
    this.beginRates();
    this.#throttling.restore((name) => this.#queueOf(name));
    this.#unqueued = [...state.effects.keys()].reverse();
    this.#queueNextFound();
    for (const { name } of sleepingEffectTallies(state)) this.#queueOf(name).sleeping.searchAgain(false);
    this.#hasChanged = true;
  }

  /** Near a shortage, all effects are queued at once, because turns would otherwise use up the memory that their runs need. */
  #queueNextFound(): void {
    if (this.#unqueued.length === 0) return;
    const freeBytes = this.#kernel.options.memory?.freeCacheBytes?.() ?? Infinity;
    this.#queueFound(this.#unqueued.length * runBytes < freeBytes ? restoredPerStep : Infinity);
  }

  #queueFound(maxCount: number): void {
    for (let count = 0; count < maxCount && this.#unqueued.length > 0; count++) {
      const key = this.#unqueued.pop()!;
      const effect = this.#runs.has(key) ? undefined : this.#kernel.state.effects.get(key);
      // The sleeping effects of earlier processes are due from 0 on too.
      if (effect !== undefined) this.#queueOf(effect.name).enqueue(this.#add(effect), 0);
    }
  }

  /** Call it after each record that says that the process has begun. */
  began(): void {
    const { state, options, ledger } = this.#kernel;
    this.#figures.isRunning = true;
    const names = Object.keys(options.app.effects).filter((name) => this.#marksStarts(this.#policyOf(name)));
    const turn = beginningOfMarks(state, names, this.#found, ledger.beganAt);
    this.#found = { ...this.#found, beganAt: ledger.beganAt };
    if (turn !== undefined) this.#kernel.turns.runNow(turn);
  }

  /** Call it before the first queue is made, once the kernel has a state. */
  beginRates(): void {
    const kernel = this.#kernel;
    this.rates = GrantedRates.of(kernel, {
      rateOf: (name) => this.#policyOf(name).rate,
      durable: () => this.#durable,
      runTurn: (what, change) => kernel.turns.runNow(turnOnState(kernel.state, what, change)),
      changed: () => {
        this.#hasChanged = true;
      },
    });
  }

  #policyOf(name: string): EffectPolicy {
    const { options, limits } = this.#kernel;
    const policy = policyOf(options.app.effects[name]);
    return limits.limitsEffects ? policy : withoutLimits(policy);
  }

  #marksStarts({ markStarts }: EffectPolicy): boolean {
    return markStarts === true && this.#kernel.options.durable;
  }

  #queueOf(name: string): EffectQueue {
    let queue = this.#queues.get(name);
    if (queue === undefined) {
      queue = new EffectQueue(name, this.#policyOf(name), this.#queuePorts);
      this.#queues.set(name, queue);
      this.#fillOrder.add(queue);
    }
    return queue;
  }

  // ---- turns

  /** Call it after a turn has committed. */
  committed(outputs: TurnOutputs): void {
    const { effectKeys, abandonedKeys, consumedEffect, wokenEffects, sleptEffects } = outputs;
    const { state, executed: turn } = this.#kernel;
    const hasErasedSleepers = abandonedKeys.some((key) => !this.#runs.has(key));
    for (const key of abandonedKeys) {
      this.#sleepingContexts.delete(key);
      const run = this.#runs.get(key);
      // A try keeps its slot until the driver is told to end it.
      const isRunning = run?.phase === "running";
      if (run !== undefined) this.#forget(run);
      if (run !== undefined && !isRunning) this.#remove(run);
      const isConsumed = key === consumedEffect;
      this.#unsynced.push({ kind: "abandon", turn, run: isRunning ? run : undefined, key, isConsumed });
    }
    const looping = consumedEffect === undefined ? undefined : this.#runs.get(consumedEffect);
    if (looping !== undefined) this.#tookBatch(looping);
    const work = this.#loops.workOf(outputs);
    for (const key of effectKeys) this.#asked(state.effects.get(key)!, turn, work);
    for (const key of sleptEffects) this.#fellAsleep(this.#runs.get(key)!);
    for (const { effect, place } of wokenEffects)
      if (state.effects.get(effect.key) === effect) this.#woke(effect, place);
    if (hasErasedSleepers || wokenEffects.length > 0) this.#figures.forgetGone();
  }

  /** Undefined if the effect keeps its key awake. */
  placeOf({ key, name }: EffectState): QueuePlace | undefined {
    const run = this.#runs.get(key);
    if (run === undefined || run.activity !== undefined || this.#lending.isAwaited(run)) return undefined;
    return this.#marks.isTakenBack(run) ? undefined : this.#queueOf(name).placeOf(run);
  }

  #fellAsleep(run: Run): void {
    const context = contextOf(run.effect);
    if (context !== undefined && this.#sleepingContexts.size < maxSleepingContexts)
      this.#sleepingContexts.set(run.effect.key, context);
    this.#queueOf(run.effect.name).fellAsleep(run);
    this.#figures.countFailedAsleep(run, 1);
    this.#drop(run);
    this.#hasChanged = true;
  }

  /** An effect falls asleep only when the turn that has asked for it is durable, or with `markStarts`, whose mark comes later. */
  #woke(effect: EffectState, place: QueuePlace): void {
    keepContext(effect, this.#sleepingContexts.get(effect.key));
    this.#sleepingContexts.delete(effect.key);
    const run = this.#add(effect);
    const queue = this.#queueOf(effect.name);
    this.#errors.setHistory(run, queue.sleeping.lastTryOf(place));
    this.#figures.countFailedAsleep(run, -1);
    queue.enqueue(run, queue.sleeping.dueAtOf(place));
  }

  #tookBatch(run: Run): void {
    if (run.activity?.hasSender !== true) return this.#drop(run);
    run.activity.hasOutcome = false;
    this.#settle(run);
  }

  #asked(effect: EffectState, turn: number, work: AddedWork | undefined): void {
    const known = this.#runs.get(effect.key);
    if (known !== undefined) known.effect = effect;
    const run = known ?? this.#add(effect);
    if (work !== undefined && !this.#lending.isAwaited(run) && this.#loops.hold(run, work)) return;
    const queue = this.#queueOf(effect.name);
    // Its mark comes after this turn, and can share the sync.
    const needsMark =
      this.#marksStarts(queue.policy) && !mayHaveRunBefore(this.#kernel.state, effect, this.#found.lastId);
    if (known === undefined && needsMark) queue.enqueue(run);
    else this.#unsynced.push({ kind: "ask", turn, run });
  }

  #add(effect: EffectState): Run {
    const run = this.#queueOf(effect.name).newRun(effect);
    this.#runs.set(effect.key, run);
    this.#lending.add(run, effectsAbove(this.#kernel.state, effect, this.#senderCount > 0));
    this.#hasChanged = true;
    return run;
  }

  #drop(run: Run): void {
    this.#forget(run);
    this.#remove(run);
  }

  /** From now on, nothing finds the run by its key. */
  #forget(run: Run): void {
    this.#runs.delete(run.effect.key);
    this.#lending.remove(run);
    this.#loops.forget(run);
  }

  #remove(run: Run): void {
    this.#queueOf(run.effect.name).remove(run);
    this.#errors.forget(run);
    if (run.activity === undefined) return;
    run.activity.hasOutcome = false;
    this.#setSender(run, false);
    this.#settle(run);
  }

  #setSender({ activity }: Run, hasSender: boolean): void {
    this.#senderCount += Number(hasSender) - Number(activity!.hasSender);
    activity!.hasSender = hasSender;
  }

  /** Call it when the phase or the activity of a run has changed. */
  #settle(run: Run): void {
    this.#hasChanged = true;
    this.#lending.review(run);
    if (!run.isBusy && run.activity?.hasSender === false) run.activity = undefined;
    this.#busy?.review(run);
  }

  // ---- what the driver reports

  /** `mustWait`: the outcome's turn cannot run soon. */
  done({ key, outcome, goesOn }: EffectDone, mustWait: boolean): void {
    this.#isReport = true;
    if (!this.#kernel.state.effects.has(key)) return;
    const lastTry = outcome.ok ? undefined : lastTryIn(outcome.error);
    if (lastTry !== undefined) {
      this.#kernel.turns.recordFailure(this.#runs.get(key)!.effect, lastTry);
      this.#errors.addOutcome(this.#runs.get(key)!, outcome.error!);
    }
    this.#noteOutcome(key, goesOn === true);
    if (mustWait) this.#kernel.queue.keepEffectOutcome(key, outcome);
    else this.#kernel.queue.addEffectOutcome(key, outcome);
  }

  #noteOutcome(key: string, goesOn: boolean): void {
    const run = this.#runs.get(key)!;
    const activity = run.activate();
    activity.hasOutcome = true;
    activity.isAsked = false;
    if (!goesOn) {
      this.#setSender(run, false);
      this.#queueOf(run.effect.name).detach(run);
    }
    this.#settle(run);
  }

  report(key: string, event: EffectEvent): void {
    this.#isReport = true;
    const run = this.#runs.get(key);
    const activity = run?.activity;
    if (run === undefined || activity === undefined) return;
    const queue = this.#queueOf(run.effect.name);
    activity.isSuspended = event.kind === "suspended";
    if (event.kind === "failed") this.#failed(run, queue, event);
    else if (event.kind === "ended") queue.detach(run);
    else if (event.kind === "unread") this.#unread(run, queue);
    this.#settle(run);
  }

  #failed(run: Run, queue: EffectQueue, failure: TryFailure): void {
    if (run.phase !== "running") return;
    const { cause, afterMs, error, stack, keepsValues } = failure;
    const now = this.#kernel.clock.processMs;
    const tries = (run.history?.tries ?? 0) + (cause === "error" ? 1 : 0);
    const outages = cause === "outage" ? { count: (run.history?.outages?.count ?? 0) + 1, at: now } : undefined;
    const isThrottled = cause === "throttled" || cause === "throttledKey";
    const throttled = isThrottled ? this.#throttling.throttled(queue, run, failure) : undefined;
    this.#errors.setHistory(run, { tries, error, stack, outages, throttled: throttled?.streak });
    this.#kernel.turns.recordFailure(run.effect, {
      error,
      count: tries + ((outages ?? throttled?.streak)?.count ?? 0),
    });
    this.#setSender(run, keepsValues);
    if (outages !== undefined)
      return queue.rest(run, now + Math.min(queue.policy.pauseAfter(outages.count), maxOutageBackoffMs));
    if (throttled?.streak.work === "none") this.#marks.takeBack(run);
    queue.detach(run);
    queue.enqueue(run, now + (throttled?.backoffMs ?? Math.ceil(afterMs)));
  }

  /** See `Kernel.admitTry`. `now` is in ms since the start of the process. */
  admit(key: string, now: number): boolean {
    const run = this.#runs.get(key);
    if (run?.phase !== "running") return true;
    const queue = this.#queueOf(run.effect.name);
    // After the last record, a mark cannot be taken back.
    const mayWait = !this.#kernel.ledger.ended || run.activity!.mayHaveRun || run.effect.wasTried !== true;
    if (queue.admit(run, now, mayWait)) return true;
    if (!run.activity!.mayHaveRun) this.#marks.takeBack(run);
    this.#setSender(run, run.activity!.start!.hadSender);
    this.#settle(run);
    return false;
  }

  /** Another part has begun or ended a pause. During a deployment, it may have other effects. */
  throttledElsewhere(pause: EffectPause): void {
    if (!Object.hasOwn(this.#kernel.options.app.effects, pause.name)) return;
    this.#throttling.apply(this.#queueOf(pause.name), pause);
    this.#hasChanged = true;
  }

  /** The driver has ended the generator. If the loop has asked for more values since, the effect starts again. */
  #unread(run: Run, queue: EffectQueue): void {
    const { isAsked, hasOutcome } = run.activity!;
    this.#setSender(run, false);
    this.#errors.setHistory(run, undefined);
    queue.detach(run);
    if (isAsked) queue.enqueue(run, this.#kernel.clock.processMs);
    else if (!hasOutcome && !this.#kernel.state.effects.has(run.effect.key)) this.#drop(run);
  }

  // ---- each step

  /** Call it after the turns of each step. It may run further turns. */
  advance(): void {
    if (!this.#isReport) {
      this.#budget.releases = maxReleasesInRow;
      this.#budget.seeks = maxSeeksInRow;
    }
    this.#isReport = false;
    this.#queueNextFound();
    if (this.#loops.dueAt <= this.#kernel.clock.processMs)
      for (const run of this.#loops.takeDue()) this.#unsynced.push({ kind: "ask", turn: this.#kernel.executed, run });
    if (this.#unsynced.length > 0) this.#passDurable();
    if (this.#kernel.mayRunTurns) {
      this.#marks.writeTakenBack();
      this.#throttling.write();
    }
    this.rates?.advance();
    if (this.#hasChanged || this.#dueAt <= this.#kernel.clock.processMs) this.#releaseRuns();
    this.rates?.write();
  }

  #releaseRuns(): void {
    this.#dueAt = Infinity;
    this.#hasChanged = true;
    if (this.#errors.isFull) return;
    if (this.#limit === "none" || this.#durable < this.#firstTurn || this.#unqueued.length > 0) return;
    this.#hasChanged = !this.#fillAll();
    for (const run of this.#marks.writeAdded())
      this.#unsynced.push({ kind: "start", turn: this.#kernel.executed, run });
  }

  /** Returns false if a later step has to go on. */
  #fillAll(): boolean {
    let isDone = true;
    let exhausting: EffectQueue | undefined;
    for (const queue of this.#fillOrder) {
      const wasExhausted = this.#isExhausted;
      isDone = this.#fill(queue) && isDone;
      if (!wasExhausted && this.#isExhausted) exhausting = queue;
    }
    if (exhausting === undefined) return isDone;
    this.#fillOrder.delete(exhausting);
    this.#fillOrder.add(exhausting);
    return isDone;
  }

  get #isExhausted(): boolean {
    return this.#budget.releases <= 0 || this.#budget.seeks <= 0;
  }

  /** Without a log, nothing has to wait. */
  get #durable(): number {
    const { options, durable, executed } = this.#kernel;
    return options.durable ? durable : executed;
  }

  /** Whether some effect has a backlog that only waits for its slots. */
  get isBehind(): boolean {
    for (const queue of this.#queues.values()) if (queue.isBehind) return true;
    return false;
  }

  /** Whether another step would start more runs. */
  get hasReady(): boolean {
    if (this.#unqueued.length > 0) return true;
    return (this.#hasChanged && this.#isExhausted) || this.rates?.hasReady === true;
  }

  /** When a step is needed although nothing happens, in node time. */
  get dueAt(): number {
    const dueAt = Math.min(this.#dueAt, this.#loops.dueAt, this.rates?.dueAt ?? Infinity);
    if (dueAt === Infinity) return Infinity;
    const { now, processMs } = this.#kernel.clock;
    return now + Math.ceil(dueAt - processMs);
  }

  #passDurable(): void {
    while (this.#unsynced.length > 0 && this.#unsynced.peek()!.turn <= this.#durable) {
      const next = this.#unsynced.shift()!;
      if (next.kind === "abandon") {
        this.#kernel.emit({ kind: "abandon", key: next.key, isConsumed: next.isConsumed });
        if (next.run !== undefined) this.#remove(next.run);
      } else if (this.#runs.get(next.run.effect.key) !== next.run) continue;
      else if (next.kind === "ask") this.#ask(next.run);
      else if (next.run.phase === "released") this.#start(next.run);
    }
  }

  #ask(run: Run): void {
    const { activity, effect } = run;
    if (activity?.hasSender === true) {
      activity.isAsked = true;
      this.#kernel.emit({ kind: "askValues", key: effect.key, position: yieldPositionOf(effect)! });
    } else if (activity === undefined) {
      this.#queueOf(effect.name).enqueue(run, this.#kernel.clock.processMs);
      this.#hasChanged = true;
    }
  }

  /** Fills the free slots of a queue. Returns false if a later step has to go on with that. */
  #fill(queue: EffectQueue): boolean {
    const { state, clock, mayRunTurns } = this.#kernel;
    const isPaused = this.#isClosed || state.paused?.has(queue.name) === true;
    if (!isPaused && !mayRunTurns && queue.waitingCount > 0 && this.#marksStarts(queue.policy)) return false;
    const isOpen = (): boolean =>
      !isPaused && queue.permits?.hasPermit !== false && queue.gate.opensAt(clock.processMs) <= clock.processMs;
    for (let rested = queue.takeDue(); rested !== undefined; rested = queue.takeDue()) {
      this.#settle(rested);
      if (isOpen() && queue.mayJump(rested)) this.#release(queue, rested, false);
    }
    while (this.#budget.seeks > 0 && queue.sleeping.dueAt <= clock.processMs && this.#onDisk.isReadable) {
      this.#onDisk.read(() => queue.seek());
      if (this.#onDisk.isReadable) this.#budget.seeks--;
    }
    while (this.#budget.releases > 0 && queue.hasReadyLanes && isOpen()) if (!this.#releaseNext(queue)) break;
    if (this.#lending.hasLenders) this.#lending.noteDeadlock(queue);
    const opensAt = queue.hasReadyLanes && !isPaused ? queue.gate.opensAt(clock.processMs) : 0;
    const note = opensAt > clock.processMs ? queue.takeSharesNote(state.services) : undefined;
    if (note !== undefined) this.#kernel.note(note);
    const permitAt = queue.permits?.request(!isPaused && opensAt <= clock.processMs && this.#hasSlotFor(queue)) ?? 0;
    for (const at of [queue.dueAt, opensAt, permitAt])
      if (at > clock.processMs) this.#dueAt = Math.min(this.#dueAt, at);
    if (queue.sleeping.dueAt <= clock.processMs) {
      // Lanes that have closed make room for the cursor.
      if (this.#onDisk.isReadable) this.#budget.seeks = 0;
      return false;
    }
    return this.#budget.releases > 0 && (this.#picker.mayWake || !queue.sleeping.hasOpenLanes);
  }

  #hasFreeSlot(queue: EffectQueue): boolean {
    return this.#lending.takenIn(queue) < (this.#limit === "one" ? 1 : queue.policy.concurrency);
  }

  /** Whether a run is ready, and could have a free or a borrowed slot. */
  #hasSlotFor(queue: EffectQueue): boolean {
    return queue.hasReadyLanes && (this.#hasFreeSlot(queue) || this.#lending.findBorrower(queue) !== undefined);
  }

  /** Returns false if no run can have a slot. */
  #releaseNext(queue: EffectQueue): boolean {
    const own = this.#hasFreeSlot(queue) ? this.#picker.nextOf(queue) : undefined;
    const run = own ?? (this.#lending.hasLenders ? this.#lending.findBorrower(queue) : undefined);
    if (run !== undefined) this.#release(queue, run, own === undefined);
    return run !== undefined;
  }

  #release(queue: EffectQueue, run: Run, isBorrower: boolean): void {
    const { state, ledger, limits } = this.#kernel;
    const { effect } = run;
    this.#budget.releases--;
    if (ledger.deaths.size > 0 && (ledger.deaths.get(runOf(effect).input) ?? 0) >= limits.deathsBeforeParked)
      return this.#parkPoison(effect);
    queue.release(run);
    const activity = run.activate();
    activity.isBorrower = isBorrower;
    activity.mayHaveRun = run.mayHaveWorked || mayHaveRunBefore(state, effect, this.#found.lastId);
    this.#settle(run);
    if (!activity.mayHaveRun && this.#marksStarts(queue.policy)) this.#marks.add(run);
    else this.#start(run);
  }

  #parkPoison(effect: EffectState): void {
    const { ledger, counters, options, queue } = this.#kernel;
    const attempt = runOf(effect);
    const deaths = ledger.deaths.get(attempt.input)!;
    counters.parked++;
    this.#kernel.note(poisonNote(attempt, deaths));
    this.#noteOutcome(effect.key, false);
    queue.addEffectOutcome(effect.key, poisonEffect(attempt, deaths, options.crashNote?.found), true);
  }

  #start(run: Run): void {
    const { effect, history } = run;
    const { key, name, args, givenKey, trace } = effect;
    const activity = run.activity!;
    const queue = this.#queueOf(name);
    const position = yieldPositionOf(effect);
    queue.start(run);
    if (position !== undefined && !activity.hasSender) {
      activity.isAsked = true;
      this.#setSender(run, true);
    }
    this.#settle(run);
    const callers = this.#lending.callersOf(run);
    this.#kernel.emit({
      kind: "outside",
      key,
      name,
      args,
      mayHaveRun: activity.mayHaveRun || undefined,
      wasOnlyThrottled: history?.throttled?.work === "unlikely" || undefined,
      hasRate: queue.hasRate || undefined,
      tries: history?.tries,
      callers: callers.length > 0 ? callers : undefined,
      mistake: queue.mistakeOf(run),
      position,
      givenKey,
      trace,
      context: contextOf(effect),
    });
    // The try is admitted after this step, and the next one reports that.
    if (queue.permits !== undefined) this.#kernel.emit({ kind: "again" });
  }

  // ---- memory

  /** Whether this owner has a run of the effect with a slot, or with an outcome that waits for its turn. */
  hasReleased(name: string, owner: string): boolean {
    if (this.#busy === undefined) {
      this.#busy = new BusyRuns();
      for (const run of this.#runs.values()) this.#busy.review(run);
      // An abandoned run may still have its slot.
      for (const { slots } of this.#queues.values()) for (const run of slots) this.#busy.review(run);
    }
    return this.#busy.has(name, owner);
  }

  /** Tries that are under way go on. */
  limitReleases(limit: ReleaseLimit): void {
    this.#hasChanged ||= limit !== this.#limit;
    this.#limit = limit;
  }

  // ---- operators

  /** Closed queues start no try, as if an operator had paused them all. */
  setClosed(isClosed: boolean): void {
    this.#isClosed = isClosed;
    this.#hasChanged = true;
  }

  /** Call it after a turn that has resumed effects. */
  resumed(): void {
    const asleep = new Set(sleepingEffectTallies(this.#kernel.state).map(({ name }) => name));
    for (const queue of this.#queues.values()) queue.resumeOwners(asleep.has(queue.name));
    this.#hasChanged = true;
  }

  /** Ends the backoff or the throttling of a run, and gives it all its tries again. Does nothing if it has no `nextTryAt`. */
  hurry(key: string): void {
    const run = this.#runs.get(key);
    const queue = run && this.#queueOf(run.effect.name);
    if (run === undefined || queue?.nextTryAt(run) === undefined) return;
    run.history &&= { ...run.history, tries: 0 };
    this.#throttling.end(queue, run);
    queue.hurry(run);
    this.#hasChanged = true;
  }

  /** Whether a try of the effect is under way or has an outcome that waits for its turn, and whether any may have done work. */
  triesOf(effect: EffectState): { isBusy: boolean; mayHaveRun: boolean } {
    const run = this.#runs.get(effect.key);
    const isBusy = run?.isBusy === true && run.phase !== "resting";
    const hasTried = isBusy || run?.mayHaveWorked === true;
    return { isBusy, mayHaveRun: hasTried || mayHaveRunBefore(this.#kernel.state, effect, this.#found.lastId) };
  }

  get hasGrantedRates(): boolean {
    return this.rates !== undefined;
  }

  #wholeFigures(): EffectFigures {
    this.#queueFound(Infinity);
    return this.#figures;
  }

  progressOf: QueuedEffectsView["progressOf"] = (key, call) => this.#wholeFigures().progressOf(key, call);
  pauses: QueuedEffectsView["pauses"] = () => this.#figures.pauses();
  backlog: QueuedEffectsView["backlog"] = () => this.#wholeFigures().backlog();
}
