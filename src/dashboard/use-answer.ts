/** A hook that polls the node while the page is visible, with one request at a time. */
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { askNode, type Question } from "./ask.ts";

export interface Asked<T> {
  readonly answer: T | undefined;
  readonly error: Error | undefined;
  /** When the unanswered request was sent. */
  readonly pending: { readonly sinceMs: number | undefined };
  /** Asks at once. Resolves when the answer is there. */
  again(): Promise<void>;
}

/** The operator can pause polling. A view that is opened still loads once. */
export const updates = { arePaused: false };

/**
 * `everyMs`: 0 asks once. `isHeavy`: the answer is much work, so if it takes long it is asked for less often. The last answer
 * stays while a new question is under way, unless `question` has changed.
 */
export function useAnswer<T>(question: Question, everyMs: number, isHeavy = false): Asked<T> {
  const key = JSON.stringify(question);
  const [state, setState] = useState<{ key: string; answer?: T; error?: Error }>({ key });
  const latest = useRef(key);
  latest.current = key;
  const pending = useRef<{ sinceMs: number | undefined }>({ sinceMs: undefined }).current;
  const again = useCallback(async () => {
    pending.sinceMs ??= Date.now();
    const result = await askNode<T>(JSON.parse(key) as Question).then(
      (answer) => ({ answer }),
      (error: Error) => ({ error }),
    );
    pending.sinceMs = undefined;
    if (latest.current !== key) return;
    setState((before) => (before.key === key && "error" in result ? { ...before, ...result } : { key, ...result }));
  }, [key]);
  useEffect(() => {
    let timer = 0;
    let isOver = false;
    let isFirst = true;
    const poll = async (): Promise<void> => {
      const beginMs = performance.now();
      if (isFirst || !(document.hidden || updates.arePaused)) await again();
      isFirst = false;
      const pollMs = isHeavy ? Math.max(everyMs, 5 * (performance.now() - beginMs)) : everyMs;
      if (!isOver && everyMs > 0) timer = window.setTimeout(() => void poll(), pollMs);
    };
    void poll();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [again, everyMs, isHeavy]);
  const isOurs = state.key === key;
  return { answer: isOurs ? state.answer : undefined, error: isOurs ? state.error : undefined, pending, again };
}
