/** Checks in the ledger of two teams that a mismatch was only a delay. It imports nothing of MaceKen. */
import type { Violation } from "../judge.ts";
import { type Entry, formatEntry, type What } from "./ledger.ts";
import { passedOn, type Program } from "./program.ts";

/** The job that sends only messages that fit, before the releases are repaired. */
export const probeId = "jprobe";

const promptMs = 15_000;
const maxPauseMs = 300_000;
/** A pause that doubles from a second reaches its maximum after this many tries. */
const quickTries = 10;
/** The errors with which a step ends when its node gives up, or when `Promise.any` has taken the refusals. */
const ownErrors = ["MK_TIMED_OUT", "MK_CANCELLED", "MK_PARKED", "AggregateError"];

const jobOf = (id: string): string => id.split(".")[0]!;
const stepOf = (message: string): string => message.slice(0, message.lastIndexOf(":"));
const isBefore = (one: Entry | undefined, other: Entry): boolean => one !== undefined && one.at < other.at;

class History {
  readonly #entries: readonly Entry[];
  readonly program: Program;
  readonly fit: Entry;
  readonly helped: Entry;

  constructor(entries: readonly Entry[], program: Program) {
    this.#entries = entries;
    this.program = program;
    this.fit = this.first("fit", "")!;
    this.helped = this.first("helped", "")!;
  }

  all(what: What, id?: string): Entry[] {
    return this.#entries.filter((entry) => entry.what === what && (id === undefined || entry.id === id));
  }

  first(what: What, id: string): Entry | undefined {
    return this.#entries.find((entry) => entry.what === what && entry.id === id);
  }

  /** The later sendings of all awaited messages. Other parts than the caller's only forward a message. */
  get resent(): Entry[] {
    const calls = this.all("asked").filter(({ isOneWay }) => !isOneWay);
    return calls.flatMap(({ id, part }) =>
      this.all("sent", id)
        .filter((sent) => sent.part === part)
        .slice(1),
    );
  }

  /** The first erasure of the key after the job of this ID has begun in it. */
  erasureOf(id: string): Entry | undefined {
    const began = this.first("began", jobOf(id))!;
    return this.all("erased").find(({ app, order, at }) => app === began.app && order === began.order && at > began.at);
  }

  /** Whether an await around this message or step had ended before the entry. */
  isAbandoned({ id, at }: Entry): boolean {
    return this.all("left").some((left) => left.at < at && id.startsWith(`${left.id}:`));
  }

  /** Whether the operator of the later entry's app has done this between the two entries. */
  hasOperated(what: "retried" | "dropped", from: Entry, to: Entry): boolean {
    return this.all(what).some(({ app, now, at }) => app === to.app && now >= from.now && at < to.at);
  }

  /** Whether the job of this ID may rightly wait for an operator. */
  needsOperator(id: string): boolean {
    if (this.first("began", jobOf(id))!.via === "unkeyed") return true;
    return this.all("asked").some((asked) => jobOf(asked.id) === jobOf(id) && isPassedOn(asked));
  }
}

const isPassedOn = ({ form }: Entry): boolean => passedOn.some((each) => each === form);

/** Each rule returns the entries that break it. */
export const rules = {
  "nothing happens twice": (history) =>
    (["began", "asked", "ran", "left", "ended"] as const)
      .flatMap((what) => history.all(what))
      .filter((entry) => history.first(entry.what, entry.id) !== entry),

  "a message runs with the arguments that were first sent": (history) =>
    history.all("ran").filter(({ id, value }) => history.first("asked", id)?.value !== value),

  "a step gets the answers of its own messages, which have run": (history) =>
    history.all("left").filter((left) => {
      const answers = (left.value ?? []) as string[];
      const isSingle = left.error === undefined && history.first("asked", `${left.id}:`) !== undefined;
      if (isSingle && answers.length !== 1) return true;
      return answers.some((id) => stepOf(id) !== left.id || !isBefore(history.first("ran", id), left));
    }),

  "a refusal that nobody catches ends no call": (history) =>
    history.all("left").filter((left) => {
      const { error, isExpected, mayLose, now, deadline = Infinity } = left;
      if (error === undefined || ownErrors.includes(error) || isExpected) return false;
      // A helper for which nobody waits any more gets the refusal.
      return !mayLose && now < deadline && !history.isAbandoned(left);
    }),

  "a job fails only if it is cancelled or dropped": (history) =>
    history.all("ended").filter((ended) => {
      if (ended.error === undefined || isBefore(history.first("cancelled", ended.id), ended)) return false;
      return !history.hasOperated("dropped", history.first("began", ended.id)!, ended);
    }),

  "every call ends": (history) =>
    [
      ...history.all("began").filter(({ id }) => history.first("ended", id) === undefined),
      ...history.all("awaited").filter(({ id }) => history.first("left", id) === undefined),
    ].filter(({ id }) => history.erasureOf(id) === undefined),

  "a mismatch ends without an operator": (history) =>
    history.all("left").filter((left) => {
      const isLate = isBefore(history.first("awaited", left.id), history.helped) && isBefore(history.helped, left);
      return isLate && !history.needsOperator(left.id);
    }),

  "no call stays listed as held when the versions fit": (history) => {
    const jobs = history.all("began").filter(({ id }) => history.needsOperator(id));
    // The letter of a stored join that is never awaited stays until an operator drops it.
    const joins = history.all("asked").filter(({ id, isStored }) => isStored && !history.first("awaited", stepOf(id)));
    return history.all("listed").filter(({ app }) => ![...jobs, ...joins].some((each) => each.app === app));
  },

  "a call is sent again within seconds of the callee's start": (history) =>
    history.resent.filter(({ id, now }) => {
      const awaited = history.first("awaited", stepOf(id));
      // A join that was not awaited at that start waits for its next regular try.
      const allowedMs = history.first("asked", id)!.isStored ? maxPauseMs : promptMs;
      return now > Math.max(history.fit.now, awaited?.now ?? 0) + allowedMs && !history.needsOperator(id);
    }),

  "the pauses between the tries grow": (history) => {
    const { resent } = history;
    const causes = 1 + history.all("started").length + history.all("retried").length;
    const triesUpTo = (last: Entry): number => resent.filter(({ id, at }) => id === last.id && at <= last.at).length;
    return resent.filter((sent) => triesUpTo(sent) > causes * quickTries + sent.now / maxPauseMs);
  },

  "a message that has run is not sent again": (history) =>
    history.resent.filter((sent) => isBefore(history.first("ran", sent.id), sent)),

  "a refusal that the program catches is not sent again": (history) =>
    history.resent.filter(({ id }) => {
      const { isExpected, isStored } = history.first("asked", id)!;
      return isExpected && !isStored;
    }),

  "nothing is sent again after its await has ended": (history) =>
    history.resent.filter((sent) => history.isAbandoned(sent)),

  "nothing is sent again after its time limit": (history) =>
    history.resent.filter(({ id, now }) => now > (history.first("asked", id)!.deadline ?? Infinity)),

  // A helper may outlive its job, so its messages are judged by the end of its own await.
  "nothing is sent again after its job was cancelled": (history) =>
    history.resent.filter(
      (sent) => !stepOf(sent.id).includes(":") && isBefore(history.first("cancelled", jobOf(sent.id)), sent),
    ),

  "nothing is sent again after its key was erased": (history) =>
    history.resent.filter((sent) => isBefore(history.erasureOf(sent.id), sent)),

  "a call whose client has got the error waits for an operator": (history) =>
    history.resent.filter((sent) => {
      const told = history.first("answered", jobOf(sent.id));
      if (told?.error === undefined || history.first("began", told.id)!.via !== "unkeyed") return false;
      return isBefore(told, sent) && !history.hasOperated("retried", told, sent);
    }),

  "a client with an idempotency key gets its answer": (history) =>
    history.all("ended").filter(({ id, error }) => {
      if (error !== undefined || history.first("began", id)!.via !== "keyed") return false;
      return history.all("answered", id).at(-1)?.value !== id && history.erasureOf(id) === undefined;
    }),

  "a refused one-way message waits for an operator": (history) =>
    history.all("ran").filter((ran) => {
      const kept = history.all("kept", ran.id).at(-1);
      return kept !== undefined && !history.hasOperated("retried", kept, ran);
    }),

  "no one-way message is lost": (history) =>
    history
      .all("asked")
      .filter(({ id, isOneWay, to }) => isOneWay && history.program[to!].holds === "app" && !history.first("ran", id)),

  "held calls delay no other customer": (history) =>
    isBefore(history.first("ended", probeId), history.fit) ? [] : [history.fit],
} satisfies Record<string, (history: History) => Entry[]>;

export function judge(entries: readonly Entry[], program: Program): Violation[] {
  const history = new History(entries, program);
  return Object.entries(rules).flatMap(([rule, find]) =>
    find(history).map((entry) => ({ rule, detail: formatEntry(entry) })),
  );
}

/** How much a run has exercised. */
export function countsOf(entries: readonly Entry[], program: Program): Record<string, number> {
  const history = new History(entries, program);
  const { resent } = history;
  const calls = [...new Set(resent.map(({ id }) => id))];
  const done = calls.filter((id) => history.first("ran", id) !== undefined);
  return {
    starts: history.all("started").length,
    messages: history.all("asked").length,
    "sent again": resent.length,
    "held calls done": done.length,
    "held calls given up": calls.length - done.length,
    "one-way messages kept": new Set(history.all("kept").map(({ id }) => id)).size,
  };
}
