/**
 * The adapter for the Fetch API: a request that comes as a Request and is answered with a Response, as in Hono and
 * Next.
 */
import type { IncomingHttpHeaders } from "node:http";
import { presentContext } from "../../base/async-context-node.ts";
import { admitPiece, type BodyLimits } from "../http/http-body.ts";
import {
  headersOf,
  offHeap,
  ParsedBody,
  type AnswerStream,
  type StreamEvents,
  type HttpAnswer,
  type HttpExchange,
  type RefusedBody,
  type RequestHead,
} from "../http/http-exchange.ts";
import type { KeepAlive } from "../process/keep-alive.ts";

/** The high-water mark of a stream. With more unread bytes, the client gets backpressure. */
const unreadBytes = 16 * 1024;
const encoder = new TextEncoder();

export class FetchExchange implements HttpExchange {
  readonly context = presentContext();
  readonly headers: IncomingHttpHeaders;
  readonly url: string;
  readonly native: unknown;
  readonly #request: Request;
  readonly #resolve: (response: Response) => void;
  #free: () => void = () => {};
  /** As with a request over the network, the process stays alive until the answer has ended or the caller has given up. */
  readonly #stopKeepingAlive: () => void;

  constructor(request: Request, resolve: (response: Response) => void, native?: unknown, keepAlive?: KeepAlive) {
    this.native = native;
    this.#request = request;
    this.#resolve = resolve;
    this.headers = Object.fromEntries(request.headers);
    // The fragment is removed, because it only concerns the client.
    [this.url = ""] = request.url.split("#", 1);
    this.#stopKeepingAlive = keepAlive?.hold() ?? (() => {});
    if (request.signal.aborted) this.#stopKeepingAlive();
    else request.signal.addEventListener("abort", this.#stopKeepingAlive);
  }

  /** Called when no caller waits for this exchange any more. */
  release(): void {
    this.#request.signal.removeEventListener("abort", this.#stopKeepingAlive);
    this.#stopKeepingAlive();
  }

  get method(): string {
    return this.#request.method;
  }

  get isAbandoned(): boolean {
    return this.#request.signal.aborted;
  }

  allHeaders(): IncomingHttpHeaders {
    return this.headers;
  }

  readBody(limits: BodyLimits, done: (body: Buffer | ParsedBody) => void, refuse: (why: RefusedBody) => void): void {
    if (this.#request.bodyUsed) return done(new ParsedBody(undefined));
    void this.#read(limits).then((body) => (typeof body === "string" ? refuse(body) : done(body)));
  }

  async #read({ maxBytes, memory }: BodyLimits): Promise<Buffer | RefusedBody> {
    const pieces: Uint8Array[] = [];
    let length = 0;
    this.#free = () => memory.give(length);
    const reader = this.#request.body?.getReader();
    if (reader === undefined) return Buffer.alloc(0);
    for (;;) {
      const read = await reader.read().catch(() => undefined);
      if (read === undefined) return "unreadable";
      if (read.done) return Buffer.concat(pieces, length);
      const piece = read.value as Uint8Array;
      const refusal = admitPiece(piece.length, length, maxBytes, memory);
      if (refusal !== undefined) {
        reader.cancel().catch(() => {});
        return refusal;
      }
      length += piece.length;
      pieces.push(piece);
    }
  }

  async *bodyPieces(): AsyncIterator<Uint8Array> {
    yield* this.#request.body ?? [];
  }

  /** Resolves when the framework has read the body, because that may need the request's body. */
  async respond(response: Response): Promise<void> {
    const { readable, writable } = new TransformStream();
    const { body, status } = response;
    this.release();
    this.#resolve(new Response(body && readable, { status, headers: headersOf(response) }));
    // The framework sees the error of a body.
    await body?.pipeTo(writable).catch(() => {});
  }

  answer({ status, headers, body }: HttpAnswer): void {
    this.#free();
    this.release();
    const isEmpty = status === 204 || status === 304 || this.method === "HEAD";
    this.#resolve(new Response(isEmpty ? null : offHeap(body), { status, headers: inPairs(headers) }));
  }

  stream(headers: readonly string[], { drained, closed }: StreamEvents): AnswerStream {
    this.#free();
    let events!: ReadableStreamDefaultController<Uint8Array>;
    let isOpen = true;
    const cancel = (): void => {
      isOpen = false;
      this.release();
      closed();
    };
    const body = new ReadableStream<Uint8Array>(
      {
        start: (given) => {
          events = given;
        },
        pull: drained,
        cancel,
      },
      new ByteLengthQueuingStrategy({ highWaterMark: unreadBytes }),
    );
    // Not every framework cancels the body when its client has gone.
    const { signal } = this.#request;
    if (signal.aborted) queueMicrotask(closed);
    else signal.addEventListener("abort", closed);
    this.#resolve(new Response(body, { headers: inPairs(headers) }));
    return {
      write: (text) => {
        if (isOpen) events.enqueue(encoder.encode(text));
        return !isOpen || events.desiredSize! > 0;
      },
      end: () => {
        this.release();
        signal.removeEventListener("abort", closed);
        if (!isOpen) return;
        isOpen = false;
        if (events.desiredSize! > 0) events.close();
        else events.error(new Error("the client does not read its live answers"));
      },
    };
  }

  get head(): RequestHead {
    const { method, headers } = this.#request;
    const { protocol, host } = new URL(this.url);
    return { method, origin: `${protocol}//${host}`, url: this.url, isCut: true, headers };
  }
}

function inPairs(headers: readonly string[]): [string, string][] {
  const pairs: [string, string][] = [];
  for (let i = 0; i < headers.length; i += 2) pairs.push([headers[i]!, headers[i + 1]!]);
  return pairs;
}
