/**
 * A request that a framework on `node:http` has passed on. The framework has added to it, and may have set headers of the
 * answer already. Fastify has objects of its own around those of Node.
 */
import type { IncomingMessage, OutgoingHttpHeader, ServerResponse } from "node:http";
import { Socket } from "node:net";
import type { KeepAlive } from "../process/keep-alive.ts";
import { NodeExchange, type ExchangeOptions } from "./node-exchange.ts";

interface FastifyReply {
  readonly raw: ServerResponse;
  /** Tells Fastify not to send an answer of its own. */
  hijack(): unknown;
  getHeaders(): Record<string, OutgoingHttpHeader | undefined>;
}

export type FrameworkRequest = (IncomingMessage | { readonly raw: IncomingMessage }) & { readonly body?: unknown };
export type FrameworkResponse = ServerResponse | FastifyReply;

export class MountedExchange extends NodeExchange {
  readonly native: FrameworkRequest;
  readonly #response: ServerResponse;
  readonly #reply: FastifyReply | undefined;

  constructor(request: FrameworkRequest, response: FrameworkResponse, options: ExchangeOptions, keepAlive?: KeepAlive) {
    const isWrapped = "hijack" in response;
    const raw = isWrapped ? response.raw : response;
    super("rawHeaders" in request ? request : request.raw, raw, options);
    this.native = request;
    this.#response = raw;
    this.#reply = isWrapped ? response : undefined;
    if (keepAlive !== undefined && isInjected("rawHeaders" in request ? request : request.raw)) {
      const stopKeepingAlive = keepAlive.hold();
      raw.once("finish", stopKeepingAlive).once("close", stopKeepingAlive);
    }
  }

  protected override get parsedBody(): unknown {
    return this.native.body;
  }

  /**
   * Sets the headers one by one, because session and logging middleware replaces `writeHead`, and not all of it
   * understands a list.
   */
  protected override writeHead(status: number, head: readonly string[]): void {
    const response = this.#response;
    this.#reply?.hijack();
    for (const [name, value] of Object.entries(this.#reply?.getHeaders() ?? {}))
      if (value !== undefined) response.setHeader(name, value);
    for (let i = 0; i < head.length; i += 2) {
      if (head[i] === "set-cookie") response.appendHeader(head[i]!, head[i + 1]!);
      else response.setHeader(head[i]!, head[i + 1]!);
    }
    response.writeHead(status);
  }
}

/** A request that the program has made up, as with Fastify's `inject`, has no connection that would keep the process alive. */
function isInjected({ httpVersionMajor, socket }: IncomingMessage): boolean {
  return httpVersionMajor !== 2 && !(socket instanceof Socket) && (socket as Socket | null)?.destroyed !== true;
}
