/**
 * The dead letters that sleep with their key: those of calls that are held after an `await`, and any other that refers to the key's state.
 * Such a letter is a root of the key's image, and has the entry `d`. The table of dead letters keeps a *stub* in its place, which says what
 * the letter is about and refers to nothing of the key. So limits, counts, and the choice of letters by an operator read no file.
 * Only the stubs of calls that are held for a mismatch may be too many for that (turn/sorted/letter-entries.ts).
 */
import { reachedObjects } from "../../heap/classes/children.ts";
import { idOf } from "../../heap/objects/mark.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import { removeLetter, returnLetter } from "../../turn/state/dead-letters.ts";
import { type HeldCall, type LetterStub, readLetter } from "../../turn/state/letter-inputs.ts";
import { DeadLetter, type NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { reachableFrom } from "../../turn/work/key-of-work.ts";
import { effectOf, framesOfLetters, summarizeLetter } from "../../turn/work/letter-view.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";
import type { StubLetter } from "../../turn/sorted/letter-entries.ts";

export type Letters = ReadonlyMap<number, DeadLetter>;

const noLetters: Letters = new Map();

/** The letters that would sleep with an awake key, in the order of their numbers. */
export function lettersToSleep(state: NodeState, work: KeyWork, name: string): Letters {
  if (!work.dead.has(name)) return noLetters;
  const service = state.keyed!.get(name)!;
  let own: ReadonlySet<object> | undefined;
  const isTied = (letter: DeadLetter): boolean => {
    const { kind, input } = readLetter(letter);
    if (kind === "heldCall") return true;
    // These have only what came in a message, or what was copied for an effect.
    if (input.kind === "request" || kind === "effect" || kind === "unwokenOutcome" || "refused" in input) return false;
    own ??= reachableFrom(state, [service], service);
    return reachesAny(input, own);
  };
  const letters = work.dead.of(name).filter(([, letter]) => isTied(letter));
  return new Map(letters.sort(([a], [b]) => a - b));
}

/** Refs and the constants of the program have no IDs. They tie nothing, because each image has its own copies. */
function reachesAny(root: object, targets: ReadonlySet<object>): boolean {
  let isFound = false;
  reachedObjects([root], (object) => {
    if (object !== root && idOf(object) === 0) return false;
    isFound ||= targets.has(object);
    return !isFound;
  });
  return isFound;
}

/** In the turn in which the key falls asleep. `onDisk`: the numbers of the letters whose stubs are among its entries. */
export function leaveStubs(state: NodeState, name: string, letters: Letters, onDisk: readonly number[]): void {
  for (const id of onDisk) removeLetter(state, id);
  for (const [id, letter] of letters) if (state.dead.has(id)) state.dead.set(id, stubOf(id, name, letter));
}

/** A stub counts as much against the limits as its letter. */
export function stubOf(id: number, name: string, letter: DeadLetter): StubLetter {
  const { what, peer, asked, caller, isFinal, outcome } = summarizeLetter(letter);
  const effect = effectOf(letter);
  const { mismatch, refused } = letter.input as Partial<HeldCall>;
  const input: LetterStub = {
    kind: "asleep",
    id,
    what,
    peer,
    ...(asked !== undefined && { asked }),
    caller,
    isFinal,
    ...(effect && ownCopy({ effect, outcome: outcome! })),
    ...(mismatch && ownCopy({ mismatch, refused: refused! })),
  };
  const stub = new DeadLetter(letter.at, input, letter.error, letter.attempts, name);
  if (letter.bytes !== undefined) stub.bytes = letter.bytes;
  if (letter.code !== undefined) stub.code = letter.code;
  return stub as StubLetter;
}

/** In the turn that restores the key. A letter without a stub returns too: the message that retries or drops it is on its way. */
export function replaceStubs(state: NodeState, letters: Letters): void {
  for (const [id, letter] of letters) {
    if (state.dead.has(id)) state.dead.set(id, letter);
    else returnLetter(state, id, letter);
  }
}

/** The suspended functions of a key that only the retry of a letter can continue. If their code is gone, that refuses no upgrade. */
export function heldFramesOf(state: NodeState, roots: readonly object[]): ReadonlySet<object> {
  const frames = framesOfLetters(roots.filter((root) => root instanceof DeadLetter));
  if (frames.length === 0) return new Set();
  const service = roots[0]!;
  const work = roots.filter((root) => root instanceof TimerState || root instanceof ReplyState);
  const live = reachableFrom(state, [service, ...work], service);
  return new Set(frames.filter((frame) => !live.has(frame)));
}
