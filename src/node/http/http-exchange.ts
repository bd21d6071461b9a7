/**
 * One HTTP request and its answer, independent of how they travel: through a server of `node:http`
 * (node-exchange.ts) or as the Web's Request and Response (fetch-exchange.ts). What a request means is decided in
 * http-edge.ts, for all of them.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { AsyncContext } from "../../base/async-context.ts";
import type { effectsHeader } from "../effects/effect-context.ts";
import type { BodyLimits } from "./http-body.ts";
import type { MaceKenError } from "../../base/error.ts";

export interface HttpAnswer {
  readonly status: number;
  /** Names and values in turn, without the length. */
  readonly headers: readonly string[];
  readonly body: string | Buffer;
}

/** Shorter answers are passed to the operating system immediately. */
export const longBodyBytes = 64 * 1024;

/** Returns a long text as bytes, because a string would stay in the heap until the client has read it. */
export function offHeap(body: string | Buffer): string | Buffer {
  return typeof body === "string" && body.length >= longBodyBytes ? Buffer.from(body) : body;
}

/** Hop-by-hop headers belong to the connection on which the program has got a Response. */
const ofConnection: ReadonlySet<string> = new Set(["connection", "keep-alive", "transfer-encoding"]);

/** The headers with which a program's Response is sent. `fetch` has decoded the body of one that it has got from another server. */
export function headersOf({ headers, url }: Response): [string, string][] {
  const isDecoded = url !== "" && headers.has("content-encoding");
  return [...headers].filter(
    ([name]) => !ofConnection.has(name) && !(isDecoded && /^content-(?:encoding|length)$/.test(name)),
  );
}

/** A streamed response, which stays open until `end` is called. */
export interface AnswerStream {
  /** Backpressure: returns false if the client does not keep up. The text then stays in memory until `drained` is called. */
  write(text: string): boolean;
  /** If the client does not keep up, it loses what it has not read. */
  end(): void;
}

export interface StreamEvents {
  drained(): void;
  /** The client has gone. Never called before `stream` has returned. */
  closed(): void;
}

/** A body that a framework has read and parsed before. */
export class ParsedBody {
  readonly value: unknown;

  constructor(value: unknown) {
    this.value = value;
  }
}

/** "unreadable": the connection failed before the end of the body, and somebody still waits for an answer. */
export type RefusedBody = "tooLarge" | "noMemory" | "unreadable";

/** The headers that decide how a message is read and answered. */
export type MessageHeaders = Partial<
  Pick<
    IncomingHttpHeaders,
    | "host"
    | "content-type"
    | "content-length"
    | "content-encoding"
    | "accept"
    | "idempotency-key"
    | "maceken-session"
    | "traceparent"
    | "tracestate"
  >
> & { readonly [effectsHeader]?: string | string[] | undefined };

/** The head of a request that has passed the checks of server/http-head.ts. */
export interface RequestHead {
  readonly method: string;
  /** Such as `https://shop.example:8443`. */
  readonly origin: string;
  /** The target as it was sent, with what a framework has removed from it. */
  readonly url: string;
  /** A framework may have removed a prefix from `url` as well. */
  readonly isCut?: boolean;
  readonly headers: [string, string][] | Headers;
}

/** Why a request is refused for its head alone (server/http-head.ts). */
export interface HeadFault {
  readonly status: number;
  readonly error: MaceKenError;
}

export interface HttpExchange {
  /**
   * The async context of the program's own server, which has passed the request on. The answer is delivered in this
   * context.
   */
  readonly context?: AsyncContext;
  /** The framework's own object for the request, for `authenticate`. */
  readonly native?: unknown;
  readonly method: string;
  /** With the query; without the part that a framework has removed. */
  readonly url: string;
  /** The URL with the part that a framework has removed, if the framework provides it. */
  readonly originalUrl?: string | undefined;
  readonly headers: MessageHeaders;
  /** The client has sent `Expect: 100-continue`, and sends the body only when the server asks for it. */
  readonly awaitsContinue?: boolean;
  /** Whether the client has closed its connection, or has aborted the request. */
  readonly isAbandoned?: boolean;
  allHeaders(): IncomingHttpHeaders;
  /** The body is a string if it is ASCII and was read as text. Calls either `done` or `refuse`, once; neither if the client has disconnected and nobody waits for an answer. */
  readBody(
    limits: BodyLimits,
    done: (body: Buffer | string | ParsedBody) => void,
    refuse: (why: RefusedBody) => void,
  ): void;
  /** Instead of `readBody`, without limits. Nothing is read before the first piece is asked for. */
  bodyPieces(): AsyncIterator<Uint8Array>;
  /** Instead of `answer`. Resolves when the body is sent or the client has left, and rejects if the body fails. */
  respond(response: Response): Promise<void>;
  /** To be called once. `isEarly`: the client may still be sending a body that nobody will read. */
  answer(answer: HttpAnswer, isEarly?: boolean): void;
  /** Instead of `answer`, with status 200. */
  stream(headers: readonly string[], events: StreamEvents): AnswerStream;
  /**
   * Why the head is ambiguous or invalid. Only for requests that a framework has passed on, because the node's own
   * server has checked the others.
   */
  readonly fault?: HeadFault | undefined;
  /** The head as `authenticate` sees it. Only valid for a request without faults. */
  readonly head: RequestHead;
}

/** The handler to which a server passes its requests. */
export interface HttpHandler {
  handle(exchange: HttpExchange): void;
  /** Whether the URL is that of /livez, /readyz or /metrics. These are about this process, even if the node has moved to another one. */
  isProbe?(url: string): boolean;
}
