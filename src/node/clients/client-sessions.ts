/**
 * Chooses the session for each call of `client()`. All clients of a process share the sessions for one address, so a client that is made for
 * a single call also acknowledges the answers to earlier calls, and the node need not keep them.
 *
 * A call that was given up may still be on its way, as through a take-over, and is dropped if its acknowledgement gets there first.
 * Acknowledgements are cumulative, so its session is *paused*, and further calls use another one. The session continues later, because the
 * node would otherwise keep its answers for a day.
 */
import { performance } from "node:perf_hooks";
import { randomName } from "../process/random-name.ts";
import { CallNumbers } from "./call-numbers.ts";

/**
 * After this many calls, or this long without one, a new session begins. So the client never uses a session that the node
 * has forgotten, and the node can forget old ones.
 */
const callsPerSession = 50_000;
const sessionIdleMs = 3_600_000;
const pauseMs = 600_000;
/** The oldest pause ends early while all paused sessions have more unacknowledged calls than this. */
const maxPausedCalls = 5_000;

export class CallSession extends CallNumbers {
  usedAtMs = 0;
}

interface Pause {
  readonly untilMs: number;
  readonly givenUp: number[];
  /** How many calls of the session were unacknowledged when the pause began. */
  readonly calls: number;
}

export class ClientSessions {
  /** The last one gets the calls. The others are used again when it is paused. */
  #ready: CallSession[] = [];
  /** The oldest pause is first. */
  readonly #paused = new Map<CallSession, Pause>();
  #pausedCalls = 0;
  #usedAtMs = 0;

  isIdle(nowMs: number): boolean {
    return nowMs - this.#usedAtMs > sessionIdleMs;
  }

  /** The session for the next call. */
  choose(nowMs: number): CallSession {
    const session = this.#resumeOne(nowMs) ?? this.#lastReady(nowMs);
    session.usedAtMs = nowMs;
    this.#usedAtMs = nowMs;
    return session;
  }

  /** Replaces `end` for a call that may still wait at the node. */
  giveUp(session: CallSession, number: number, nowMs: number): void {
    this.#ready = this.#ready.filter((each) => each !== session);
    const earlier = this.#paused.get(session);
    const givenUp = earlier?.givenUp ?? [];
    const calls = earlier?.calls ?? session.unacknowledged;
    givenUp.push(number);
    if (earlier === undefined) this.#pausedCalls += calls;
    this.#paused.delete(session);
    this.#paused.set(session, { untilMs: nowMs + pauseMs, givenUp, calls });
  }

  /** One for each call, because that call carries the session's acknowledgement to the node. */
  #resumeOne(nowMs: number): CallSession | undefined {
    for (const [session, { untilMs, givenUp, calls }] of this.#paused) {
      if (nowMs < untilMs && this.#pausedCalls <= maxPausedCalls) break;
      this.#paused.delete(session);
      this.#pausedCalls -= calls;
      if (nowMs - session.usedAtMs > sessionIdleMs) continue;
      for (const number of givenUp) session.end(number);
      this.#ready.push(session);
      return session;
    }
    return undefined;
  }

  #lastReady(nowMs: number): CallSession {
    for (let session = this.#ready.at(-1); session !== undefined; session = this.#ready.at(-1)) {
      if (session.last < callsPerSession && nowMs - session.usedAtMs <= sessionIdleMs) return session;
      this.#ready.pop();
    }
    this.#ready.push(new CallSession(randomName("base64url")));
    return this.#ready[0]!;
  }
}

const byAddress = new Map<string, ClientSessions>();

export function sessionsWith(address: string): ClientSessions {
  const known = byAddress.get(address);
  if (known !== undefined) return known;
  for (const [each, sessions] of byAddress) if (sessions.isIdle(performance.now())) byAddress.delete(each);
  const sessions = new ClientSessions();
  byAddress.set(address, sessions);
  return sessions;
}
