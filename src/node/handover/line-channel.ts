/**
 * A channel between two processes of a node that carries newline-delimited JSON. It does not interpret the messages.
 * Calls and answers may be many and large, so they wait in a backlog, which the other messages pass.
 */
import type { Socket } from "node:net";
import { attempt } from "../../base/error.ts";
import { setImmediate, setTimeout } from "../../base/timers-node.ts";
import { waitUntil } from "../process/node-time.ts";

/** How long a process that ends waits until the other one has read its last messages. */
const endTimeoutMs = 5_000;

export class LineChannel<Sent extends object, Received extends object> {
  readonly #socket: Socket;
  readonly #waiting: (() => void)[] = [];
  /** The oldest entry is first. Each stands for a caller that waits, so the limits for callers bound their number. */
  readonly #backlog = new Set<() => Sent | undefined>();

  /** The other end is trusted: it is a process of the same user, or has proved that it has the node's key. */
  constructor(socket: Socket, onMessage: (message: Received) => void) {
    this.#socket = socket;
    socket.setEncoding("utf8");
    socket.on("error", () => socket.destroy());
    /** The beginning of a line whose end has not arrived. */
    let begun = "";
    socket.on("data", (text: string) => {
      const pieces = text.split("\n");
      const rest = pieces.pop()!;
      for (const piece of pieces) {
        // After a damaged line, both processes act as if the other one had gone.
        const message = attempt(() => JSON.parse(begun + piece) as Received);
        begun = "";
        if (message === undefined) return this.close();
        onMessage(message);
      }
      begun += rest;
      this.#wake();
    });
    socket.once("close", () => {
      this.#backlog.clear();
      this.#wake();
    });
  }

  /** Resolves when something has arrived or the channel has closed, at the latest after `timeoutMs`. */
  news(timeoutMs?: number): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (timeoutMs !== undefined) setTimeout(resolve, timeoutMs).unref();
    });
  }

  #wake(): void {
    for (const goOn of this.#waiting.splice(0)) goOn();
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  onClose(action: () => void): void {
    if (this.#socket.destroyed) action();
    else this.#socket.once("close", action);
  }

  /** Sends the message ahead of the backlog. */
  send(message: Sent): void {
    this.write(`${JSON.stringify(message)}\n`);
  }

  /** Adds a message to the backlog. `encode` is called when the socket can take it, so a waiting message needs no second copy. */
  sendLazily(encode: () => Sent | undefined): void {
    if (!this.isOpen) return;
    this.#backlog.add(encode);
    if (this.#backlog.size === 1) this.#sendBacklog();
  }

  #sendBacklog(): void {
    for (const encode of this.#backlog) {
      if (this.#socket.writableLength > 0) return;
      this.#backlog.delete(encode);
      const message = encode();
      if (message !== undefined) this.send(message);
    }
  }

  /** Calls `done` when the line is written, or never will be. */
  protected write(line: string, done?: () => void): void {
    if (!this.#socket.writable) return done?.();
    this.#socket.write(line, () => {
      done?.();
      // The backlog goes on in the next round, so a series of other messages does not wait for a long line after each.
      if (this.#backlog.size > 0) setImmediate(() => this.#sendBacklog());
    });
  }

  /** Sends the backlog, and closes the channel when the other process has read all of it. */
  async end(): Promise<void> {
    const hasClosed = (): boolean => {
      if (this.#backlog.size === 0 && this.#socket.writable) this.#socket.end();
      return !this.isOpen;
    };
    await waitUntil(hasClosed, endTimeoutMs, 1);
    this.close();
  }

  close(): void {
    this.#socket.destroy();
  }
}
