/**
 * The stamps of a client's calls, which are fencing tokens (K10). A stamp says which calls the process had given up when it made this one, so
 * that the node can keep them from running after it (turn/state/fences.ts). It travels as a parameter of `accept`, which CORS
 * allows. Web pages load this file too.
 *
 * Each try has an `expiry`, which is usually its deadline. So one number covers all calls that were given up, and none that is still open.
 * If it does cover an open call, because another one was given up early, the next try gets a higher expiry. No clock has to be right.
 */

export interface CallStamp {
  /** A random name of the calling process or page. */
  readonly process: string;
  readonly expiry: number;
  /** The highest expiry among the calls that were given up before this one was made; 0 if there were none. */
  readonly givenUp: number;
}

export interface StampedCall {
  /** Returns the parameter of `accept` for the next try. */
  nextTry(): string;
  /** Call it when the call ends, and one of its tries may still be on its way. */
  giveUp(): void;
}

const maxExpiry = 2 ** 50;
const stampPattern = /; *maceken-at=([\w-]{1,32})\.([\da-z]{1,10})\.([\da-z]{1,10})\b/;

let process = "";
let highestGivenUp = 0;

/** Call it when the program makes a call. `untilMs` is its deadline by the wall clock. */
export function stampCall(untilMs: number, newName: () => string): StampedCall {
  process ||= newName();
  const givenUp = highestGivenUp;
  let expiry = 0;
  return {
    nextTry() {
      expiry = Math.max(Math.min(Math.ceil(untilMs) || 0, maxExpiry), highestGivenUp + 1);
      return `; maceken-at=${process}.${expiry.toString(36)}.${givenUp.toString(36)}`;
    },
    giveUp() {
      highestGivenUp = Math.max(highestGivenUp, expiry);
    },
  };
}

/** The stamp of a call that has no deadline. Undefined while this process has given up no call. */
export function stampWithoutExpiry(): CallStamp | undefined {
  return highestGivenUp === 0 ? undefined : { process, expiry: Number.MAX_SAFE_INTEGER, givenUp: highestGivenUp };
}

export function stampIn(accept: string | undefined): CallStamp | undefined {
  const match = accept?.includes(";") === true ? stampPattern.exec(accept) : null;
  if (match === null) return undefined;
  return { process: match[1]!, expiry: Number.parseInt(match[2]!, 36), givenUp: Number.parseInt(match[3]!, 36) };
}
