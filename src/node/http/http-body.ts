/**
 * Reads a request's body, with a limit for each body and one for all bodies together. A longer body is not kept: the
 * bytes after the limit are dropped as they arrive. The limit for its parsed values is checked in http-edge.ts.
 */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "../../base/timers-node.ts";

/**
 * Counts the memory of request bodies, from their first byte until the request is answered, and of answers until the
 * client has read them. Limits their sum.
 */
export class BodyMemory {
  usedBytes = 0;
  readonly #maxBytes: number;
  /** The memory of which this is a share. All that counts here counts there too. */
  #whole: BodyMemory | undefined;
  #shares: WeakMap<Socket, BodyMemory> | undefined;

  constructor(maxBytes: number, whole?: BodyMemory) {
    this.#maxBytes = maxBytes;
    this.#whole = whole;
  }

  hasRoom(bytes: number): boolean {
    return this.usedBytes + bytes <= this.#maxBytes;
  }

  /** Reserves memory for more of a body; returns false if there is not enough left. */
  take(bytes: number): boolean {
    if (!this.hasRoom(bytes) || this.#whole?.hasRoom(bytes) === false) return false;
    this.count(bytes);
    return true;
  }

  /** Counts memory that is already in use, even beyond the limit. */
  count(bytes: number): void {
    this.usedBytes += bytes;
    this.#whole?.count(bytes);
  }

  give(bytes: number): void {
    this.count(-bytes);
  }

  /** The memory that one connection has reserved. It is released at the latest when the connection closes. */
  shareOf(socket: Socket): BodyMemory {
    this.#shares ??= new WeakMap();
    const known = this.#shares.get(socket);
    if (known !== undefined) return known;
    const share = new BodyMemory(Infinity, this);
    this.#shares.set(socket, share);
    socket.once("close", () => {
      this.give(share.usedBytes);
      share.#whole = undefined;
    });
    return share;
  }
}

export interface BodyLimits {
  readonly maxBytes: number;
  readonly memory: BodyMemory;
  /** Whether a body that has arrived completely is read although its client has disconnected since. */
  readonly outlastsClient?: boolean;
}

/** The limit of a body's size is decided only here, for the length that a request announces and for what arrives. */
export function isTooLarge(bodyBytes: number, maxBytes: number): boolean {
  return bodyBytes > maxBytes;
}

/** Reserves memory for the next piece of a body, of which `readBytes` have come. Returns why the body is refused, if it is. */
export function admitPiece(
  pieceBytes: number,
  readBytes: number,
  maxBytes: number,
  memory: BodyMemory,
): "tooLarge" | "noMemory" | undefined {
  if (isTooLarge(readBytes + pieceBytes, maxBytes)) return "tooLarge";
  return memory.take(pieceBytes) ? undefined : "noMemory";
}

/**
 * Calls either `done` with the whole body or `refuse`, once; neither if the client disconnects before the end. The
 * caller gives the memory of the whole body back.
 */
export function readBody(
  request: IncomingMessage,
  maxBytes: number,
  share: BodyMemory,
  done: (body: Buffer) => void,
  refuse: (why: "tooLarge" | "noMemory") => void,
): void {
  // Most bodies come in one piece; the list is only made for the others.
  let first: Buffer | undefined;
  let pieces: Buffer[] | undefined;
  let length = 0;
  let refused = false;
  const stop = (why: "tooLarge" | "noMemory"): void => {
    refused = true;
    first = pieces = undefined;
    share.give(length);
    refuse(why);
  };
  request.on("data", (piece: Buffer) => {
    if (refused) return;
    const refusal = admitPiece(piece.length, length, maxBytes, share);
    if (refusal !== undefined) return stop(refusal);
    length += piece.length;
    if (first === undefined) first = piece;
    else (pieces ??= [first]).push(piece);
  });
  request.on("end", () => {
    if (refused) return;
    const body = pieces !== undefined ? Buffer.concat(pieces, length) : (first ?? emptyBody);
    // Node keeps the request, and with it these listeners, until the next one on its connection.
    first = pieces = undefined;
    done(body);
  });
}

const emptyBody = Buffer.alloc(0);

/**
 * Drops the rest of the body, and calls `then` when the request has ended, its client has disconnected, or `afterMs`
 * have passed. If a server answers early and closes at once, the connection is reset, and many clients then lose the
 * answer.
 */
export function discardBody(request: IncomingMessage, afterMs: number, then: () => void): void {
  const once = (): void => {
    request.off("end", once).off("close", once);
    clearTimeout(timer);
    then();
  };
  const timer = setTimeout(once, afterMs).unref();
  if (request.readableEnded || request.destroyed) once();
  else request.once("end", once).once("close", once).resume();
}
