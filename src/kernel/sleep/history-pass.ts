/**
 * Runs the pass that trims the histories of a kind, after each tenth of their `keep`. The state has the time of the last
 * pass, so that restarts neither put it off nor repeat it. The position is only in memory, because it names a key.
 * Between passes, it trims the keys that the recorder has sampled, so that a busy key stays near its limit.
 */
import { MaceKenError } from "../../base/error.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { applyTrimming, planTrimming } from "../../keys/life/history-trimming.ts";
import { historiesIn, historyRange } from "../../turn/sorted/history-entries.ts";
import type { StoredHistories } from "../../turn/state/key-tables.ts";
import type { SleepPorts } from "./sleep-ports.ts";

const minIntervalMs = 100;
/** The pause after a batch is as long as its step has taken, within these limits, so that other turns get their time. */
const pauseMs = { min: 10, max: 1_000 } as const;
const backoffMs = 60_000;

export class HistoryPass {
  readonly #ports: SleepPorts;
  /** By space: where the passes that are under way go on. */
  readonly #positions = new Map<string, string>();
  #notBefore = 0;
  /** When the last step began, if it has run a batch. */
  #batchAt: number | undefined;
  #warnedAt = -Infinity;

  constructor(ports: SleepPorts) {
    this.#ports = ports;
  }

  /** When `advance` has to be called, in node time. */
  get dueAt(): number {
    let dueAt = this.#ports.executor.histories?.keysToTrim.size ? 0 : Infinity;
    for (const stored of this.#ports.state.keyHistories?.values() ?? []) dueAt = Math.min(dueAt, nextPassAt(stored));
    return Math.max(dueAt, this.#notBefore);
  }

  /** Call it between turns. It runs one batch for each kind that is due. */
  advance(): void {
    const { state, clock, executor } = this.#ports;
    const stepMs = clock.now - (this.#batchAt ?? clock.now);
    if (stepMs > 0) this.#notBefore = Math.max(this.#notBefore, clock.now + Math.min(stepMs, pauseMs.max));
    this.#batchAt = undefined;
    if (clock.now < this.dueAt) return;
    this.#notBefore = clock.now + pauseMs.min;
    if (!this.#ports.turns.mayRunNow || executor.sorted.bufferUse >= 1) return;
    this.#batchAt = clock.now;
    try {
      for (const [space, stored] of state.keyHistories!) if (nextPassAt(stored) <= clock.now) this.#trim(space, stored);
      if (executor.histories !== undefined) this.#trimSampled(executor.histories.keysToTrim);
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      this.#notBefore = clock.now + backoffMs;
      this.#warn(error);
    }
  }

  #trim(space: string, stored: StoredHistories): void {
    const { clock, executor, turns } = this.#ports;
    const { sorted } = executor;
    const all = historiesIn(space);
    const rest = { ...all, from: this.#positions.get(space) ?? all.from };
    let isDamaged = false;
    const damaged = (error: MaceKenError): void => {
      isDamaged = true;
      this.#warn(error);
    };
    const batch = planTrimming(executor, rest, clock.certainlyBefore(stored.keepMs), damaged);
    const { deleted, next } = batch;
    const [first] = next === undefined ? sorted.scan(all, damaged) : [];
    const run = (): void => {
      applyTrimming(sorted, batch);
      if (next === undefined) touch(stored).trimmedAt = first === undefined && !isDamaged ? undefined : clock.now;
    };
    if (deleted.length > 0 || next === undefined) turns.runNow({ kind: "system", what: "histories are trimmed", run });
    if (next === undefined) this.#positions.delete(space);
    else this.#positions.set(space, next);
  }

  /** Runs one batch for the first key. */
  #trimSampled(names: Set<string>): void {
    const { executor, turns } = this.#ports;
    const [name] = names;
    if (name === undefined) return;
    names.delete(name);
    const range = historyRange(name);
    const batch = planTrimming(executor, range, -Infinity, (error) => this.#warn(error));
    const run = (): void => applyTrimming(executor.sorted, batch);
    if (batch.deleted.length > 0) turns.runNow({ kind: "system", what: "a history is trimmed", run });
    if (batch.next === range.from) names.add(name);
  }

  #warn({ code, message, remedy }: MaceKenError): void {
    const { now } = this.#ports.clock;
    if (now < this.#warnedAt + backoffMs) return;
    this.#warnedAt = now;
    this.#ports.note({ level: "error", code, message: `some histories cannot expire: ${message}`, fields: { remedy } });
  }
}

function nextPassAt({ trimmedAt = Infinity, keepMs }: StoredHistories): number {
  return trimmedAt + Math.max(minIntervalMs, Math.ceil(keepMs / 10));
}
