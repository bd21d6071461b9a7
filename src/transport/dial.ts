/**
 * One attempt to connect to a peer. If the peer has several addresses, they are tried with staggered starts and the
 * first connection wins, as in Happy Eyeballs (RFC 8305): an unreachable address may stay silent until the timeout.
 */
import type { LookupFunction, Socket } from "node:net";
import { clearTimeout, setTimeout } from "../base/timers-node.ts";
import { failureText } from "./host-lookup.ts";
import type { DialTarget } from "./transport.ts";
import type { Connected, Wire } from "./wire.ts";

const timeoutMs = 5_000;
const staggerMs = 250;

/** At most one of these is called, once, and never from within the constructor. */
export interface DialEvents {
  readonly connected: Connected;
  failed(reason: string): void;
}

export class Dial {
  readonly #wire: Wire;
  readonly #lookup: LookupFunction;
  readonly #target: DialTarget;
  readonly #events: DialEvents;
  readonly #untried: string[];
  readonly #sockets = new Set<Socket>();
  readonly #reasons = new Set<string>();
  #timer: NodeJS.Timeout | undefined;

  constructor(wire: Wire, lookup: LookupFunction, target: DialTarget, events: DialEvents) {
    this.#wire = wire;
    this.#lookup = lookup;
    this.#target = target;
    this.#events = events;
    this.#untried = [target.host, ...(target.fallback?.hosts ?? [])];
    this.#tryNext();
  }

  /** With an error, the dial fails for that reason. Without one, it ends without an event. */
  abort(error?: Error): void {
    clearTimeout(this.#timer);
    this.#untried.length = 0;
    for (const socket of this.#sockets) socket.destroy(error);
  }

  #tryNext(): void {
    clearTimeout(this.#timer);
    const { port, fallback } = this.#target;
    const host = this.#untried.shift()!;
    const socket = this.#wire.connect({ host, port, lookup: this.#lookup }, (connected, key) => {
      if (host !== this.#target.host && key !== fallback?.key) {
        connected.destroy(new Error(`another node answers at ${host}`));
        return;
      }
      this.#sockets.delete(connected);
      connected.off("error", failed);
      connected.setTimeout(0);
      this.abort();
      this.#sockets.clear();
      this.#events.connected(connected, key);
    });
    const failed = (error: Error): void => this.#failed(socket, error);
    this.#sockets.add(socket);
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error("no answer")));
    socket.once("error", failed);
    if (this.#untried.length > 0) this.#timer = setTimeout(() => this.#tryNext(), staggerMs);
  }

  #failed(socket: Socket, error: Error): void {
    // Another address has won since this socket failed.
    if (!this.#sockets.delete(socket)) return;
    this.#reasons.add(failureText(error));
    if (this.#untried.length > 0) return this.#tryNext();
    if (this.#sockets.size > 0) return;
    const { obstacle } = this.#target;
    const reason = [...this.#reasons].join(", ");
    this.#events.failed(obstacle === undefined ? reason : `${obstacle}: ${reason}`);
  }
}
