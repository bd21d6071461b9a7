/**
 * Finds what a turn has changed in a key, by comparing the key's first 1,000 values before and after it. The write
 * barrier knows the changed objects too, but not the paths that lead to them.
 */
import { fieldsIn, type Hides, maxMembers, type Members, firstMembers } from "./history-values.ts";

/** The walk ends at this many collections that do not fit, because each costs as much as all other values. */
const maxOversized = 4;

/** An object as it was before the turn. */
interface Seen {
  readonly object: object;
  readonly parent: Seen | undefined;
  readonly members: Members | string;
  /** How many of its members are compared. */
  count: number;
  /** By the position of the member. */
  readonly children: (Seen | undefined)[];
}

export interface FieldChange {
  /** Such as `parcel.place`. */
  readonly path: string;
  /** Undefined if the field was deleted. */
  readonly value: unknown;
  /** Whether the rules hide this path. */
  readonly isSecret: boolean;
}

export class FieldSnapshot {
  /** Whether the key has more values than are compared. */
  isPartial = false;
  readonly #root: Seen;
  readonly #hides: Hides;

  /** Walks breadth first. A collection that does not fit comes last, so that it does not crowd out the small fields. */
  constructor(service: object, hides: Hides) {
    this.#hides = hides;
    this.#root = { object: service, parent: undefined, members: fieldsIn(service), count: 0, children: [] };
    const queue: [parent: Seen, position: number][] = [];
    const oversized: Seen[] = [];
    let room = maxMembers;
    const take = (seen: Seen): void => {
      const values = valuesOf(seen);
      seen.count = Math.min(values.length, room);
      room -= seen.count;
      this.isPartial ||= seen.count < values.length;
      for (let at = 0; at < seen.count; at++) if (isNewObject(values[at], seen)) queue.push([seen, at]);
    };
    take(this.#root);
    // The loop also visits the objects that it adds.
    for (const [parent, at] of queue) {
      const object = valuesOf(parent)[at] as object;
      const seen: Seen = { object, parent, members: firstMembers(object), count: 0, children: [] };
      parent.children[at] = seen;
      if (valuesOf(seen).length <= room) take(seen);
      else oversized.push(seen);
      if (oversized.length === maxOversized) break;
    }
    for (const seen of oversized) take(seen);
  }

  get service(): object {
    return this.#root.object;
  }

  /** With `areHidden`, no path names an entry that has come or gone, because that name may be the secret. */
  findChanges(areHidden: boolean): FieldChange[] {
    const changes: FieldChange[] = [];
    this.#compare(this.#root, "", areHidden, changes);
    return changes;
  }

  /** Adds the changes below an object. Returns true if the object has to be reported as a whole instead. */
  #compare(seen: Seen, prefix: string, areHidden: boolean, changes: FieldChange[]): boolean {
    const { object, parent, members: before, count, children } = seen;
    const now = parent === undefined ? fieldsIn(object) : firstMembers(object);
    if (typeof before === "string" || typeof now === "string") return before !== now;
    if (now.names === undefined && now.values.length < before.values.length) return true;
    const firstChange = changes.length;
    const hasSameNames = now.names?.length === before.names?.length && startsWith(now.names, before.names);
    if (!hasSameNames && areHidden && parent !== undefined) return true;
    const positions = hasSameNames ? undefined : new Map(before.names!.map((name, at) => [name, at]));
    const isComplete = count === before.values.length;
    this.isPartial ||= now.values.length > maxMembers;
    for (let at = 0; at < now.values.length; at++) {
      const name = now.names === undefined ? at : now.names[at];
      const earlier = positions === undefined ? at : (positions.get(name) ?? Infinity);
      positions?.delete(name);
      if (earlier >= count && !isComplete) continue;
      const value = now.values[at];
      const isSame = earlier < count && Object.is(value, before.values[earlier]);
      const child = isSame ? children[earlier] : undefined;
      if (isSame && child === undefined) continue;
      const path = prefix + stepOf(name);
      const isSecret = typeof name !== "object" && this.#hides(String(name), path);
      const countBefore = changes.length;
      const isWhole = child === undefined || this.#compare(child, `${path}.`, areHidden, changes);
      if (!isWhole && !(isSecret && changes.length > countBefore)) continue;
      changes.length = countBefore;
      changes.push({ path, value, isSecret });
    }
    if (now.values.length <= maxMembers)
      for (const name of positions?.keys() ?? [])
        changes.push({ path: prefix + stepOf(name), value: undefined, isSecret: false });
    return changes.length > firstChange && !(hasPaths(object, before) && hasPaths(object, now));
  }
}

function valuesOf({ members }: Seen): readonly unknown[] {
  return typeof members === "string" ? [] : members.values;
}

/** Whether the value is an object, and not one of those that lead to it. */
function isNewObject(value: unknown, holder: Seen): boolean {
  if (typeof value !== "object" || value === null) return false;
  for (let seen: Seen | undefined = holder; seen !== undefined; seen = seen.parent)
    if (seen.object === value) return false;
  return true;
}

function startsWith(names: Members["names"], first: Members["names"]): boolean {
  return first === undefined || first.every((name, at) => name === names![at]);
}

/** The elements of a Set, and the entries of a Map whose keys are objects, have no names that a path could show. */
function hasPaths(object: object, { names }: Members): boolean {
  return names === undefined ? Array.isArray(object) : names.every((name) => typeof name !== "object");
}

function stepOf(name: unknown): string {
  return typeof name === "object" ? "" : String(name);
}
