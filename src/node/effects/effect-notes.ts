/**
 * Notes about effects that fail, one for each failed try. During an outage, such as a database that is down, and while
 * a provider throttles, effects are retried without limit, so those notes are rate-limited. Also notes about long backoffs,
 * pitfalls and abandoned effects.
 */
import { maxTimerMs } from "../../base/duration.ts";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { span } from "../../base/span.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import { Throttled } from "../../service/throttled.ts";
import { maxUnreadMs } from "./batch-sender.ts";
import type { Abandonment, EffectPorts, FailedTry, Pitfall } from "./outside-effects.ts";

export function effectNotes(onNote: (note: Note) => void): FailedTry {
  /** By effect and cause, so that a new cause is noted at once. */
  const outages = new Map<string, (note: Note) => void>();
  return (effect, attempt, error, stack, idempotencyKey) => {
    const remedy = remedyFor(error, attempt);
    if (attempt > 0) {
      return onNote({
        level: "warn",
        message: `effect ${effect} failed (try ${attempt}): ${messageOf(error)}`,
        fields: { idempotencyKey, ...(stack !== undefined && { stack }), ...(remedy !== undefined && { remedy }) },
      });
    }
    const code = error instanceof MaceKenError ? error.code : undefined;
    const rare = outages.getOrInsertComputed(`${effect} ${code}`, () =>
      rareNotes(onNote, { maxIntervalMs: 10 * 60_000 }),
    );
    rare({
      level: "warn",
      ...(code === undefined ? {} : { code }),
      message: `effect ${effect} waits: ${messageOf(error)}`,
      ...(remedy === undefined ? {} : { fields: { remedy } }),
    });
  };
}

function remedyFor(error: unknown, attempt: number): string | undefined {
  if (error instanceof Throttled)
    return `The pause lasts ${span(Math.min(error.afterMs, maxTimerMs))}. To end it sooner, run \`maceken effects retry\`.`;
  if (!(error instanceof MaceKenError)) return undefined;
  if (attempt === 0) return error.remedy;
  return error.code === "MK_TIMED_OUT" ? "If the effect needs longer, raise its `timeoutMs`." : undefined;
}

const pitfalls: Readonly<Record<Pitfall, { readonly what: string; readonly remedy: string }>> = {
  ignoresSignal: {
    what: "is still running after its try was cancelled, so more calls may run at once than its `concurrency` allows",
    remedy: "Pass `signal` to everything that the effect waits for.",
  },
  outlastsTimeout: {
    what: "is still running after its try has timed out at `timeoutMs`, so each further try may do its work again, and more calls may run at once than its `concurrency` allows",
    remedy: "Raise `timeoutMs` if the work needs longer, and pass `signal` to everything that the effect waits for.",
  },
  readsAfterThrottling: {
    what: "finds `mayHaveRun` true only because it has thrown `Throttled`. If it gives up now, a call that the provider has refused is lost",
    remedy: "If a throttled try does none of its work, throw new Throttled(ms, { certainlyDidNotRun: true }).",
  },
};

const abandonments: Readonly<Record<Abandonment, string>> = {
  call: "was abandoned while it ran: it may have happened, but no handler gets its result",
  loop: "was ended while it ran, because its loop has ended",
  unread: `was ended, because its loop has taken no value for ${maxUnreadMs / 1_000} s; it runs again if the loop goes on`,
};

/** Warns of a long backoff once for each effect, and of a pitfall once for each effect and pitfall. */
export function effectWarnings(
  onNote: (note: Note) => void,
): Pick<EffectPorts, "longBackoff" | "pitfall" | "abandoned"> {
  const warned = new Set<string>();
  const warnOnce = (effect: string, topic: string, what: string, remedy: string): void => {
    if (warned.has(`${topic} ${effect}`)) return;
    warned.add(`${topic} ${effect}`);
    onNote({ level: "warn", message: `effect ${effect} ${what}`, fields: { effect, remedy } });
  };
  return {
    longBackoff(effect, retryAfterMs, maxRetryDelayMs) {
      const what = `waits ${span(retryAfterMs)} for its next try, because its error has that \`retryAfterMs\`, although its \`maxRetryDelayMs\` is ${span(maxRetryDelayMs)}`;
      const remedy =
        "If that is too long, catch the error in the effect, and throw one with a smaller `retryAfterMs` or without it.";
      warnOnce(effect, "longBackoff", what, remedy);
    },
    pitfall: (effect, pitfall) => warnOnce(effect, pitfall, pitfalls[pitfall].what, pitfalls[pitfall].remedy),
    // The note has the idempotency key, with which an operator can ask the other system what has happened.
    abandoned: (effect, idempotencyKey, what) =>
      onNote({
        // Leaving a loop is the usual way to end an effect that yields.
        level: what === "call" ? "warn" : "info",
        message: `effect ${effect} with the idempotency key ${idempotencyKey} ${abandonments[what]}`,
        fields: { effect, idempotencyKey },
      }),
  };
}
