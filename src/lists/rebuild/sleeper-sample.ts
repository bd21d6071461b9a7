/**
 * Draws a sample of the sleeping keys of a kind from the whole range of their names. The sorted files cannot be read by position, so it
 * bisects that range breadth-first, and takes the first few keys of each piece.
 */
import { MaceKenError } from "../../base/error.ts";
import type { KeyRange } from "../../base/sorted-files.ts";
import type { KindDefinition } from "../../service/kinds.ts";
import { spacesOf } from "../../turn/sorted/all-key-names.ts";
import { type Sleeper, sleeperKey, sleeperRange, sleeperTag } from "../../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";

/** Each piece costs two seeks in every file. */
const pieceCount = 40;
const minKeysPerPiece = 5;
const maxImageBytes = 4 * 1024 * 1024;

/** Damage only makes the sample smaller. */
export function sampleSleepers(sleepers: Sleepers, kind: KindDefinition, max: number): Sleeper[] {
  const spaces = spacesOf(kind).filter((space) => sleepers.count(sleeperTag.space(space)) > 0);
  const pieces = spaces.map((space) => sleeperRange(space));
  const found: Sleeper[] = [];
  const keysPerPiece = Math.max(minKeysPerPiece, Math.ceil(max / pieceCount));
  let bytes = 0;
  // The loop also visits the pieces that it adds.
  for (const piece of pieces) {
    const end = found.length + keysPerPiece;
    try {
      for (const sleeper of sleepers.all(piece)) {
        found.push(sleeper);
        bytes += sleeper.image.length;
        if (found.length >= max || bytes > maxImageBytes) return found;
        if (found.length === end) break;
      }
      if (found.length === end) pieces.push(...halvesBehind(sleepers, sleeperKey(found.at(-1)!.name), piece.below));
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
    }
  }
  return found;
}

/** Divides the entries between two keys at the first character in which they differ. */
function halvesBehind(sleepers: Sleepers, after: string, below: string): KeyRange[] {
  const from = `${after}\0`;
  const [lastSleeper] = sleepers.all({ from, below, reverse: true });
  if (lastSleeper === undefined) return [];
  const last = sleeperKey(lastSleeper.name);
  let at = 0;
  while (from[at] === last[at]) at++;
  const middle = last.slice(0, at) + String.fromCharCode(Math.ceil((from.charCodeAt(at) + last.charCodeAt(at)) / 2));
  return [
    { from: middle, below },
    { from, below: middle },
  ];
}
