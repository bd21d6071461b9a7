/**
 * The leaf set of Pastry (Rowstron and Druschel, Middleware 2001, section 2.2): the nodes whose keys are nearest to
 * this node's own, the same number on either side. A value inside a service's state; it sends nothing.
 */
import { distance, isBetween, isUpTo, type Key } from "./key.ts";
import type { Place } from "./overlay.ts";

/**
 * The nodes whose keys are nearest to a node's own, the same number on either side: for overlays like Pastry. A value in a service's state; it sends
 * nothing.
 * @example
 * const place = (name: string): Place => ({
 *   key: keyOf(name),
 *   ref: ref(`${name}/overlay`),
 * });
 * const leaves = new LeafSet(place("ann"), 4);
 * leaves.add(place("ben"));
 * console.log(leaves.nearest(keyOf("apples")).ref.address);
 */
export class LeafSet<T = unknown> {
  /** The node to which the set belongs. */
  readonly own: Place<T>;
  /** The largest number of nodes on each side. */
  readonly side: number;
  /** The nodes counter-clockwise, the nearest first. In a ring of few nodes, a node may be on both sides. */
  before: readonly Place<T>[] = [];
  /** The nodes clockwise, the nearest first. */
  after: readonly Place<T>[] = [];

  constructor(own: Place<T>, side: number) {
    this.own = own;
    this.side = side;
  }

  /** Returns whether anything changed. */
  add(place: Place<T>): boolean {
    if (place.key === this.own.key) return false;
    const before = inserted(this.before, place, this.side, (key, than) => isBetween(than, key, this.own.key));
    const after = inserted(this.after, place, this.side, (key, than) => isBetween(this.own.key, key, than));
    if (before !== undefined) this.before = before;
    if (after !== undefined) this.after = after;
    return before !== undefined || after !== undefined;
  }

  /** Returns whether the node was in the set. */
  remove(key: Key): boolean {
    const has = this.has(key);
    if (has) {
      this.before = this.before.filter((place) => place.key !== key);
      this.after = this.after.filter((place) => place.key !== key);
    }
    return has;
  }

  /** Whether a node with this key is in the set. */
  has(key: Key): boolean {
    return this.before.some((place) => place.key === key) || this.after.some((place) => place.key === key);
  }

  /** All nodes of the set, each once, without this one. */
  get members(): readonly Place<T>[] {
    return [...this.before, ...this.after.filter(({ key }) => !this.before.some((place) => place.key === key))];
  }

  /** Those of `places` that would be in the set if all of them were added. */
  missing(places: readonly Place<T>[]): readonly Place<T>[] {
    if (places.every(({ key }) => this.has(key))) return [];
    const all = new LeafSet(this.own, this.side);
    for (const place of [...this.members, ...places]) all.add(place);
    return all.members.filter(({ key }) => !this.has(key));
  }

  /** Whether `key` lies between nodes of the set. Then the nearest node to it is one of them. */
  covers(key: Key): boolean {
    const first = this.before.at(-1);
    const last = this.after.at(-1);
    // If the two sides meet, the set covers the whole ring.
    if (first === undefined || last === undefined || this.after.some((place) => place.key === first.key)) return true;
    return key === first.key || isUpTo(first.key, key, last.key);
  }

  /** The node nearest to `key`, which may be this one. If two are equally near, the one with the smaller key. */
  nearest(key: Key): Place<T> {
    return nearestOf([this.own, ...this.members], key)!;
  }
}

/**
 * The place that is nearest to a key. If two are equally near, the one with the smaller key, so that all nodes agree. Undefined if there are no
 * places.
 * @example
 * const places = ["ann", "ben"].map(
 *   (name): Place => ({ key: keyOf(name), ref: ref(`${name}/overlay`) }),
 * );
 * const owner = nearestOf(places, keyOf("apples"));
 */
export function nearestOf<T>(places: readonly Place<T>[], key: Key): Place<T> | undefined {
  // The nearest is one of the two places that the key lies between. Comparing strings is much faster than calculating
  // distances.
  let below = places[0];
  let above = places[0];
  for (const place of places) {
    if (place.key === key) return place;
    if (isBetween(below!.key, place.key, key)) below = place;
    if (isBetween(key, place.key, above!.key)) above = place;
  }
  if (below === above) return below;
  const down = distance(below!.key, key);
  const up = distance(above!.key, key);
  return down < up || (down === up && below!.key < above!.key) ? below : above;
}

/** Returns undefined if the place changes nothing. */
function inserted<T>(
  side: readonly Place<T>[],
  place: Place<T>,
  max: number,
  isNearer: (key: Key, than: Key) => boolean,
): readonly Place<T>[] | undefined {
  if (side.some(({ key }) => key === place.key)) return undefined;
  const at = side.findIndex(({ key }) => isNearer(place.key, key));
  const index = at < 0 ? side.length : at;
  if (index >= max) return undefined;
  return [...side.slice(0, index), place, ...side.slice(index)].slice(0, max);
}
