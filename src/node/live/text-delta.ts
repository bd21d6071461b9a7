/** Delta encoding of answers: a page that has one JSON text gets the next as copies from it, with new text between them. */

/** New text, or a copy from the earlier text. browser/question.ts puts the pieces together. */
export type DeltaPiece = string | readonly [start: number, length: number];

/** A match is searched with this many characters. A shorter copy would save nothing. */
const anchorLength = 24;
/** Each search may scan the earlier text twice, so their number is limited. */
const maxSearches = 48;
/** The engine compares texts of this length much faster than a loop compares their characters. */
const blockLength = 512;

/** Finds the common start and end, and between them greedily matches anchors, skipping exponentially after a miss. */
export function deltaOf(before: string, after: string): DeltaPiece[] {
  const pieces: DeltaPiece[] = [];
  /** The pieces cover `after` up to here. */
  let done = 0;
  let lastCopyEnd = 0;
  const addCopy = (at: number, from: number, length: number): void => {
    if (at > done) pieces.push(after.slice(done, at));
    pieces.push([from, length]);
    done = at + length;
    lastCopyEnd = from + length;
  };
  const startLength = matchForwards(before, 0, after, 0, after.length);
  if (startLength >= anchorLength) addCopy(0, 0, startLength);
  const endLength = matchBackwards(before, before.length, after, after.length, done);
  const end = endLength >= anchorLength ? after.length - endLength : after.length;

  let at = done;
  let skip = anchorLength / 4;
  for (let searches = 0; searches < maxSearches && at + anchorLength <= end; searches++) {
    const anchor = after.slice(at, at + anchorLength);
    const ahead = before.indexOf(anchor, lastCopyEnd);
    const from = ahead >= 0 ? ahead : before.indexOf(anchor);
    if (from < 0) {
      at += skip;
      skip *= 2;
      continue;
    }
    const back = matchBackwards(before, from, after, at, done);
    addCopy(at - back, from - back, back + matchForwards(before, from, after, at, end));
    at = done;
    skip = anchorLength / 4;
  }

  if (end < after.length) addCopy(end, before.length - endLength, endLength);
  else if (done < end) pieces.push(after.slice(done));
  return pieces;
}

function blockAt(text: string, start: number): string {
  return text.slice(start, start + blockLength);
}

/** Counts the equal characters from both positions on, up to `end` in `after`. */
function matchForwards(before: string, from: number, after: string, at: number, end: number): number {
  let length = 0;
  while (at + length + blockLength <= end && blockAt(before, from + length) === blockAt(after, at + length))
    length += blockLength;
  while (at + length < end && before.charCodeAt(from + length) === after.charCodeAt(at + length)) length++;
  return length;
}

/** Counts the equal characters in front of both positions, back to `start` in `after`. */
function matchBackwards(before: string, from: number, after: string, at: number, start: number): number {
  let length = 0;
  while (at - length > start && before.charCodeAt(from - length - 1) === after.charCodeAt(at - length - 1)) length++;
  return length;
}
