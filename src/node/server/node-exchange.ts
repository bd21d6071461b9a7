/**
 * A request that came through a server of `node:http`: the node's own, or that of a framework, which may have taken a part
 * off the path and read the body. It does not matter whether the client is still connected when the answer is sent: a
 * turn is not undone because nobody reads its answer.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import { presentContext } from "../../base/async-context-node.ts";
import { clearTimeout, setTimeout } from "../../base/timers-node.ts";
import { discardBody, isTooLarge, readBody, type BodyLimits, type BodyMemory } from "../http/http-body.ts";
import {
  headersOf,
  longBodyBytes,
  offHeap,
  ParsedBody,
  type AnswerStream,
  type StreamEvents,
  type HttpAnswer,
  type HttpExchange,
  type RefusedBody,
  type HeadFault,
  type RequestHead,
} from "../http/http-exchange.ts";
import { faultOf, hostOf, originOf } from "./http-head.ts";
import { hasLaterRequest } from "./socket-internals.ts";

/** How long to wait for the end of a request that was answered before its end. */
const lingerMs = 2000;

/** The fields that frameworks add to a request. */
interface MountedRequest extends IncomingMessage {
  readonly originalUrl?: string;
}

export interface ExchangeOptions {
  /** The memory budget in which long answers count until the client has read them. */
  readonly memory: BodyMemory;
  /** A client that reads nothing of a long answer for so long is disconnected. */
  readonly unfetchedMs: number;
  /** Whether connections are closed after their next answer. */
  readonly isClosing: boolean;
}

export class NodeExchange implements HttpExchange {
  readonly context = presentContext();
  readonly awaitsContinue: boolean;
  readonly #request: MountedRequest;
  readonly #response: ServerResponse;
  readonly #options: ExchangeOptions;
  /** The body's memory counts until the answer. The body itself must not be kept so long: that costs a fifth of a turn. */
  #share: BodyMemory | undefined;
  #bodyBytes = 0;

  constructor(request: IncomingMessage, response: ServerResponse, options: ExchangeOptions, awaitsContinue = false) {
    this.#request = request;
    this.#response = response;
    this.#options = options;
    this.awaitsContinue = awaitsContinue;
  }

  get method(): string {
    return this.#request.method!;
  }

  get url(): string {
    return this.#request.url!;
  }

  get originalUrl(): string | undefined {
    return this.#request.originalUrl;
  }

  get headers(): IncomingHttpHeaders {
    return this.#request.headers;
  }

  get isAbandoned(): boolean {
    return !this.#request.socket.readable;
  }

  allHeaders(): IncomingHttpHeaders {
    const { headers } = this.#request;
    const host = hostOf(this.#request);
    return host === headers.host ? headers : { ...headers, host };
  }

  readBody(limits: BodyLimits, done: (body: Buffer | ParsedBody) => void, refuse: (why: RefusedBody) => void): void {
    const request = this.#request;
    if (this.awaitsContinue) this.#response.writeContinue();
    if (!request.readableDidRead && !request.readableEnded) {
      // The client has left while `authenticate` ran. Such a stream emits nothing, but still has its data.
      if (limits.outlastsClient === true && request.destroyed && request.complete) {
        const body = (request.read() as Buffer | null) ?? Buffer.alloc(0);
        return isTooLarge(body.length, limits.maxBytes) ? refuse("tooLarge") : done(body);
      }
      const share = limits.memory.shareOf(request.socket);
      const arrived = (body: Buffer): void => {
        this.#share = share;
        this.#bodyBytes = body.length;
        done(body);
      };
      readBody(request, limits.maxBytes, share, arrived, refuse);
      return;
    }
    const body = this.parsedBody;
    done(Buffer.isBuffer(body) ? body : typeof body === "string" ? Buffer.from(body) : new ParsedBody(body));
  }

  async *bodyPieces(): AsyncIterator<Uint8Array> {
    const request = this.#request;
    if (request.readableDidRead) throw new Error("a framework has read the body");
    if (this.awaitsContinue) this.#response.writeContinue();
    try {
      yield* request.iterator({ destroyOnReturn: false });
    } finally {
      // The connection's next request comes behind the rest of this body.
      request.resume();
    }
  }

  async respond(given: Response): Promise<void> {
    const response = this.#response;
    const isLast = this.#options.isClosing && this.#request.httpVersionMajor < 2 && !hasLaterRequest(this.#request);
    const reader = given.body?.getReader();
    const { socket } = this.#request;
    let resume = (): void => {};
    const leave = (): void => {
      reader?.cancel().catch(() => {});
      resume();
    };
    response.on("drain", () => resume());
    // A response that waits behind another one does not learn that its connection is closed.
    socket.once("close", leave);
    try {
      this.writeHead(given.status, [...headersOf(given).flat(), ...(isLast ? ["connection", "close"] : [])]);
      while (reader !== undefined && this.method !== "HEAD" && !socket.destroyed) {
        const { done, value } = await reader.read();
        if (done) break;
        if (response.write(value)) continue;
        const timer = setTimeout(() => socket.destroy(), this.#options.unfetchedMs).unref();
        await new Promise<void>((resolve) => (resume = resolve));
        clearTimeout(timer);
      }
      response.end();
    } catch (error) {
      // The client must not take what it has got for the whole body.
      response.destroy();
      throw error;
    } finally {
      socket.off("close", leave);
      leave();
    }
  }

  /** The body as a framework has parsed it. */
  protected get parsedBody(): unknown {
    return undefined;
  }

  protected writeHead(status: number, head: readonly string[]): void {
    this.#response.writeHead(status, head as string[]);
  }

  answer({ status, headers, body: given }: HttpAnswer, isEarly = false): void {
    const response = this.#response;
    this.#share?.give(this.#bodyBytes);
    const body = offHeap(given);
    const head = [...headers];
    if (status !== 204 && status !== 304)
      head.push("content-length", String(typeof body === "string" ? Buffer.byteLength(body) : body.length));
    // A pipelined request may have run already, and needs the connection for its answer.
    const isLast = isEarly || (this.#options.isClosing && !hasLaterRequest(this.#request));
    if (isLast && this.#request.httpVersionMajor < 2) head.push("connection", "close");
    this.writeHead(status, head);
    if (isEarly) {
      response.write(body);
      discardBody(this.#request, lingerMs, () => response.end());
      return;
    }
    response.end(body);
    this.#watchFetching();
  }

  /** The connection ends with the answer, so that a node that stops or moves need not wait for it. */
  stream(headers: readonly string[], { drained, closed }: StreamEvents): AnswerStream {
    const response = this.#response;
    this.#share?.give(this.#bodyBytes);
    this.writeHead(200, this.#request.httpVersionMajor < 2 ? [...headers, "connection", "close"] : headers);
    response.on("drain", drained).once("close", closed);
    if (this.#request.socket.destroyed) queueMicrotask(closed);
    return {
      write: (text) => {
        // Corking sends the text now. Otherwise Node would send it later, and the time for that could not be measured.
        response.cork();
        const isTaken = response.write(offHeap(text));
        response.uncork();
        return isTaken;
      },
      end: () => {
        if (response.writableLength > longBodyBytes) response.destroy();
        else response.end();
      },
    };
  }

  /** A long answer stays in memory until its client has read it. */
  #watchFetching(): void {
    const response = this.#response;
    const { writableLength } = response;
    if (writableLength < longBodyBytes) return;
    // The response to a pipelined request gets its socket only when the earlier responses have left.
    const socket = response.socket ?? this.#request.socket;
    if (socket.destroyed) return;
    const { memory, unfetchedMs } = this.#options;
    const share = memory.shareOf(socket);
    share.count(writableLength);
    response.once("close", () => share.give(writableLength));
    if (response.socket === null) response.once("socket", () => socket.setTimeout(unfetchedMs));
    else socket.setTimeout(unfetchedMs);
  }

  get fault(): HeadFault | undefined {
    return faultOf(this.#request);
  }

  get head(): RequestHead {
    const { method, url, originalUrl = url!, rawHeaders } = this.#request;
    const headers: [string, string][] = [];
    for (let i = 0; i < rawHeaders.length; i += 2) {
      const name = rawHeaders[i]!;
      const isHost = name.length === 4 && name.toLowerCase() === "host";
      if (!name.startsWith(":")) headers.push([name, isHost ? hostOf(this.#request)! : rawHeaders[i + 1]!]);
    }
    return { method: method!, origin: originOf(this.#request), url: originalUrl, headers };
  }
}
