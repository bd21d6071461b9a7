/**
 * `maceken/react`: a hook that shows a live answer in a component of React 18 or 19. It uses only the public interface
 * of `maceken/browser`.
 */
import { useEffect, useMemo, useRef, useSyncExternalStore } from "react";
import type { Live, LiveState } from "./browser-types.ts";
import { validatePageOptions } from "./page-options.ts";

/**
 * The second argument of `useLive`.
 * @example
 * const options: UseLiveOptions<number> = { keepPrevious: true, initial: 0 };
 */
export interface UseLiveOptions<R> {
  /**
   * While a query with new arguments has neither an answer nor an error, `value` is the answer to the previous one, and `isPrevious` is true.
   * That answer stays live, so it disappears if the node refuses it or `loginChanged` is called. Default: false.
   */
  readonly keepPrevious?: boolean | undefined;
  /**
   * The `value` on the server, during hydration, and until the first answer or error arrives. It belongs to the query of the first render;
   * later values of this option are ignored, as in `useState`.
   */
  readonly initial?: R | undefined;
}

/**
 * What `useLive` returns. It is the same object until one of its fields changes.
 * @example
 * const isLoading = ({ value, error }: UseLiveResult<number>) =>
 *   value === undefined && error === undefined;
 */
export interface UseLiveResult<R> extends LiveState<R> {
  /** True while `value` is the answer to earlier arguments, which only happens with `keepPrevious`. `isFresh` is false then. */
  readonly isPrevious: boolean;
}

/** The query that a component has last shown. It has `initial` only until the node has answered it. */
interface Shown<R> {
  readonly live: Live<R> | undefined;
  readonly initial?: R | undefined;
}

const unanswered: LiveState<never> = { value: undefined, error: undefined, isFresh: false };
const getUnanswered = (): LiveState<never> => unanswered;
const subscribeToNothing = (): (() => void) => () => {};

/**
 * Listens to a live query while the component is mounted, and renders it again when the answer or its state changes. Write the
 * query in the call: `useLive(api.orders.list.live(10))`. Equal arguments give the same query, which all components share. Pass undefined
 * to ask nothing. Create the client once, in the module or in `useState`, and not in each render.
 *
 * It never throws or suspends: a refusal is in `error`. On a server it sends no request and returns `initial`, even if the client has an answer.
 * @example
 * function Balance({ live }: { live: Live<number> }) {
 *   const { value, error } = useLive(live, { keepPrevious: true });
 *   return error?.message ?? value ?? "loading";
 * }
 */
export function useLive<R>(live: Live<R> | undefined, options: UseLiveOptions<NoInfer<R>> = {}): UseLiveResult<R> {
  validatePageOptions("useLive", options, { keepPrevious: "boolean", initial: "any" });
  const { value: answer, error, isFresh, outage } = useLiveState(live);
  const isAnswered = answer !== undefined || error !== undefined;

  // Only an effect writes this ref, so a render that React discards leaves no trace. The write needs no new render,
  // because the result for an answered query does not depend on it.
  const shown = useRef<Shown<R>>({ live, initial: options.initial });
  useEffect(() => {
    if (isAnswered || live === undefined) shown.current = { live };
  }, [live, isAnswered]);

  const { live: shownLive, initial } = shown.current;
  const isLoading = live !== undefined && !isAnswered;
  const keepsPrevious = isLoading && shownLive !== live && options.keepPrevious === true;
  // A copy of the previous answer would outlast a change of the login, so the hook listens to the previous query.
  const previous = useLiveState(keepsPrevious ? shownLive : undefined);

  let value = answer;
  if (keepsPrevious) value = previous.value === undefined && previous.error === undefined ? initial : previous.value;
  else if (isLoading && shownLive === live) value = initial;
  const isPrevious = keepsPrevious && value !== undefined;
  return useMemo(
    () => ({ value, error, isFresh, isPrevious, ...(outage && { outage }) }),
    [value, error, isFresh, isPrevious, outage],
  );
}

/**
 * The server's state is always `unanswered`. A client in a server's module may hold another user's answer, and a
 * component that hydrates late must render what the server did.
 */
function useLiveState<R>(live: Live<R> | undefined): LiveState<R> {
  return useSyncExternalStore(live?.subscribe ?? subscribeToNothing, live?.now ?? getUnanswered, getUnanswered);
}
