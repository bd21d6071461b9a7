/** A service that sends every message back, each in a durable turn that counts; and how long the marked one takes, there and back being two hops. */
import { performance } from "node:perf_hooks";
import { Service, volatile, type Messages, type Ref } from "maceken";
import { quantile } from "./statistics.ts";

const hopsKept = 200_000;
const hopsUs = volatile(() => new Float64Array(hopsKept));
let hops = volatile(() => 0);
let lastAt = volatile(() => 0);
/** Only in the process that is asked for the times. */
let isTiming = false;
/** Messages that are still sent back, and what is done when all that were in flight after that are here. */
let returns = volatile(() => Infinity);
let lastHeld = -Infinity;
let allHeld = (): void => {};

export class Pong extends Service {
  static readonly messages: Messages<Pong> = { hit: true, begin: true };
  hits = 0;
  other: Ref<Pong>;

  constructor(other: Ref<Pong>) {
    super();
    this.other = other;
  }

  hit(payload: string): void {
    this.hits++;
    if (--returns < 0) return hold();
    if (isTiming && payload.charCodeAt(0) === 0x4d) noteMarked();
    this.other.hit(payload);
  }

  /** The first of the messages is marked, if one is to be. */
  begin(inFlight: number, bytes: number, isMarked = true): void {
    for (let i = 0; i < inFlight; i++) this.other.hit((i === 0 && isMarked ? "M" : "m").padEnd(bytes, "0"));
  }
}

function hold(): void {
  if (returns === lastHeld) allHeld();
}

/** Sends back so many messages and then none. Resolves when all of those in flight are here. */
export function rally(inFlight: number, hits: number): Promise<void> {
  returns = hits;
  lastHeld = -inFlight;
  return new Promise((resolve) => (allHeld = resolve));
}

function noteMarked(): void {
  const at = performance.now();
  if (lastAt !== 0) hopsUs[hops++ % hopsKept] = (at - lastAt) * 500;
  lastAt = at;
}

export interface Hops {
  readonly count: number;
  readonly p50: number;
  readonly p99: number;
}

export function resetHops(): void {
  hops = 0;
  isTiming = true;
}

export function hopsSinceReset(): Hops {
  const measured = hopsUs.subarray(0, Math.min(hops, hopsKept));
  return { count: hops, p50: quantile(measured, 0.5), p99: quantile(measured, 0.99) };
}
