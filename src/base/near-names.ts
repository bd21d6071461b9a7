/** Finds the name that somebody probably meant, for messages about names that do not exist. */

/** Returns undefined when no name is similar. */
export function nearestName(given: string, names: Iterable<string>): string | undefined {
  let best: { readonly name: string; readonly distance: number } | undefined;
  let compared = 0;
  for (const name of names) {
    compared++;
    if (compared > maxNames) break;
    if (Math.abs(name.length - given.length) > Math.max(1, Math.floor(name.length / 3))) continue;
    const distance = editDistance(given.toLowerCase(), name.toLowerCase());
    if (best === undefined || distance < best.distance) best = { name, distance };
  }
  return best !== undefined && best.distance <= Math.max(1, Math.floor(best.name.length / 3)) ? best.name : undefined;
}

/** The end of a message that suggests a name. Empty if there is none. */
export function didYouMean(near: string | undefined): string {
  return near === undefined ? "" : `; did you mean ${near}?`;
}

/** The maximum number of names that are compared, because a Map may have millions of keys. */
const maxNames = 10_000;

/** Computes the Damerau-Levenshtein distance, in which two swapped neighbouring letters count as one edit. */
function editDistance(a: string, b: string): number {
  let above: readonly number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const swapped = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? above[j - 2]! + 1 : Infinity;
      next.push(Math.min(row[j]! + 1, next[j - 1]! + 1, row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1), swapped));
    }
    above = row;
    row = next;
  }
  return row[b.length]!;
}
