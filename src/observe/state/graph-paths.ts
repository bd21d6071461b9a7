/**
 * Finds the paths of objects in a graph that changes: `auction.lots["x"].bids[0]`, `bank.#secret`. For each object it
 * remembers one parent that refers to it, and checks that link when the path is requested. Iterative everywhere, because a
 * graph may be a chain of a million objects.
 */
import { isDense } from "../../codec/built-in.ts";
import { fieldText } from "../format/field-text.ts";
import { classNameOf, fieldsOf, isArrayKey, keyText } from "../format/view.ts";

/** A link from a container to a child: a field, a key or index, or an item of a Set. */
export type GraphStep =
  | { readonly kind: "field"; readonly key: string }
  | { readonly kind: "key" | "keyOf" | "index" | "item"; readonly key: unknown };

interface Visit {
  readonly container: object;
  readonly step: GraphStep;
}

/** Longer paths are cut at their beginning. */
const maxSteps = 24;

export class GraphPaths {
  readonly #visits = new Map<object, Visit>();
  readonly #names = new Map<object, string>();
  readonly #allNames = new Set<string>();

  /** Gives an object a name. Paths begin at named objects. */
  name(object: object, name: string): void {
    this.#names.set(object, name);
    this.#allNames.add(name);
  }

  /** Releases an object that has left the graph for good. `hasName` still knows its name. */
  forget(object: object): void {
    this.#visits.delete(object);
    this.#names.delete(object);
  }

  hasName(name: string): boolean {
    return this.#allNames.has(name);
  }

  /** Notes the links below `root` breadth first, so that each object gets its shortest path. */
  spread(root: object): void {
    const queue: object[] = [root];
    const seen = new Set<object>(queue);
    for (let at = 0; at < queue.length; at++) {
      const container = queue[at]!;
      eachChild(container, (step, child) => {
        if (seen.has(child)) return;
        seen.add(child);
        this.note(container, step, child);
        queue.push(child);
      });
    }
  }

  /** Remembers this link to `child`, unless a known link still leads to a named object. */
  note(container: object, step: GraphStep, child: unknown): void {
    if (typeof child !== "object" || child === null) return;
    const known = this.#visits.get(child);
    if (known === undefined || !this.#isAnchored(child)) this.#visits.set(child, { container, step });
  }

  /**
   * Whether the known links lead from the object to a named one. After `maxSteps` steps without a cycle, they are
   * assumed to.
   */
  #isAnchored(object: object): boolean {
    const passed: object[] = [];
    let at = object;
    while (passed.length < maxSteps) {
      if (this.#names.has(at)) return true;
      const visit = this.#visits.get(at);
      if (visit === undefined || passed.includes(at) || !isAt(visit, at)) return false;
      passed.push(at);
      at = visit.container;
    }
    return true;
  }

  /** The path of an object. It begins with a class in parentheses if the known links do not lead to a named object. */
  of(object: object): string {
    return this.locate(object).path;
  }

  /** The path of an object, and the name with which it begins. Names may contain dots, so the path alone does not tell. */
  locate(object: object): { readonly path: string; readonly name?: string } {
    const steps: string[] = [];
    const passed: object[] = [];
    let at = object;
    for (;;) {
      const name = this.#names.get(at);
      if (name !== undefined) return { path: name + steps.reverse().join(""), name };
      const visit = this.#visits.get(at);
      passed.push(at);
      if (visit === undefined || passed.includes(visit.container) || !isAt(visit, at))
        return { path: `(${classNameOf(at) ?? "object"})${steps.reverse().join("")}` };
      if (steps.length === maxSteps) return { path: `…${steps.reverse().join("")}` };
      steps.push(stepText(visit.step));
      at = visit.container;
    }
  }
}

export function stepText(step: GraphStep): string {
  switch (step.kind) {
    case "field":
      return fieldText(step.key);
    case "item":
      return `.(item)`;
    case "index":
      return `[${String(step.key)}]`;
    case "keyOf":
      return `.(key)`;
    default:
      return `[${keyText(step.key)}]`;
  }
}

/** Visits the objects to which a container refers, each with its link. */
export function eachChild(container: object, visit: (step: GraphStep, child: object) => void): void {
  const give = (kind: GraphStep["kind"], key: unknown, value: unknown): void => {
    if (typeof value === "object" && value !== null) visit({ kind, key } as GraphStep, value);
  };
  if (container instanceof Map) {
    for (const [key, value] of Map.prototype.entries.call(container)) {
      give("key", key, value);
      give("keyOf", key, key);
    }
    return;
  }
  if (container instanceof Set) {
    for (const value of Set.prototype.values.call(container)) give("item", "", value);
    return;
  }
  if (ArrayBuffer.isView(container)) {
    give("field", "buffer", container.buffer);
    return;
  }
  const isArray = Array.isArray(container);
  if (isArray && isDense(container, Object.getOwnPropertyNames(container))) {
    for (let i = 0; i < container.length; i++) give("index", i, container[i]);
    return;
  }
  // Not by index: an array with holes may be long and almost empty.
  for (const [name, value] of fieldsOf(container))
    if (isArray && isArrayKey(name)) give("index", Number(name), value);
    else give("field", name, value);
}

function isAt({ container, step }: Visit, child: object): boolean {
  switch (step.kind) {
    case "index":
      return (container as unknown[])[step.key as number] === child;
    case "key":
      return Map.prototype.get.call(container as Map<unknown, unknown>, step.key) === child;
    case "keyOf":
      return Map.prototype.has.call(container as Map<unknown, unknown>, child);
    case "item":
      return Set.prototype.has.call(container as Set<unknown>, child);
    default:
      if (ArrayBuffer.isView(container)) return container.buffer === child;
      return fieldsOf(container).some(([name, value]) => name === step.key && value === child);
  }
}
