/** Turns the entries of a history into the rows of a timeline, one per step, and places them on a time axis. */
import type { JoinedHistory, TimelineEntry } from "../node/operators/history-client.ts";
import type { HistoryEntry, HistoryWait } from "../observe/state/history.ts";

export interface TimelineStep {
  /** It stays the same while the history grows, so that an opened row stays open. */
  readonly rowKey: string;
  first: TimelineEntry;
  /** The message or timer whose work has led to this step. */
  readonly origin: TimelineStep | undefined;
  /** For a dead letter: the step whose failure it keeps. */
  heldStep?: TimelineStep;
  /** Its result or answer. */
  end?: HistoryEntry;
  readonly failures: HistoryEntry[];
  /** The changes of the turn that its message or its result began. */
  readonly changes: HistoryEntry[];
  /** Given while the key waits for this step. */
  wait?: HistoryWait;
  /** Also true for an unanswered message whose work waits. */
  isOpen?: true;
  /** What the callee did for a call. */
  readonly inner: readonly TimelineStep[];
}

export function timelineSteps({ entries, waiting }: JoinedHistory): TimelineStep[] {
  const steps: TimelineStep[] = [];
  let cause: TimelineStep | undefined;
  let turnStart = 0;
  for (const [i, entry] of entries.entries()) {
    if (entry.turn !== entries[turnStart]!.turn) {
      turnStart = i;
      cause = undefined;
    }
    if (entry.type === "change" && cause !== undefined) {
      cause.changes.push(entry);
      continue;
    }
    let step = continuedStep(steps, entry, cause);
    if (step === undefined) {
      const inner = entry.callee === undefined ? [] : timelineSteps(entry.callee);
      step = {
        rowKey: `${entry.at} ${entry.turn} ${i - turnStart}`,
        first: entry,
        failures: [],
        changes: [],
        inner,
        origin: cause?.origin ?? cause,
      };
      steps.push(step);
    }
    if (entry.type === "dead" && cause?.failures.at(-1)?.turn === entry.turn) step.heldStep = cause;
    if (entry.type === "failure") step.failures.push(entry);
    if (entry.type === "result" || entry.type === "answer") step.end = entry;
    if (entry.type === "message" || entry.type === "timer") step.first = { ...entry, at: step.first.at };
    if (entry.type === "message" || (cause === undefined && entry.type !== "version" && entry.type !== "restore"))
      cause = step;
  }
  for (const wait of waiting) {
    const step = steps.findLast((each) => each.end === undefined && each.wait === undefined && began(each.first, wait));
    if (step === undefined) continue;
    step.wait = wait;
    step.isOpen = true;
    if (step.origin?.first.type === "message" && step.origin.end === undefined) step.origin.isOpen = true;
  }
  return steps.filter((step) => !isHealedLetter(step));
}

/** A letter has no row once its step has succeeded after all, because that step shows the failed tries. */
function isHealedLetter({ heldStep, isOpen }: TimelineStep): boolean {
  return isOpen !== true && heldStep?.end !== undefined && heldStep.end.error === undefined;
}

function began({ type, id, at }: HistoryEntry, wait: HistoryWait): boolean {
  return wait.name === "operator" ? type === "dead" && at <= (wait.since ?? at) : id === wait.id;
}

/** Undefined if the entry begins a step, or if its step began before the turns that are shown. */
function continuedStep(
  steps: readonly TimelineStep[],
  entry: HistoryEntry,
  cause?: TimelineStep,
): TimelineStep | undefined {
  const { type, id, name, call } = entry;
  const open = steps.filter(
    ({ first, end }) =>
      end === undefined && first.name === name && first.id === id && (id !== undefined || first.call === call),
  );
  // The failed tries of a handler come before its input.
  if (type === "message" || type === "timer") return open.find(({ first }) => first.type === "failure");
  if (type !== "result" && type !== "answer" && type !== "failure") return undefined;
  // Requests from outside have no number, so an answer goes to the message whose work has led to it.
  return (
    open.find((step) => step === (cause?.origin ?? cause)) ??
    (type === "answer" ? open[0] : open.findLast(({ first }) => id !== undefined || first.type === "failure"))
  );
}

export function allSteps(steps: readonly TimelineStep[]): TimelineStep[] {
  return steps.flatMap((step) => [step, ...allSteps(step.inner)]);
}

export function stepInterval({ first, end, failures, isOpen }: TimelineStep, now: number): [from: number, to: number] {
  const from = Date.parse(first.at);
  const to = isOpen ? now : Date.parse((end ?? failures.at(-1) ?? first).at);
  return [from, Math.max(from, to)];
}

/**
 * The position of each moment of these steps, in percent. A pause gets the logarithm of its length, because on a linear
 * axis a wait of three days would leave no room for the steps around it.
 */
export function timeAxis(steps: readonly TimelineStep[], now: number): ReadonlyMap<number, number> {
  const all = steps.flatMap((step) => [...stepInterval(step, now), ...step.failures.map(({ at }) => Date.parse(at))]);
  const moments = [...new Set(all)].sort((a, b) => a - b);
  let length = 0;
  const offsets = moments.map((moment, i) => (length += Math.log1p((moment - (moments[i - 1] ?? moment)) / 20)));
  return new Map(moments.map((moment, i) => [moment, (100 * offsets[i]!) / (length || 1)]));
}
