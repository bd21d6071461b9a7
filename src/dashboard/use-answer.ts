/** Hooks that ask the node: one polls it while the page is visible, and one runs an operator's actions. */
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { answered, AnsweredError, askNode, type Question } from "./ask.ts";

export interface Asked<T> {
  readonly answer?: T;
  readonly error?: Error;
  /** How long the present request has been under way. */
  readonly waitedMs: number;
  /** The age of the answer; 0 if it is not polled. */
  readonly ageMs: number;
  /** Asks at once. Resolves when the answer is there. */
  again(): Promise<void>;
}

interface Polling<T> {
  /** The time between two questions. With Infinity, only one that fails is repeated. */
  readonly everyMs?: number;
  /** Other questions are asked less often while their answers are slow. */
  readonly isUrgent?: boolean;
  /** Asks for what an answer lacks, as long as somebody wants it. */
  complete?(answer: T, isWanted: () => boolean): Promise<T>;
}

/** The operator can pause polling. A view that is opened still loads once. */
export const updates = { arePaused: false };

const usualEveryMs = 5_000;

/**
 * The last answer stays during an error and while a new question is under way, unless `question` has changed. Without a
 * question, nothing is asked.
 */
export function useAnswer<T>(question: Question | undefined, polling: Polling<T> = {}): Asked<T> {
  const key = JSON.stringify(question);
  const [state, setState] = useState<{ key: string; answer?: T; error?: Error }>({ key });
  const own = useRef({
    key,
    polling,
    asked: 0,
    sinceMs: 0,
    endedMs: 0,
    tookMs: 0,
    restMs: 0,
    hasFailed: false,
  }).current;
  Object.assign(own, { key, polling });
  const again = useCallback(async () => {
    if (question === undefined || own.key !== key) return;
    const number = ++own.asked;
    const isWanted = (): boolean => own.asked === number;
    own.sinceMs ||= Date.now();
    const result = await askNode<T>(question)
      .then(async (answer) => ({ answer: (await own.polling.complete?.(answer, isWanted)) ?? answer }))
      .catch((error: Error) => ({ error }));
    if (!isWanted()) return;
    const tookMs = Date.now() - own.sinceMs;
    // A single slow answer may be from a node that was silent, or whose thread had to start.
    const restMs = own.polling.isUrgent ? 0 : 5 * Math.min(tookMs, own.tookMs);
    Object.assign(own, { sinceMs: 0, endedMs: Date.now(), tookMs, restMs, hasFailed: "error" in result });
    setState((before) => (before.key === key && "error" in result ? { ...before, ...result } : { key, ...result }));
  }, [key]);
  useEffect(() => {
    void again();
    const timer = setInterval(() => {
      const { everyMs = usualEveryMs } = own.polling;
      const dueMs = own.endedMs + Math.max(own.restMs, own.hasFailed ? Math.min(everyMs, 2_000) : everyMs);
      if (own.sinceMs === 0 && Date.now() >= dueMs && !document.hidden && !updates.arePaused) void again();
    }, 200);
    return () => {
      clearInterval(timer);
      Object.assign(own, { asked: own.asked + 1, sinceMs: 0 });
    };
  }, [key]);
  const ageMs = polling.everyMs === Infinity || updates.arePaused ? 0 : Date.now() - own.endedMs;
  return { ...(state.key === key && state), waitedMs: own.sinceMs && Date.now() - own.sinceMs, ageMs, again };
}

/** The error of an action that has got no answer goes when the node answers again. The view then shows what has happened. */
export function useAction(): { isBusy: boolean; error: Error | undefined; run(act: () => Promise<void>): void } {
  const [{ isBusy = false, error, atMs = 0 }, setState] = useState<{ isBusy?: true; error?: Error; atMs?: number }>({});
  const run = (act: () => Promise<void>): void => {
    setState({ isBusy: true });
    act().then(
      () => setState({}),
      (error: Error) => setState({ error, atMs: Date.now() }),
    );
  };
  return { isBusy, error: error instanceof AnsweredError || answered.sentAtMs <= atMs ? error : undefined, run };
}
