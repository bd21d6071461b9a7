/**
 * Recognises the requests for live answers, and says what the edge and node/live/ need of each other. That folder is loaded
 * with the first of these requests:
 *
 * - `GET /SERVICE/METHOD` that accepts only events: the answers to one question.
 * - The same that accepts a ticket: the right to name this question in the next request.
 * - `POST /-/live` that accepts only events: the answers to all questions of a page.
 */
import type { Outcome } from "../../base/rejection.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Caller, ExternalRequest } from "../../kernel/contract/kernel-input.ts";
import type { LiveFigures } from "../../observe/state/metrics.ts";
import type { Identified } from "./authenticate.ts";
import type { BodyMemory } from "./http-body.ts";
import type { HttpAnswer, HttpExchange } from "./http-exchange.ts";
import type { HttpLimits } from "./http-limits.ts";
import type { Target } from "./http-request.ts";
import type { NamedService, Route } from "./router.ts";

const eventStream = "text/event-stream";
export const ticketType = "application/vnd.maceken.ticket+json";

export function isLiveQuestion({ method, headers: { accept } }: HttpExchange): boolean {
  return method === "GET" && (accept === eventStream || accept === ticketType);
}

/** A keyed service may have this path too, but its callers do not accept events. */
export function isLivePage(exchange: HttpExchange, route: Route): boolean {
  return isLivePath(route) && exchange.method === "POST" && exchange.headers.accept === eventStream;
}

export function isLivePath({ service, method, depth = 2 }: Route): boolean {
  return service === "-" && method === "live" && depth === 2;
}

/** `no-transform`, and the header for nginx: whatever compresses or buffers must not collect events. */
export const eventHeaders = [
  "content-type",
  eventStream,
  "cache-control",
  "no-store, no-transform",
  "x-accel-buffering",
  "no",
];

/** How soon an EventSource asks again. */
export const retryField = "retry: 500\n";

/** An EventSource gives up for good at any status but 200. So one that has had an answer gets a 503 as an event. */
export function orComeAgain(exchange: HttpExchange, refusal: HttpAnswer): HttpAnswer {
  if (refusal.status !== 503 || !isLiveQuestion(exchange) || lastEventId(exchange) === undefined) return refusal;
  return {
    status: 200,
    headers: eventHeaders,
    body: `${retryField}event: unavailable\ndata: ${String(refusal.body)}\n\n`,
  };
}

export function lastEventId(exchange: HttpExchange): string | undefined {
  return exchange.allHeaders()["last-event-id"] as string | undefined;
}

/** What live questions need of the node. */
export interface LiveNode {
  /** Runs the request at once, if it can. */
  read(request: Omit<ExternalRequest, "kind" | "request">, answered: (outcome: Outcome<unknown>) => void): void;
  /** The last turn that is durable; on a standby, the last that it knows. */
  turn(): number;
  /** The last turn that a request sees if it is submitted now. */
  executed(): number;
  /** `changed` is called when turns have become durable. */
  watch(changed: (() => void) | undefined): void;
  /** The file with the node's private key, which all its processes have. */
  readonly keyFile?: string;
  readonly parts?: LiveParts | undefined;
}

/** In one part of a node. Each part counts its own turns, so a client cannot compare them: it asks again after a write. */
export interface LiveParts {
  readonly index: number;
  /** Rises whenever another part may have a new answer. */
  changes(): number;
  /** Why there are no answers from this service now. */
  whyUnavailable(service: string): string | undefined;
  /** Of any part; empty if it is not known. */
  ticketSecretOf(index: number): string;
}

/** Authenticates a GET for this message, with this query and the headers of the page's request. */
export type Identify = (target: Target, query: string) => Promise<Identified>;

/** What live questions need of the edge. */
export interface LiveEdge {
  readonly node: LiveNode;
  readonly limits: HttpLimits;
  readonly memory: BodyMemory;
  /** The name under which a service is counted: its kind, if it is a key. */
  readonly labelOf: (service: string) => string;
  /** Finds the canonical name of a service in a page's list. Errors: MK_ADDRESS_INVALID. */
  routeOf(service: NamedService, method: string): Target;
  /** Why there are no live answers now. */
  unavailableReason(): string | undefined;
  isStandby(): boolean;
  readonly hasLists: boolean;
  /** Reads a body that is an array, or refuses the request. */
  readList(exchange: HttpExchange, maxBytes: number, done: (list: readonly unknown[]) => void): void;
  answerOf(outcome: Outcome<unknown>): HttpAnswer;
  /** Throws what is no MaceKenError. */
  refusal(error: unknown): HttpAnswer;
  onNote(note: Note): void;
}

export interface LiveHandler {
  readonly figures: LiveFigures;
  /** A GET, whose caller is known. */
  question(exchange: HttpExchange, target: Target, caller: Caller | undefined): void;
  /** `identify` is undefined if the app does not authenticate. */
  page(exchange: HttpExchange, identify: Identify | undefined): void;
  /** All listeners ask again. */
  endAll(): void;
}
