/**
 * The port Transport of one process on the simulated network. Frames are cut out of the stream by the same code as in
 * production. As there (tcp-transport.ts), a frame that this code refuses closes the connection.
 */
import { FrameAssembler, FrameTooLong } from "../../transport/frame-assembler.ts";
import { strangerFrameBytes, type HostPort, type Transport, type TransportEvents } from "../../transport/transport.ts";
import type { End, Listener, SimulatedNetwork } from "./simulated-network.ts";

export interface TransportOwner {
  readonly name: string;
  readonly isDead: boolean;
  readonly busyUntilMs: number;
  /** Called before each operation on the network. The process may die there. */
  boundary(): void;
}

export class SimulatedTransport implements Transport, Listener {
  readonly #network: SimulatedNetwork;
  readonly #owner: TransportOwner;
  readonly #events: TransportEvents;
  readonly #connections = new Map<number, { readonly end: End; readonly assembler: FrameAssembler }>();
  #lastConnection = 0;

  constructor(network: SimulatedNetwork, owner: TransportOwner, events: TransportEvents) {
    this.#network = network;
    this.#owner = owner;
    this.#events = events;
  }

  get node(): string {
    return this.#owner.name;
  }

  get isDead(): boolean {
    return this.#owner.isDead;
  }

  get busyUntilMs(): number {
    return this.#owner.busyUntilMs;
  }

  // ---- requests of the driver

  dial(peer: string, _address: HostPort): void {
    this.#owner.boundary();
    this.#network.dial(this, peer);
  }

  write(connection: number, bytes: Uint8Array): boolean {
    this.#owner.boundary();
    const open = this.#connections.get(connection);
    return open === undefined || this.#network.write(open.end, bytes);
  }

  pause(connection: number): void {
    const open = this.#connections.get(connection);
    if (open !== undefined) open.end.isPaused = true;
  }

  resume(connection: number): void {
    const open = this.#connections.get(connection);
    if (open !== undefined) this.#network.resume(open.end);
  }

  close(connection: number): void {
    this.#owner.boundary();
    const open = this.#connections.get(connection);
    if (open === undefined) return;
    this.#connections.delete(connection);
    this.#network.close(open.end);
  }

  admit(connection: number, maxFrameBytes: number): void {
    const open = this.#connections.get(connection);
    if (open !== undefined) open.assembler.maxFrameBytes = maxFrameBytes;
  }

  // ---- events of the network

  dialled(end: End, peer: string): void {
    this.#opened(end, peer, this.#network.keyOf(end.other.listener.node));
  }

  accepted(end: End): void {
    const key = end.other === end ? "key of a stranger" : this.#network.keyOf(end.other.listener.node);
    this.#opened(end, undefined, key);
  }

  #opened(end: End, peer: string | undefined, key: string): void {
    end.number = ++this.#lastConnection;
    this.#connections.set(end.number, { end, assembler: new FrameAssembler(strangerFrameBytes) });
    this.#events.opened(end.number, peer, key);
  }

  dialFailed(peer: string, reason: string): void {
    this.#events.dialFailed(peer, reason);
  }

  read({ number }: End, bytes: Uint8Array): void {
    const connection = this.#connections.get(number);
    if (connection === undefined) return;
    try {
      connection.assembler.read(bytes, (frames) => {
        this.#events.frames(number, frames);
        return this.#connections.has(number);
      });
    } catch (error) {
      if (!(error instanceof FrameTooLong)) throw error;
      this.#events.refused(number, error.message);
      this.#network.close(connection.end);
      this.#connections.delete(number);
      this.#events.closed(number);
    }
  }

  drained({ number }: End): void {
    if (this.#connections.has(number)) this.#events.drained(number);
  }

  closed({ number }: End): void {
    if (this.#connections.delete(number)) this.#events.closed(number);
  }
}
