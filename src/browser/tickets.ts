/**
 * Gets and renews the tickets of a page's live queries. A ticket is the node's proof that a request for the query has
 * recently passed the proxies that guard its path (node/live/tickets.ts). Each query has its own, so a failed request
 * costs no other query its ticket. Failed requests are repeated with a slow start, which finds the pace of a rate limit.
 */
import type { CallError } from "./call-error.ts";
import { messagePath } from "./message-path.ts";
import type { WatchedQuery } from "./question.ts";
import { asCallError, backoffMs, isFinal, type Requests, ticketHeaders } from "./requests.ts";

/** The node accepts a ticket for a minute. */
const usableMs = 50_000;
const timeoutMs = 25_000;
/** Arguments go into a POST from this length of the URL on. Proxies usually accept 8 KB, and the node 16 KB. */
const longUrl = 4_000;
const maxUrl = 16_000;

export interface TicketPorts {
  /** Whether failed requests may be repeated now. */
  mayRetry(): boolean;
  /** Called after each request. `error` is undefined if it has brought a ticket. */
  onOutcome(question: WatchedQuery, error?: CallError): void;
}

export interface PageTickets {
  /** Undefined unless the query has a ticket that the node will accept. */
  of(question: WatchedQuery): string | undefined;
  /** Asks for these queries' tickets if they are missing, or if the ticket or the refusal has this age. Drops the retries of other queries. */
  request(questions: readonly WatchedQuery[], ticketAgeMs: number, refusalAgeMs: number): void;
  /** Whether a first try is under way. */
  isAsking(): boolean;
  /** Whether a failed request is waiting for its next try, or is being repeated. */
  isRetrying(): boolean;
  /** Drops all tickets, and aborts the requests for them. */
  clear(): void;
}

/** The wall clock also runs while the machine sleeps, but it may be set back. */
export const ageOf = (atMs: number): number => Math.abs(Date.now() - atMs);

export function ticketsOf(requests: Requests, { mayRetry, onOutcome }: TicketPorts): PageTickets {
  /** The last answer for each query. A refusal has no ticket. */
  let answers = new WeakMap<WatchedQuery, { readonly ticket?: string; readonly atMs: number }>();
  const underWay = new Map<WatchedQuery, AbortController>();
  /** The queries whose last request has failed, in the order of their next tries. */
  const failed = new Set<WatchedQuery>();
  let lastFailure: CallError | undefined;
  let isRetryRunning = false;

  const fetchTicket = async ({ asked: [message, args] }: WatchedQuery, signal: AbortSignal): Promise<Response> => {
    const path = messagePath(message);
    const url = `${path}${path.includes("?") ? "&" : "?"}args=${encodeURIComponent(JSON.stringify(args))}`;
    try {
      // With JSON as its content type, the request would be a call.
      const headers = { ...ticketHeaders, "content-type": ticketHeaders.accept };
      if (url.length > longUrl) return await requests.send(path, headers, signal, args);
    } catch (error) {
      // A proxy or `authenticate` may allow only the GET.
      if (!isFinal(error) || url.length > maxUrl) throw error;
    }
    return requests.send(url, ticketHeaders, signal);
  };

  /** Returns false if the request has to be repeated. */
  const ask = async (question: WatchedQuery): Promise<boolean> => {
    const request = new AbortController();
    const timer = setTimeout(() => request.abort(), timeoutMs);
    const atMs = Date.now();
    let ticket: string | undefined;
    let error: CallError | undefined;
    underWay.set(question, request);
    try {
      const answer: unknown = await (await fetchTicket(question, request.signal)).json();
      // The node would refuse the whole list for one such entry.
      if (!/^\d+\.[\w-]{22}/.test(`${answer}`)) throw "something other than the node has answered";
      ticket = answer as string;
    } catch (thrown) {
      error = asCallError(thrown);
    }
    clearTimeout(timer);
    if (underWay.get(question) !== request) return true;
    underWay.delete(question);
    failed.delete(question);
    const isAnswered: boolean = !error || isFinal(error);
    if (isAnswered) answers.set(question, { ticket: ticket!, atMs });
    else {
      lastFailure = error;
      failed.add(question);
      void retryFailed();
    }
    onOutcome(question, error);
    return isAnswered;
  };

  /** Each batch is twice as large as the one before, until a request fails. */
  const retryFailed = async (): Promise<void> => {
    if (isRetryRunning) return;
    isRetryRunning = true;
    for (let size = 1, tries = 0; failed.size > 0;) {
      if (size === 1) await requests.pause(backoffMs(tries++, lastFailure));
      const results = mayRetry() ? await Promise.all([...failed].slice(0, size).map(ask)) : [false];
      if (results.includes(true)) tries = 0;
      size = results.includes(false) ? 1 : 2 * size;
    }
    isRetryRunning = false;
  };

  return {
    of(question) {
      const answer = answers.get(question);
      return answer && ageOf(answer.atMs) < usableMs ? answer.ticket : undefined;
    },
    request(questions, ticketAgeMs, refusalAgeMs) {
      for (const question of failed) if (!questions.includes(question)) failed.delete(question);
      for (const question of questions) {
        const answer = answers.get(question);
        const isDue = !answer || ageOf(answer.atMs) >= (answer.ticket ? ticketAgeMs : refusalAgeMs);
        if (isDue && !underWay.has(question) && !failed.has(question)) void ask(question);
      }
    },
    isAsking: () => [...underWay.keys()].some((question) => !failed.has(question)),
    isRetrying: () => failed.size > 0,
    clear() {
      answers = new WeakMap();
      for (const request of underWay.values()) request.abort();
      underWay.clear();
      failed.clear();
    },
  };
}
