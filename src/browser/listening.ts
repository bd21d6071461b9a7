/**
 * The one stream of server-sent events on which a page gets the answers to all its live queries
 * (node/http/http-live.ts). The page reconnects when the node ends the stream, when it fails or misses its heartbeats,
 * and when the queries change. A page that cannot keep a stream open polls.
 */
import { copiedArguments } from "./arguments.ts";
import { CallError } from "./call-error.ts";
import { messagePath } from "./message-path.ts";
import { page } from "./page.ts";
import { questionOf, type WatchedQuery } from "./question.ts";
import { isFinal, backoffMs, ticketHeaders, type Requests } from "./requests.ts";

/** The heartbeat timeout. The node sends something every 10 s. */
const silentMs = 25_000;
/**
 * The node starts its response at once. If nothing arrives for this long, a proxy is probably buffering it, and the
 * page polls.
 */
const collectedMs = 4_000;
/** A browser has six connections to a server with HTTP/1.1, for all its windows. Two are left for calls. */
const maxStreams = 4;

export interface PageListening {
  question(...asked: WatchedQuery["asked"]): WatchedQuery;
  /** Resolves when all answers have seen this turn, at the latest after some seconds. */
  shown(turn: number): unknown;
  /** Drops all answers, and asks again. */
  forget(): void;
}

type News = [position: number, version?: string, status?: number, answer?: never];

/** A query in the list that the page sends. A key is its kind followed by its parameters. */
function entryOf({ asked: [{ service, params, method }, args], ticket, version }: WatchedQuery): unknown[] {
  return [params ? [service, ...params] : service, method, args, ticket, version];
}

export function listeningOf(requests: Requests): PageListening {
  const known = new Map<string, WatchedQuery>();
  const active = new Set<WatchedQuery>();
  /** Calls whose turns the answers have not seen. */
  const waiting = new Map<() => void, number>();
  /**
   * Aborts the present request. Undefined while there are no active queries. An abort with the reason `restart`
   * reconnects without backoff.
   */
  let stop: AbortController | undefined;
  /** The latest turn that the page has heard of. A standby that is behind it waits. */
  let latest = 0;
  /** A node in parts has no turns to compare. The page makes up a number, which the next request gets back. */
  let madeUp = 1;
  /** The present request has brought an answer to each query. */
  let isComplete = false;
  let pollsUntilMs = 0;

  const restart = (): void => {
    // Queries that are added together are asked together.
    if (!stop) queueMicrotask(run);
    stop ??= new AbortController();
    stop.abort(restart);
    requests.wake();
  };

  // The node sends no event if a call has changed no answer. So a call that still waits after 50 ms causes a reconnect,
  // whose first event names the turn.
  const hurry = (): unknown => waiting.size && setTimeout(() => waiting.size && isComplete && restart(), 50);

  const release = (turn: number): void => waiting.forEach((needed, done) => turn >= needed && done());

  const refuse = (question: WatchedQuery, error: CallError): void => {
    question.version = undefined;
    question.set({ value: undefined, error, isFresh: true });
  };

  /** Returns the queries that have a ticket. */
  const admitted = async (signal: AbortSignal): Promise<WatchedQuery[]> => {
    const ask = async (question: WatchedQuery): Promise<WatchedQuery[]> => {
      const [message, args] = question.asked;
      try {
        if (Math.abs(Date.now() - question.ticketMs) > 30_000) {
          const path = `${messagePath(message)}?args=${encodeURIComponent(JSON.stringify(args))}`;
          const response = await requests.send(path, ticketHeaders, signal);
          question.ticket = (await response.json()) as string;
          question.ticketMs = Date.now();
        }
        return [question];
      } catch (error) {
        if (!isFinal(error)) throw error;
        refuse(question, error);
        return [];
      }
    };
    return (await Promise.all([...active].map(ask))).flat();
  };

  const onMessage = (asked: readonly WatchedQuery[], [turn, ...news]: [number, ...News[]]): void => {
    for (const [position, version, status, answer] of news) {
      const question = asked[position]!;
      if (status === 200) question.set({ value: answer, error: undefined });
      else if (status) refuse(question, new CallError(status, answer!));
      if (status) question.version = version;
      question.set({ isFresh: true });
    }
    isComplete = turn > 0;
    if (isComplete) latest = turn;
    // Waiting calls are released last, so that they resolve after the listeners have been called.
    release(turn);
    hurry();
  };

  /** Makes one request, and reads its events. Returns how long to pause after it. */
  const listen = async (mine: AbortController, isStream: boolean): Promise<number> => {
    let lastReceivedMs = Date.now();
    let timeoutMs = silentMs;
    let untilMs = Infinity;
    // The timeouts use the wall clock, which also runs while the machine sleeps.
    const watch = setInterval(() => {
      if (Math.abs(Date.now() - lastReceivedMs) > timeoutMs) {
        if (timeoutMs === collectedMs) pollsUntilMs = Date.now() + 60_000;
        mine.abort();
      } else if (Date.now() > untilMs) mine.abort(restart);
    }, 1_000);
    try {
      const asked = await admitted(mine.signal);
      // Refused queries are tried again, because the user may have logged in since.
      if (asked.length === 0) {
        release(Infinity);
        return 5_000;
      }
      lastReceivedMs = Date.now();
      if (asked.length < active.size) untilMs = lastReceivedMs + 5_000;
      if (isStream) timeoutMs = collectedMs;
      const response = await requests.send(
        `-/live?turn=${Math.max(latest, ...waiting.values())}${isStream ? "" : "&poll"}`,
        { accept: "text/event-stream" },
        mine.signal,
        asked.map(entryOf),
      );
      const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
      for (let rest = ""; ; ) {
        const { value: piece } = await reader.read();
        if (piece === undefined || mine.signal.aborted) break;
        lastReceivedMs = Date.now();
        timeoutMs = silentMs;
        const lines = (rest + piece).split("\n");
        rest = lines.pop()!;
        for (const line of lines) if (line.startsWith("data: ")) onMessage(asked, JSON.parse(line.slice(6)));
      }
      if (!isComplete) throw new Error("the stream ended early");
      return isStream ? 20 : 700;
    } finally {
      clearInterval(watch);
    }
  };

  /** Opens a stream if one of the Web Locks that limit the streams of all windows is free, and otherwise polls. */
  const streamOrPoll = (mine: AbortController, position = 0): Promise<number> => {
    const locks = page.document && page.navigator.locks;
    const mayStream = Date.now() > pollsUntilMs && position < maxStreams;
    if (!locks || !mayStream) return listen(mine, mayStream && page.document?.hasFocus() !== false);
    return locks.request(`maceken ${position}`, { ifAvailable: true }, (lock) =>
      lock ? listen(mine, true) : streamOrPoll(mine, position + 1),
    );
  };

  const run = async (): Promise<void> => {
    for (let tries = 0; active.size > 0 && !page.document?.hidden; ) {
      const mine = new AbortController();
      stop = mine;
      if (isComplete) tries = 0;
      isComplete = false;
      let ms: number;
      try {
        ms = await streamOrPoll(mine);
      } catch (error) {
        if (mine.signal.reason === restart) continue;
        for (const question of active) {
          question.ticketMs = 0;
          // Status 400 is for a ticket that is too old.
          if (isFinal(error) && error.status !== 400) refuse(question, error);
          else question.set({ isFresh: false });
        }
        ms = backoffMs(isComplete ? 0 : tries++);
      }
      if (mine.signal.reason !== restart) await requests.pause(ms);
    }
    stop = undefined;
    for (const question of active) question.set({ isFresh: false });
    release(Infinity);
  };

  for (const event of ["online", "visibilitychange"])
    page.addEventListener?.(event, () => void setTimeout(restart, page.document?.hidden ? 10_000 : 0));

  const listened = (question: WatchedQuery, isOn: boolean): void => {
    if (isOn) active.add(question);
    else if (active.delete(question)) question.set({ isFresh: false });
    restart();
  };

  return {
    question(message, args) {
      let refusal: CallError | undefined;
      try {
        args = copiedArguments(message, args);
      } catch (error) {
        // The error becomes the query's state and is not thrown, because pages create queries while they render.
        refusal = error as CallError;
      }
      const key = refusal?.message ?? JSON.stringify([message, args]);
      if (known.size > 1_000 + active.size)
        for (const [each, question] of known) if (!active.has(question)) known.delete(each);
      if (!known.has(key)) known.set(key, questionOf([message, args], listened, refusal));
      return known.get(key)!;
    },
    shown: (turn) =>
      stop &&
      new Promise<void>((resolve) => {
        const done = (): void => {
          waiting.delete(done);
          clearTimeout(timer);
          resolve();
        };
        const timer = setTimeout(done, 5_000);
        if (turn < 0) madeUp = Math.max(madeUp, latest) + 1;
        waiting.set(done, turn < 0 ? madeUp : turn);
        if (isComplete) release(latest);
        else requests.wake();
        hurry();
      }),
    forget() {
      for (const question of [...known.values(), ...active]) {
        question.ticketMs = 0;
        question.version = undefined;
        question.set({ value: undefined, error: undefined, isFresh: false });
      }
      restart();
    },
  };
}
