/**
 * Changes the text of a random program between its turns, as deployments do, without changing what it does. Functions that wait meanwhile go on in the
 * new text where they can (async/moved-frames.ts); for those that cannot, the old text stays.
 */
import { findMove, type FrameMove } from "#maceken/async/moved-frames.js";
import { childrenOfObject } from "#maceken/heap/classes/children.js";
import { isFrameClass } from "#maceken/base/frame-class.js";
import { classOfInstance, StandInRecord } from "#maceken/heap/classes/class-registry.js";
import { isSuspended } from "#maceken/async/suspended-calls.js";
import type { Random } from "../lib/random.ts";

const statement = /^this\.log\((\d+), .*\);$/;

/** Adds constants that nothing needs. Suspended functions keep them all the same. */
export function withConstants(text: string): string {
  return text
    .split("\n")
    .flatMap((line) => {
      const number = statement.exec(line)?.[1];
      return number === undefined ? [line] : [`const k${number} = ${constant(number)};`, line];
    })
    .join("\n");
}

function constant(number: string): string {
  return [number, `"${number}"`, "undefined"][Number(number) % 3]!;
}

/**
 * Puts statements that do nothing before some of those that log. Their expressions need variables, and share them with functions; or they need the constants
 * that were not needed, and log if one has another value.
 */
export function editedProgram(text: string, random: Random): string {
  /** For each open block, its constants so far. */
  const visible: string[][] = [[]];
  const edited = text.split("\n").map((line) => {
    const declared = /^const k(\d+) = /.exec(line)?.[1];
    if (declared !== undefined) visible.at(-1)!.push(declared);
    if (/^(?:case|default)\b/.test(line)) visible[visible.length - 1] = [];
    for (const [brace] of line.matchAll(/[{}]/g)) {
      if (brace === "{") visible.push([]);
      else visible.pop();
    }
    const values = statement.exec(line) === null ? "await" : line.slice("this.log(".length, -2);
    if (values.includes("await") || values.includes("async") || random.chance(50)) return line;
    const number = random.from(visible.flat());
    return random.from([
      `0; ${line}`,
      `if (this.spent < 0) this.log(${values}); ${line}`,
      `if (this.spent < 0) [0].map(() => [${values}]); ${line}`,
      `if (this.spent >= 0) { ${line} }`,
      `if (k${number} !== ${constant(number)}) this.log("lost", k${number}); ${line}`,
    ]);
  });
  return edited.join("\n");
}

/** Where each function goes on whose text has changed; undefined if one of them cannot. */
export function findMoves(root: object): ReadonlyMap<object, FrameMove> | undefined {
  const moves = new Map<object, FrameMove>();
  const seen = new Set<object>([root]);
  for (const object of seen) {
    for (const [, child] of childrenOfObject(object)) if (typeof child === "object" && child !== null) seen.add(child);
    const record = classOfInstance(object);
    if (!(record instanceof StandInRecord) || !isFrameClass(record.compiledName) || !isSuspended(object)) continue;
    const move = findMove(object);
    if (typeof move === "string") return undefined;
    moves.set(object, move);
  }
  return moves;
}
