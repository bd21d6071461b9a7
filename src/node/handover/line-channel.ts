/**
 * A channel between two processes of a node that carries newline-delimited JSON. It does not interpret the messages.
 */
import type { Socket } from "node:net";
import { setTimeout } from "../../base/timers-node.ts";

export class LineChannel<Sent extends object, Received extends object> {
  readonly #socket: Socket;
  #text = "";
  readonly #waiting: (() => void)[] = [];

  /** The other end is trusted: it is a process of the same user, or has proved that it has the node's key. */
  constructor(socket: Socket, onMessage: (message: Received) => void) {
    this.#socket = socket;
    socket.setEncoding("utf8");
    socket.on("error", () => socket.destroy());
    socket.on("data", (text: string) => {
      const lines = (this.#text + text).split("\n");
      this.#text = lines.pop()!;
      for (const line of lines) onMessage(JSON.parse(line) as Received);
      this.#wake();
    });
    socket.once("close", () => this.#wake());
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

  send(message: Sent): void {
    if (this.isOpen) this.#socket.write(`${JSON.stringify(message)}\n`);
  }

  close(): void {
    this.#socket.destroy();
  }
}
