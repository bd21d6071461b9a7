/**
 * Knows the objects that variables of modules and static fields reach. Nothing reports changes of these objects, so the
 * search is repeated when a module has loaded, and otherwise at doubling intervals. Minified modules do not register their variables.
 */
import { builtInOf } from "../../codec/built-in.ts";
import { visitChildren } from "../classes/children.ts";
import { classOfInstance } from "../classes/class-registry.ts";
import { moduleCount, namedObjects } from "../classes/constants.ts";
import { isStored } from "../objects/mark.ts";
import { isLeaf } from "../rollback/new-objects.ts";

/** The search is breadth-first, and ends with this many objects. */
const maxObjects = 100_000;

export class ModuleObjects {
  #objects = new WeakSet<object>();
  #moduleCount = 0;
  #questionCount = 0;
  #nextSearch = 0;

  has(object: object): boolean {
    this.#questionCount++;
    if (this.#questionCount >= this.#nextSearch || this.#moduleCount !== moduleCount()) {
      this.#objects = new WeakSet(search());
      this.#moduleCount = moduleCount();
      this.#nextSearch = 2 * this.#questionCount;
    }
    return this.#objects.has(object);
  }
}

function search(): Set<object> {
  const found = new Set<object>();
  const visit = (value: unknown): void => {
    if (typeof value !== "object" || value === null || found.size === maxObjects) return;
    if (isStored(value) || isLeaf(value)) return;
    if (builtInOf(value) !== undefined || classOfInstance(value) !== undefined) found.add(value);
  };
  for (const [, object] of namedObjects()) visit(object);
  // The loop also visits the objects that it adds.
  for (const object of found) {
    if (found.size === maxObjects) break;
    try {
      visitChildren(object, visit);
    } catch {
      // An object that only has the prototype of its class cannot be read, and no key can store it.
    }
  }
  return found;
}
