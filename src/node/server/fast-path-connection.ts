/**
 * The fast path of the HTTP server, for connections on which only simple, complete POSTs have come, one at a time
 * (fast-path-request.ts). Their answers are written as text, which takes half the time of Node's request and response
 * objects. As soon as anything else happens, Node's own HTTP server gets the connection, together with its unanswered
 * request.
 */
import { channel } from "node:diagnostics_channel";
import { EventEmitter } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { clearInterval, setImmediate, setInterval, wallMs } from "../../base/timers-node.ts";
import { admitPiece, type BodyLimits, type BodyMemory } from "../http/http-body.ts";
import {
  longBodyBytes,
  type AnswerStream,
  type HttpAnswer,
  type HttpExchange,
  type HttpHandler,
  type MessageHeaders,
  type RefusedBody,
  type RequestHead,
  type StreamEvents,
} from "../http/http-exchange.ts";
import type { HttpLimits } from "../http/http-limits.ts";
import { NodeExchange, type ExchangeOptions } from "./node-exchange.ts";
import { readFastPathRequest, type FastPathRequest } from "./fast-path-request.ts";

const requestBegins = channel("http.server.request.start");

type Accept = (this: Server, socket: Socket) => void;

/** Bun and Deno have no fast path, because their servers read requests before they report a connection. */
const isNode = !("Bun" in globalThis || "Deno" in globalThis);

/** Node's server is fed this placeholder for a request that was read here, so that it creates a response object. */
const placeholderRequest = Buffer.from("POST / HTTP/1.1\r\nhost: -\r\ncontent-length: 0\r\n\r\n");

export interface FastPathPorts {
  readonly handler: HttpHandler;
  readonly limits: HttpLimits;
  readonly exchanges: ExchangeOptions;
  /** Called when a new connection has been silent for too long. */
  onSilent(socket: Socket): void;
}

/** The connections of one server that are on the fast path. */
export class FastPathConnections {
  readonly ports: FastPathPorts;
  /** How often connections are checked for being idle. */
  readonly checkMs: number;
  readonly #server: Server;
  readonly #accept: Accept;
  readonly #open = new Map<Socket, FastPathConnection>();
  readonly #phrases = process.getBuiltinModule("node:http").STATUS_CODES;
  #moving: FastPathConnection | undefined;
  /**
   * Set while a connection is accepted that another process has served. Such a connection gets the keep-alive timeout,
   * and not that for a first request.
   */
  isContinued = false;
  #isOver = false;
  #second = 0;
  #headEnd = "";

  /** Takes the place of the function with which the server accepts connections. */
  constructor(server: Server, ports: FastPathPorts) {
    this.ports = ports;
    this.#server = server;
    this.#accept = server.listeners("connection")[0] as Accept;
    const { headTimeoutMs, requestTimeoutMs, keepAliveMs } = ports.limits;
    this.checkMs = Math.min(1000, headTimeoutMs, requestTimeoutMs, keepAliveMs);
    if (!isNode) return;
    server.off("connection", this.#accept);
    server.on("connection", (socket: Socket) => {
      if (this.#isOver || isWatched(server)) return this.#accept.call(server, socket);
      this.#open.set(socket, new FastPathConnection(socket, this));
      socket.once("close", () => this.#open.delete(socket));
    });
    // The check waits for one round, so that data which came during a long turn are read first.
    const check = (): void => this.#open.forEach((connection) => connection.check());
    const timer = setInterval(() => void setImmediate(check), this.checkMs).unref();
    server.once("close", () => clearInterval(timer));
  }

  get(socket: Socket): FastPathConnection | undefined {
    return this.#open.get(socket);
  }

  /**
   * Returns the connections on which no part of a request has come since the last answer. The others go to Node's
   * server.
   */
  withoutRequest(): Socket[] {
    for (const connection of this.#open.values()) if (connection.isBusy) connection.leave();
    return [...this.#open.keys()];
  }

  /** From now on, Node's server gets all requests. */
  leave(): void {
    this.#isOver = true;
    for (const connection of [...this.#open.values()]) connection.leave();
  }

  /** Closes the idle connections. The others go to Node's server. */
  close(): void {
    for (const [socket, connection] of this.#open)
      if (connection.isIdle) socket.destroy();
      else connection.leave();
  }

  /** Gives the connection to Node's server, which then makes the response to its request. */
  move(socket: Socket, connection: FastPathConnection): void {
    this.#open.delete(socket);
    this.#accept.call(this.#server, socket);
    if (!connection.isBusy) return;
    this.#moving = connection;
    socket.emit("data", placeholderRequest);
  }

  /**
   * Returns whether the request is the placeholder. Its response is then given to the connection that has left the fast
   * path.
   */
  takeResponse(request: IncomingMessage, response: ServerResponse): boolean {
    const moving = this.#moving;
    this.#moving = undefined;
    // Node's server has not seen the client close its sending side.
    if (moving !== undefined && request.socket.readableEnded) response.shouldKeepAlive = false;
    moving?.goOn(new NodeExchange(request, response, this.ports.exchanges));
    return moving !== undefined;
  }

  /** Returns the answer as text, with the same head that Node would write. */
  textOf({ status, headers, body }: HttpAnswer, length: number): string {
    let text = `HTTP/1.1 ${status} ${this.#phrases[status] ?? "unknown"}\r\n`;
    for (let i = 0; i < headers.length; i += 2) text += `${headers[i]}: ${headers[i + 1]}\r\n`;
    return `${text}content-length: ${length}\r\n${this.#endOfHead()}${body as string}`;
  }

  #endOfHead(): string {
    const second = Math.floor(wallMs() / 1000);
    if (second !== this.#second) {
      this.#second = second;
      const keepSeconds = Math.floor(this.ports.limits.keepAliveMs / 1000);
      this.#headEnd = `Date: ${new Date(second * 1000).toUTCString()}\r\nConnection: keep-alive\r\nKeep-Alive: timeout=${keepSeconds}\r\n\r\n`;
    }
    return this.#headEnd;
  }
}

/** One object serves as the exchange for all requests on a connection. */
class FastPathConnection implements HttpExchange {
  readonly method = "POST";
  readonly #socket: Socket;
  readonly #all: FastPathConnections;
  readonly #share: BodyMemory;
  /** The current request, until its body has been read. */
  #request: FastPathRequest | undefined;
  #bodyBytes = 0;
  /** Whether a request is waiting for its answer. */
  isBusy = false;
  #hasServed: boolean;
  #idleMs = 0;
  /** The exchange that takes the answer if the connection has left the fast path. */
  #moved: NodeExchange | undefined;

  constructor(socket: Socket, all: FastPathConnections) {
    this.#socket = socket;
    this.#all = all;
    this.#hasServed = all.isContinued;
    this.#share = all.ports.exchanges.memory.shareOf(socket);
    socket.on("data", this.#read).on("end", this.#end).on("error", ignore);
  }

  readonly #read = (data: Buffer): void => {
    const { limits, handler } = this.#all.ports;
    const isNext = !this.isBusy && this.#socket.writableLength === 0;
    const request = isNext ? readFastPathRequest(data, limits.maxHeaderBytes) : undefined;
    if (request === undefined) {
      this.leave();
      this.#socket.emit("data", data);
      return;
    }
    this.#request = request;
    this.isBusy = true;
    this.#hasServed = true;
    this.#idleMs = 0;
    handler.handle(this);
  };

  /** A client that has closed its sending side may still read, so an answer that is due ends the connection. */
  readonly #end = (): void => {
    if (!this.isBusy) this.#socket.end();
  };

  /** Whether the connection's last answer has been sent. */
  get isIdle(): boolean {
    return this.#hasServed && !this.isBusy && this.#socket.writableLength === 0;
  }

  /** Called every `checkMs`. */
  check(): void {
    if (this.isBusy) return;
    const { ports, checkMs } = this.#all;
    const { headTimeoutMs, requestTimeoutMs, keepAliveMs } = ports.limits;
    this.#idleMs += checkMs;
    if (this.#idleMs <= (this.#hasServed ? keepAliveMs : Math.min(headTimeoutMs, requestTimeoutMs))) return;
    if (this.#hasServed) this.#socket.destroy();
    else {
      this.leave();
      ports.onSilent(this.#socket);
    }
  }

  leave(): void {
    this.#socket.off("data", this.#read).off("end", this.#end).off("error", ignore);
    this.#all.move(this.#socket, this);
  }

  goOn(moved: NodeExchange): void {
    this.#moved = moved;
  }

  get url(): string {
    return this.#request!.url;
  }

  get headers(): MessageHeaders {
    return this.#request!.headers;
  }

  get isAbandoned(): boolean {
    return !this.#socket.readable;
  }

  allHeaders(): IncomingHttpHeaders {
    return Object.fromEntries(new Headers(this.#headerPairs()));
  }

  get head(): RequestHead {
    const { url, headers } = this.#request!;
    return { method: this.method, origin: `http://${headers.host}`, url, headers: this.#headerPairs() };
  }

  #headerPairs(): [string, string][] {
    const lines = this.#request!.head.split("\r\n").slice(1, -2);
    return lines.map((line) => {
      const colon = line.indexOf(":");
      return [line.slice(0, colon), line.slice(colon + 1).trim()];
    });
  }

  readBody({ maxBytes }: BodyLimits, done: (body: Buffer | string) => void, refuse: (why: RefusedBody) => void): void {
    const { body } = this.#request!;
    // The request is dropped now, because a Buffer that is kept until the answer costs a fifth of a turn.
    this.#request = undefined;
    const refusal = admitPiece(body.length, 0, maxBytes, this.#share);
    if (refusal !== undefined) return refuse(refusal);
    this.#bodyBytes = body.length;
    done(body);
  }

  answer(answer: HttpAnswer, isEarly = false): void {
    const socket = this.#socket;
    this.#share.give(this.#bodyBytes);
    this.#bodyBytes = 0;
    this.#request = undefined;
    if (this.#moved === undefined && !socket.destroyed && (isEarly || !fitsFastPath(answer))) this.leave();
    this.isBusy = false;
    if (this.#moved !== undefined) return this.#moved.answer(answer, isEarly);
    if (!socket.writable) return;
    const length = Buffer.byteLength(answer.body);
    socket.write(this.#all.textOf(answer, length), length === answer.body.length ? "latin1" : "utf8");
    if (socket.readableEnded) socket.end();
  }

  stream(headers: readonly string[], events: StreamEvents): AnswerStream {
    const moved = this.#moveForAnswer();
    if (moved !== undefined) return moved.stream(headers, events);
    queueMicrotask(events.closed);
    return { write: () => true, end: ignore };
  }

  async *bodyPieces(): AsyncIterator<Uint8Array> {
    yield Buffer.from(this.#request!.body);
  }

  async respond(response: Response): Promise<void> {
    await (this.#moveForAnswer()?.respond(response) ?? response.body?.cancel());
  }

  /** Undefined if the client has left. */
  #moveForAnswer(): NodeExchange | undefined {
    this.#share.give(this.#bodyBytes);
    this.#bodyBytes = 0;
    if (this.#moved === undefined && !this.#socket.destroyed) this.leave();
    this.isBusy = false;
    return this.#moved;
  }
}

function fitsFastPath({ status, body }: HttpAnswer): boolean {
  return typeof body === "string" && body.length < longBodyBytes && status !== 204 && status !== 304;
}

/** Whether a tool for tracing looks at the requests of Node's server: it wraps `emit`, or subscribes to what Node reports. */
function isWatched(server: Server): boolean {
  return server.emit !== EventEmitter.prototype.emit || requestBegins.hasSubscribers;
}

function ignore(): void {}
