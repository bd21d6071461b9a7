/**
 * Part 0's side of a granted rate: a sliding-window log of the starts of all parts, which it grants in the order of their requests.
 *
 * A part may also start a try in its time slice, at most once in a period. So each part counts as one start, unless it has promised
 * to leave its slices unused (a lease). No failure detector is needed: a part that is down or hangs promises nothing.
 */
import { assert } from "../../base/assert.ts";
import type { Rate } from "../../service/effect.ts";
import type { RateMessage } from "../contract/kernel-input.ts";
import { allowanceMs, type RatePorts } from "./rate-ports.ts";

interface Grant {
  /** The latest time at which its try starts, or has started. */
  startsBy: number;
}

/** A part that has joined, for as long as its connection lasts. */
interface Member {
  readonly connection: number;
  /** Its promise covers the granted starts up to this time. */
  promisedUntil: number;
  /** Until when its last start in a slice counts. */
  sliceCountsUntil: number;
  /** The poll that it has not answered yet. */
  poll: { readonly sentAt: number; readonly until: number } | undefined;
  /** How long it took to answer the last poll. */
  answerMs: number;
  /** The grant on which it has not reported yet. */
  grant: Grant | undefined;
}

export class RateGranter {
  /** When `advance` has to be called. */
  dueAt = Infinity;
  readonly #rate: Rate;
  readonly #partCount: number;
  readonly #ports: RatePorts;
  /** By the index of the part. */
  readonly #members = new Map<number, Member>();
  /** The requests in the order of their arrival. A part has at most one. */
  readonly #asks = new Map<Member, { readonly at: number; readonly neededMs: number }>();
  readonly #grants: Set<Grant>;

  /** `stored`: what an earlier process has stored. */
  constructor(rate: Rate, partCount: number, stored: readonly number[], ports: RatePorts) {
    this.#rate = rate;
    this.#partCount = partCount;
    this.#ports = ports;
    this.#grants = new Set(stored.map((startsBy) => ({ startsBy })));
  }

  get stored(): number[] {
    return [...this.#grants].map(({ startsBy }) => startsBy);
  }

  /** A grant on which the part has not reported keeps counting, because its try may have started. */
  lost(part: number): void {
    const member = this.#members.get(part);
    if (member === undefined) return;
    this.#members.delete(part);
    this.#asks.delete(member);
    this.dueAt = 0;
  }

  hear(part: number, connection: number, { kind, ms }: RateMessage): void {
    if (kind === "join") this.#join(part, connection);
    const member = this.#members.get(part);
    if (member?.connection !== connection) return;
    if (kind === "ask") this.#asks.set(member, { at: this.#ports.now(), neededMs: ms });
    else if (kind === "promise") this.#promised(member, ms);
    else if (kind === "started" || kind === "unused") this.#reported(member, kind === "started");
    this.dueAt = 0;
  }

  #join(part: number, connection: number): void {
    this.lost(part);
    this.#members.set(part, {
      connection,
      promisedUntil: -Infinity,
      sliceCountsUntil: 0,
      poll: undefined,
      answerMs: 0,
      grant: undefined,
    });
  }

  #promised(member: Member, sliceCountsMs: number): void {
    const { poll } = member;
    if (poll === undefined) return;
    const now = this.#ports.now();
    member.poll = undefined;
    member.promisedUntil = poll.until;
    member.sliceCountsUntil = now + sliceCountsMs;
    member.answerMs = now - poll.sentAt;
  }

  #reported(member: Member, hasStarted: boolean): void {
    const { grant } = member;
    if (grant === undefined) return;
    member.grant = undefined;
    if (hasStarted) grant.startsBy = this.#ports.now();
    else this.#grants.delete(grant);
    this.#ports.store();
  }

  /** Grants as many requests as the rate allows. */
  advance(): void {
    const now = this.#ports.now();
    if (now < this.dueAt) return;
    this.dueAt = Infinity;
    for (const grant of this.#grants) if (grant.startsBy + this.#rate.perMs <= now) this.#grants.delete(grant);
    for (const [member, { at, neededMs }] of this.#asks) {
      const startsBy = now + neededMs;
      if (!this.#makeRoom(now, startsBy)) {
        this.dueAt = this.#nextExpiry(now);
        return;
      }
      this.#asks.delete(member);
      member.grant = { startsBy };
      this.#grants.add(member.grant);
      assert(this.#grants.size <= this.#rate.count, "no period has more grants than the rate allows");
      this.#ports.store(() => this.#ports.send(member.connection, "grant", startsBy - at));
    }
  }

  /**
   * Returns whether one more try may start until `startsBy`. If not, it polls the parts, but only if their promises would be enough.
   * Otherwise they would lose their slices and get no grants either.
   */
  #makeRoom(now: number, startsBy: number): boolean {
    const quiet = [...this.#members.values()].filter(({ sliceCountsUntil }) => sliceCountsUntil <= now);
    const unbound = quiet.filter(({ promisedUntil }) => promisedUntil < startsBy);
    const promises = quiet.length - unbound.length;
    const counted = this.#grants.size + this.#partCount - promises;
    if (counted < this.#rate.count) return true;
    const answering = unbound.filter(({ poll }) => poll === undefined);
    if (counted - answering.length >= this.#rate.count) return false;
    const until = startsBy + allowanceMs(Math.max(...quiet.map(({ answerMs }) => answerMs)));
    for (const member of answering) {
      member.poll = { sentAt: now, until };
      this.#ports.send(member.connection, "poll", until - now);
    }
    return false;
  }

  /** When the next start leaves the window. */
  #nextExpiry(now: number): number {
    let at = Infinity;
    for (const { startsBy } of this.#grants) at = Math.min(at, startsBy + this.#rate.perMs);
    for (const { sliceCountsUntil } of this.#members.values())
      if (sliceCountsUntil > now) at = Math.min(at, sliceCountsUntil);
    return at;
  }
}
