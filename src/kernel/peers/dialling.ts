/**
 * The reconnect policy: decides when to dial which peer. An unreachable peer is dialled every 25 ms, or every 2 ms
 * times the number of unreachable peers if that is longer. After a refusal the backoff is a second. A resting peer,
 * whose connection was closed as idle, is not dialled until there is something to send. The driver opens the
 * connections.
 */
import type { KernelEffect, Note } from "../contract/kernel-effect.ts";
import type { KernelLimits, Peering } from "../contract/kernel-options.ts";

export interface Failing {
  readonly count: number;
  /** Node time of the first failure, ms. */
  readonly sinceMs: number;
  readonly reason: string;
}

/**
 * The interval is at least this value times the number of peers that cannot be reached. With many of them, that makes
 * 500 dials a second in all.
 */
const delayPerPeerMs = 2;
/** The backoff after either side has refused the connection: trying sooner would only fill the log. */
const refusedDelayMs = 1000;
/** After this many failed dials in a row, a peer is reported as unreachable. */
const notedFailures = 40;

export class Dialling {
  readonly #peering: Pick<Peering, "dials" | "sought" | "publishedKey" | "restsFirst">;
  /** Peers that are to be dialled as soon as they have an address. */
  readonly #awaitingAddress = new Set<string>();
  readonly #redialDelayMs: number;
  readonly #emit: (effect: KernelEffect) => void;
  readonly #note: (note: Note) => void;
  readonly #failures = new Map<string, Failing>();
  /**
   * The resting peers. With `restsFirst`, the set instead holds the peers that no longer rest, because most never
   * connect.
   */
  readonly #restExceptions = new Set<string>();
  /** The peers whose rest this node has ended, until they are connected. */
  readonly #woken = new Set<string>();

  /** `restsFirst`: all peers rest at first, as if they had connected before and had nothing to say. */
  constructor(
    peering: Pick<Peering, "dials" | "sought" | "publishedKey" | "restsFirst">,
    { redialDelayMs }: Pick<KernelLimits, "redialDelayMs">,
    emit: (effect: KernelEffect) => void,
    note: (note: Note) => void,
  ) {
    this.#peering = peering;
    this.#redialDelayMs = redialDelayMs;
    this.#emit = emit;
    this.#note = note;
  }

  /** Whether this node can count on reaching the peer. */
  canDial(peer: string): boolean {
    return this.#peering.dials.has(peer) && this.#peering.sought?.has(peer) !== true;
  }

  dial(peer: string, delayMs: number): void {
    const { sought, publishedKey } = this.#peering;
    if (sought?.has(peer) === true && publishedKey?.(peer) === undefined) this.#awaitingAddress.add(peer);
    else this.#emit({ kind: "dial", peer, delayMs });
  }

  /** Called when the peer has published an address. */
  placed(peer: string, isConnected: boolean): void {
    if (this.#awaitingAddress.delete(peer) && !isConnected) this.dial(peer, 0);
  }

  /** Called when a connection is gone or could not be made. `hasBusiness`: something waits for the peer. */
  again(peer: string, isRefused: boolean, hasBusiness: boolean): void {
    if (!this.#peering.dials.has(peer)) return;
    // Either side dials as soon as it has something to say.
    if (!hasBusiness && (this.#restsFirst(peer) || this.isResting(peer))) return this.rest(peer);
    this.#setResting(peer, false);
    const delayMs = Math.max(isRefused ? refusedDelayMs : this.#redialDelayMs, this.#failures.size * delayPerPeerMs);
    this.dial(peer, delayMs);
  }

  /** `isPart`: the peer is a part of this node. node/parts/part-watch.ts reports those. */
  failed(peer: string, reason: string, nowMs: number, isPart = false): void {
    const { count, sinceMs } = this.#failures.get(peer) ?? { count: 0, sinceMs: nowMs };
    this.#failures.set(peer, { count: count + 1, sinceMs, reason });
    if (count + 1 === notedFailures && !isPart)
      this.#note({ level: "warn", message: `${peer} cannot be reached: ${reason}` });
  }

  /** The failed dials since the last session with the peer. */
  failing(peer: string): Failing | undefined {
    return this.#failures.get(peer);
  }

  isResting(peer: string): boolean {
    return this.#restExceptions.has(peer) !== this.#restsFirst(peer);
  }

  #setResting(peer: string, rests: boolean): void {
    if (rests === this.#restsFirst(peer)) this.#restExceptions.delete(peer);
    else this.#restExceptions.add(peer);
  }

  #restsFirst(peer: string): boolean {
    return this.#peering.restsFirst === true && this.#peering.dials.has(peer);
  }

  /** Whether this node has ended the peer's rest, and has reached it at once. */
  wasOnlyResting(peer: string): boolean {
    return this.#woken.has(peer) && !this.#failures.has(peer);
  }

  /** Called when a session with the peer is open. */
  met(peer: string): void {
    this.#woken.delete(peer);
    this.#failures.delete(peer);
    this.#setResting(peer, false);
  }

  /** Marks the peer as resting: the connection was idle, and either side can dial the other when it needs to. */
  rest(peer: string): void {
    this.#setResting(peer, true);
  }

  /** Dials a resting peer, because something waits for it. */
  wake(peer: string): void {
    if (!this.isResting(peer)) return;
    this.#woken.add(peer);
    this.#setResting(peer, false);
    this.dial(peer, 0);
  }
}
