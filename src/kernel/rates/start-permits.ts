/**
 * Each part's side of a granted rate. A try needs a permit, and takes whichever comes first: a grant of part 0 (rate-granter.ts), or
 * a time slice that this part has not promised to leave unused (rate-shares.ts). Promises and the use of a slice are durable before
 * they take effect (write-ahead), so they also bind the next process of the part.
 */
import { assert } from "../../base/assert.ts";
import type { Rate } from "../../service/effect.ts";
import type { StoredRate } from "../../turn/state/node-state.ts";
import type { RateMessage } from "../contract/kernel-input.ts";
import { allowanceMs, minAllowanceMs, type RatePorts } from "./rate-ports.ts";
import { sinceSliceMs, type TimeSlices, untilSliceMs } from "./rate-shares.ts";

/** A slice is reserved this long before it begins, so that the sync does not use it up. */
const reserveAheadMs = 1_000;
/** After this many missed slices in a row, a try starts late. Otherwise a disk that is slower than a slice would stop marked effects. */
const maxMissedSlices = 3;

interface HeldGrant {
  readonly connection: number;
  readonly startsBy: number;
}

/** The state that ends with a connection to part 0. */
interface GranterLink {
  readonly connection: number;
  /** When the request was sent that has no answer yet. */
  askedAt?: number | undefined;
  grant?: HeldGrant | undefined;
  /** The duration in the poll that has no answer yet. */
  pollMs?: number | undefined;
}

type StoredPermits = Omit<StoredRate, "grants">;

export class StartPermits {
  readonly #perMs: number;
  readonly #slices: TimeSlices;
  readonly #ports: RatePorts;
  #link: GranterLink | undefined;
  /** How long a grant has to be valid. */
  #neededMs = minAllowanceMs;
  #promisedUntil: number;
  #sliceStartAt: number;
  /** Allows one start in a slice. */
  #reservation: { isDurable: boolean } | undefined;
  #missedSlices = 0;
  /** The permit of the one try that is between its release and its start. */
  #taken: HeldGrant | "slice" | undefined;

  constructor({ perMs }: Rate, slices: TimeSlices, stored: StoredPermits, ports: RatePorts) {
    this.#perMs = perMs;
    this.#slices = slices;
    this.#ports = ports;
    this.#promisedUntil = stored.promisedUntil;
    this.#sliceStartAt = stored.isSliceReserved
      ? ports.now() - sinceSliceMs(slices, ports.wallMs())
      : stored.sliceStartAt;
  }

  get stored(): StoredPermits {
    return {
      promisedUntil: this.#promisedUntil,
      sliceStartAt: this.#sliceStartAt,
      isSliceReserved: this.#reservation !== undefined,
    };
  }

  // ---- part 0

  opened(connection: number): void {
    this.#link = { connection };
    this.#ports.send(connection, "join");
    this.#ports.changed();
  }

  closed(): void {
    this.#link = undefined;
  }

  hear(connection: number, { kind, ms }: RateMessage): void {
    const link = this.#link;
    if (link?.connection !== connection) return;
    if (kind === "poll") {
      link.pollMs = ms;
      this.#answerPoll();
    } else if (kind === "grant" && link.askedAt !== undefined) {
      link.grant = { connection, startsBy: link.askedAt + ms };
      link.askedAt = undefined;
      if (link.grant.startsBy < this.#ports.now()) this.#learnDelay(link.grant, this.#ports.now());
      this.#ports.changed();
    }
  }

  /** The answer waits for a try that is about to start in a slice, because it has to report that start. */
  #answerPoll(): void {
    const link = this.#link;
    if (link?.pollMs === undefined || this.#taken === "slice") return;
    const ports = this.#ports;
    this.#promisedUntil = Math.max(this.#promisedUntil, ports.now() + link.pollMs);
    this.#reservation = undefined;
    link.pollMs = undefined;
    ports.store(() =>
      ports.send(link.connection, "promise", Math.max(0, this.#sliceStartAt + this.#perMs - ports.now())),
    );
    ports.changed();
  }

  #learnDelay({ startsBy }: HeldGrant, now: number): void {
    const grantedAt = startsBy - this.#neededMs;
    this.#neededMs = allowanceMs(now - grantedAt);
  }

  // ---- the effect's queue

  /** Tells whether a run waits for nothing but a permit. Returns when to call it again, if nothing else happens. */
  request(isWanted: boolean): number {
    if (this.#taken !== undefined) return Infinity;
    return Math.min(this.#requestGrant(isWanted), this.#requestSlice(isWanted));
  }

  #requestGrant(isWanted: boolean): number {
    const link = this.#link;
    if (link === undefined) return Infinity;
    if (link.grant !== undefined) {
      if (isWanted && this.#hasGrant) return link.grant.startsBy + 1;
      link.grant = undefined;
      this.#ports.send(link.connection, "unused");
    }
    if (isWanted && link.askedAt === undefined) {
      link.askedAt = this.#ports.now();
      this.#ports.send(link.connection, "ask", this.#neededMs);
    }
    return Infinity;
  }

  #requestSlice(isWanted: boolean): number {
    if (!isWanted) {
      this.#endReservation();
      return Infinity;
    }
    const now = this.#ports.now();
    const sliceAt = this.#nextSlice(now);
    if (this.#reservation === undefined) {
      if (sliceAt - reserveAheadMs > now) return sliceAt - reserveAheadMs;
      this.#reserve();
    }
    return sliceAt > now ? sliceAt : Infinity;
  }

  #reserve(): void {
    const reservation = { isDurable: false };
    this.#reservation = reservation;
    this.#ports.store(() => {
      reservation.isDurable = true;
      this.#ports.changed();
    });
  }

  #endReservation(): void {
    if (this.#reservation === undefined) return;
    this.#reservation = undefined;
    this.#ports.store();
  }

  /** The first time from `from` on at which this part may start a try without a grant. */
  #nextSlice(from: number): number {
    const at = Math.max(from, this.#promisedUntil + this.#perMs, this.#sliceStartAt + this.#perMs);
    return at + untilSliceMs(this.#slices, this.#ports.wallMs() + at - this.#ports.now());
  }

  get #hasGrant(): boolean {
    return (this.#link?.grant?.startsBy ?? -Infinity) >= this.#ports.now();
  }

  get hasPermit(): boolean {
    if (this.#taken !== undefined) return false;
    const now = this.#ports.now();
    return this.#hasGrant || (this.#reservation?.isDurable === true && this.#nextSlice(now) <= now);
  }

  /** Call `admit` or `giveBack` afterwards. */
  take(): void {
    assert(this.hasPermit, "a try under a granted rate has a permit");
    this.#taken = this.#hasGrant ? this.#link!.grant : "slice";
    if (this.#taken !== "slice") this.#link!.grant = undefined;
  }

  /** Call it right before the try starts. Returns false if its permit has expired by then, and it `mayWait` for another. */
  admit(now: number, mayWait: boolean): boolean {
    const taken = this.#taken;
    assert(taken !== undefined, "a try is admitted once for each permit");
    let waits: boolean;
    if (taken === "slice") {
      waits = mayWait && this.#nextSlice(now) > now && this.#missedSlices < maxMissedSlices;
      this.#missedSlices = waits ? this.#missedSlices + 1 : 0;
    } else {
      waits = mayWait && now > taken.startsBy;
      this.#missedSlices = 0;
      this.#learnDelay(taken, now);
    }
    this.#settle(waits ? undefined : now);
    return !waits;
  }

  /** Call it if the try will not start after all. */
  giveBack(): void {
    this.#settle(undefined);
  }

  #settle(startedAt: number | undefined): void {
    const taken = this.#taken;
    assert(taken !== undefined, "only a taken permit is used or given back");
    this.#taken = undefined;
    if (taken !== "slice") this.#ports.send(taken.connection, startedAt === undefined ? "unused" : "started");
    else if (startedAt !== undefined) {
      this.#sliceStartAt = startedAt;
      this.#endReservation();
    }
    this.#answerPoll();
    this.#ports.changed();
  }
}
