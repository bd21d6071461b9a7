/**
 * Finds the paths of objects in a graph that changes: `auction.lots["x"].bids[0]`, `bank.#secret`. For each object it
 * remembers a few parents that refer to it, and checks those links when the path is requested. A path through the
 * fields of a service wins over one through a call or a timer. Iterative everywhere, because a graph may be a chain of
 * a million objects.
 */
import { isDense } from "../../codec/built-in.ts";
import { fieldText } from "../format/field-text.ts";
import { classNameOf, fieldsOf, isArrayKey, keyText } from "../format/view.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import { isFrame } from "../../async/suspended-calls.ts";
import { DeferredState, NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";

/** A link from a container to a child: a field, a key or index, or an item of a Set. */
export type GraphStep =
  | { readonly kind: "field"; readonly key: string }
  | { readonly kind: "key" | "keyOf" | "index" | "item"; readonly key: unknown };

interface Link {
  readonly container: object;
  readonly step: GraphStep;
}

/** Longer paths are cut at their beginning. */
const maxSteps = 24;
/** The search for a path gives up after this many objects. */
const maxSearched = 500;
/** An object with twice as many links is cut back to this number. */
const keptLinks = 4;

const internalClasses = [NodeState, DurablePromise, ReplyState, DeferredState, TimerState];

export class GraphPaths {
  readonly #links = new Map<object, Link[]>();
  readonly #names = new Map<object, string>();
  readonly #allNames = new Set<string>();

  /** Gives an object a name. Paths begin at named objects. */
  name(object: object, name: string): void {
    this.#names.set(object, name);
    this.#allNames.add(name);
  }

  /** Releases an object that has left the graph for good. `hasName` still knows its name. */
  forget(object: object): void {
    this.#links.delete(object);
    this.#names.delete(object);
  }

  hasName(name: string): boolean {
    return this.#allNames.has(name);
  }

  /** Notes the links below `root` breadth first, so that each object gets its shortest path. */
  spread(root: object): void {
    const seen = new Set([root]);
    // The loop also visits the objects that it adds.
    for (const container of seen)
      eachChild(container, (step, child) => {
        this.note(container, step, child);
        seen.add(child);
      });
  }

  /** Remembers this link to `child`. */
  note(container: object, step: GraphStep, child: unknown): void {
    if (typeof child !== "object" || child === null || this.#names.has(child)) return;
    const link = { container, step };
    const links = this.#links.get(child);
    if (links === undefined) return void this.#links.set(child, [link]);
    if (
      links.some((each) => each.container === container && each.step.kind === step.kind && each.step.key === step.key)
    )
      return;
    if (links.length < 2 * keptLinks) links.push(link);
    else this.#links.set(child, [...this.#bestLinks(child, links), link]);
  }

  /** Objects that have become garbage still refer to their children, so links from a service's data come first. */
  #bestLinks(child: object, links: readonly Link[]): Link[] {
    const valid = links.filter((link) => isAt(link, child));
    const fromData = valid.filter(({ container }) => !isInternal(container) && this.#search(container, false).name);
    return [...new Set([...fromData, ...valid.reverse()])].slice(0, keptLinks);
  }

  /** The containers that have referred to an object, as far as they are remembered. */
  parentsOf(object: object): object[] {
    return (this.#links.get(object) ?? []).map(({ container }) => container);
  }

  /** The path of an object. It begins with a class in parentheses if the known links do not lead to a named object. */
  of(object: object): string {
    return this.locate(object).path;
  }

  /** The path of an object, and the name with which it begins. Names may contain dots, so the path alone does not tell. */
  locate(object: object): { readonly path: string; readonly name?: string } {
    const inData = this.#search(object, false);
    const { name, links } = inData.name === undefined ? this.#search(object, true) : inData;
    const steps = links.slice(0, maxSteps).map(({ step }) => stepText(step));
    const top = links.at(-1)?.container ?? object;
    const start = links.length > maxSteps ? "…" : (name ?? `(${classNameOf(top) ?? "object"})`);
    return { path: start + steps.reverse().join(""), ...(name !== undefined && { name }) };
  }

  /**
   * Searches depth first for the links from an object up to a named one. If there is none, it returns the first dead
   * end.
   */
  #search(object: object, passesInternals: boolean): { readonly name?: string; readonly links: readonly Link[] } {
    const links: Link[] = [];
    const seen = new Set([object]);
    let deadEnd: Link[] | undefined;
    while (seen.size < maxSearched) {
      const at = links.at(-1)?.container ?? object;
      const name = this.#names.get(at);
      if (name !== undefined) return { name, links };
      const isOpen = (link: Link): boolean =>
        !seen.has(link.container) && (passesInternals || !isInternal(link.container)) && isAt(link, at);
      const next = this.#links.get(at)?.find(isOpen);
      if (next !== undefined) {
        seen.add(next.container);
        links.push(next);
        continue;
      }
      deadEnd ??= links.slice();
      if (links.pop() === undefined) break;
    }
    return { links: deadEnd ?? links };
  }
}

/** Whether this is one of the objects in which the node keeps its work. */
export function isInternal(object: object): boolean {
  return internalClasses.some((type) => object instanceof type) || isFrame(object);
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

function isAt({ container, step }: Link, child: object): boolean {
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
      if (Object.getOwnPropertyDescriptor(container, step.key)?.value === child) return true;
      return fieldsOf(container).some(([name, value]) => name === step.key && value === child);
  }
}
