/**
 * Finds out whether running code may be iterating over a Map or Set that a rollback has reordered. The engine does not
 * show its iterators, so the answer is yes for each collection that the code can reach: from its service, or from a
 * stored object in a variable of a module. Arguments and results are copies, so a call shares no further collections,
 * and each of these roots is searched once in a turn.
 */
import { namedObjects } from "../classes/constants.ts";
import { entryCountOf } from "../objects/key-counts.ts";
import { isStored } from "../objects/mark.ts";
import { isLeaf } from "./new-objects.ts";
import { visitOwnValues } from "./own-image.ts";
import { visitEntries } from "./written-slots.ts";

/** A root that holds more values than this is assumed to reach every collection. */
const maxValues = 500_000;

export class ReachableCollections {
  readonly #byRoot = new Map<object, ReadonlySet<object> | "all">();
  readonly #ofModules: object[] = Array.from(namedObjects(), ([, object]) => object).filter(isStored);

  includes(collection: object, services: readonly object[]): boolean {
    return [this.#ofModules, ...services].some((root) => {
      const reached = this.#byRoot.getOrInsertComputed(root, reachableFrom);
      return reached === "all" || reached.has(collection);
    });
  }
}

function reachableFrom(root: object): ReadonlySet<object> | "all" {
  const reached = new Set([root]);
  let count = 0;
  const visit = (value: unknown): void => {
    count++;
    if (count <= maxValues && typeof value === "object" && value !== null && !isLeaf(value)) reached.add(value);
  };
  // The loop also visits the objects that it adds.
  for (const object of reached) {
    if (entryCountOf(object) > maxValues) return "all";
    visitOwnValues(object, visit);
    visitEntries(object, visit);
    if (count > maxValues) return "all";
  }
  return reached;
}
