/**
 * Describes an outermost async function as a whole, for the comparison with its other versions (async/matching/). The
 * *flow* is stored with the function's frames. The *hints* are only needed of the version that runs. base/frame-class.ts
 * explains both. They have no influence on the compiled steps.
 */
import {
  type AwaitHints,
  type FlowAwait,
  type FlowBlock,
  type FlowHints,
  type FunctionFlow,
  functionHashOf,
  type InitialValue,
} from "../../base/frame-class.ts";
import { actionsOf, type ReachableCode } from "../actions/function-actions.ts";
import { forEachChild, isFunction, isLoop, type Node, hasReturn } from "../text/ast.ts";
import type { Variable } from "../text/scopes.ts";
import { structureOf } from "../text/structure.ts";
import { isDurable } from "./async-storage.ts";
import { awaitedBy, outlineOf, withoutTimeLimits } from "./await-calls.ts";
import type { AwaitSites } from "./await-sites.ts";
import { CodeTerms, namelessHashOf } from "./code-terms.ts";
import { FlowPoints } from "./flow-points.ts";
import { FirstValues } from "./initial-values.ts";
import type { Slot } from "./step-text.ts";
import type { Variables } from "./variables.ts";
import { inlineHelpers } from "../actions/returned-calls.ts";

/** An await at which a frame can be stored. */
export interface ResumePoint {
  readonly at: number;
  readonly node: Node;
  readonly kept: readonly Slot[];
}

/** The methods of a class or the functions of a module, by name. */
export type NamedFunctions = ReadonlyMap<string, Node>;

/** An awaited call is followed through this many helpers. */
const maxHelperDepth = 3;

const hashes = new WeakMap<Node, string>();

/** The hash in the names of the function's classes of frames. */
export function frameHashOf(fn: Node): string {
  return hashes.getOrInsertComputed(fn, () => functionHashOf(structureOf(fn)));
}

export class FlowWriter {
  readonly #outermost: Node;
  readonly #code: ReachableCode;
  readonly #variables: Variables;
  readonly #sites: AwaitSites;
  readonly #terms: CodeTerms;
  readonly #points: FlowPoints;
  readonly #firstValues: FirstValues;
  readonly #text: Pick<FlowHints, "words" | "text">;
  readonly #awaits: FlowAwait[] = [];
  readonly #hints: AwaitHints[] = [];

  constructor(outermost: Node, variables: Variables, sites: AwaitSites, code: ReachableCode) {
    this.#outermost = outermost;
    this.#code = code;
    this.#firstValues = new FirstValues(variables, code.constants);
    this.#variables = variables;
    this.#sites = sites;
    this.#terms = new CodeTerms(variables);
    this.#terms.addMembers(outermost);
    this.#points = new FlowPoints(outermost, variables, this.#terms);
    this.#text = this.#terms.dictionaryText(outermost);
  }

  /** `inner`: the number in the name of an inner function; 0 for the outermost one. */
  add(inner: number, { at, node, kept }: ResumePoint): void {
    const terms = this.#terms;
    const awaited = awaitedBy(node);
    const blocks = this.#sites.blocksAround(node);
    const visible = [...this.#sites.variablesAt(node)];
    const values = kept.flatMap(({ content }) =>
      "role" in content && !blocks.some((block) => block.node === content.node)
        ? [[this.#sites.hashOf(content.node), terms.of(content.node).term] as const]
        : [],
    );
    const inlined = this.#inlinedForms(awaited);
    this.#awaits.push({
      inner,
      at,
      point: this.#points.indexes.get(node)!,
      call: terms.ofCall(awaited),
      blocks: blocks.map((block) => this.#describeBlock(block.node, node)),
      variables: visible.map(([each, content]) => (content.endsWith("?") ? ~terms.indexOf(each) : terms.indexOf(each))),
      ...(withoutTimeLimits(awaited) !== awaited && { limited: terms.withTimeLimits(awaited) }),
      ...(values.length > 0 && { values }),
      ...(inlined.length > 0 && { inlined }),
    });
    const forms = [...new Set([awaited, withoutTimeLimits(awaited)])];
    const structure = (each: Node): string => this.#sites.structure(each);
    this.#hints.push({
      expressions: forms.map(structure),
      calls: forms.map((each) => outlineOf(each, structure)),
      blocks: blocks.map(({ kind }) => kind),
      initial: visible.flatMap(([variable, content]) => this.#initialValue(variable, content, node) ?? []),
    });
  }

  #inlinedForms(awaited: Node, depth = 0): NonNullable<FlowAwait["inlined"]> {
    const form = inlineHelpers(awaited, this.#outermost, this.#code);
    const outline = (node: Node): string => outlineOf(node, (each) => this.#sites.structure(each));
    if (depth === maxHelperDepth || outline(form) === outline(awaited)) return [];
    const terms = this.#terms;
    terms.addMembers(form);
    return [[terms.of("await", form).term, terms.ofCall(form)], ...this.#inlinedForms(form, depth + 1)];
  }

  flow(name: string, hash: string): FunctionFlow {
    const { methods, functions } = this.#code;
    const { names } = this.#terms;
    const others = [...methods].filter(([each]) => each !== name);
    const ofModule = [...functions].filter(([each]) => this.#variables.free.has(each));
    const called = [...ofModule, ...others].filter(([each]) => names.includes(`${each}()`));
    const siblings = others.filter(([, node]) => isDurable(node));
    return {
      names,
      points: this.#points.points,
      awaits: this.#awaits,
      callees: Object.fromEntries(called.map(([each, method]) => [`${each}()`, namelessHashOf(method)])),
      siblings: siblings.map(([each]) => each).sort(),
      twins: siblings.flatMap(([each, method]) => (frameHashOf(method) === hash ? [each] : [])),
      actions: actionsOf(this.#outermost, this.#points.nodes, this.#code),
    };
  }

  hints(lineOf: (offset: number) => number): FlowHints {
    return { awaits: this.#hints, lines: this.#points.offsets.map(lineOf), ...this.#text };
  }

  #describeBlock(block: Node, inside: Node): FlowBlock {
    const terms = this.#terms;
    const variables = this.#variables;
    if (isFunction(block)) {
      const name: Node | undefined = block["id"] ?? variables.parents.get(block)!["id"];
      return { kind: "fixed", term: terms.of("function", name ?? "").term };
    }
    if (isLoop(block)) {
      const point = this.#points.indexes.get(block)!;
      if (block["right"] !== undefined)
        return { kind: "fixed", term: terms.of(block.type, String(block["await"]), block["right"]).term, point };
      const declared = [...(variables.scopes.get(block)?.variables.values() ?? [])];
      const declares = declared.map((each) => terms.indexOf(each));
      return { kind: "loop", term: [block.type], point, declares };
    }
    if (variables.isWithin(inside, block["handler"])) return { kind: "fixed", term: ["catch"] };
    if (variables.isWithin(inside, block["finalizer"])) {
      const { term } = terms.of("finally", ...this.#jumpsOutOf(block));
      return { kind: "fixed", term, ...(hasReturn(block["block"]) && { returns: true }) };
    }
    if (this.#sites.isOfUsing(block)) return { kind: "fixed", term: ["using"] };
    return { kind: "try", term: [block["finalizer"] === null ? "catch" : "finally"] };
  }

  /** A frame in a `finally` block stores a pending `break` or `continue` by its position among these jumps. */
  #jumpsOutOf(statement: Node): string[] {
    const jumps: string[] = [];
    const visit = (node: Node): void => {
      const target = this.#variables.targets.get(node);
      if (target !== undefined && !this.#variables.isWithin(target, statement))
        jumps.push(`${node.type} ${node["label"]?.name} ${target.type}`);
      // The jumps of an inner `finally` block get their numbers before those that pass through it.
      if (node["finalizer"]) visit(node["finalizer"]);
      forEachChild(node, visit, "finalizer");
    };
    forEachChild(statement, visit, "finalizer");
    return jumps;
  }

  #initialValue(variable: Variable, content: string, node: Node): InitialValue | undefined {
    const variables = this.#variables;
    const first = this.#firstValues.at(node, variable);
    if (first === undefined) return undefined;
    const dependsOnIteration = (loop: Node): boolean =>
      [...first.sources].some(
        ([{ declaration }, changes]) =>
          !variables.isWithin(declaration, loop["body"]) && changes.some((use) => variables.isWithin(use.node, loop)),
      );
    const blocks = this.#sites.blocksAround(node).map((block) => block.node);
    const loops = blocks.flatMap((block, index) => (isLoop(block) && dependsOnIteration(block) ? [index] : []));
    const head = blocks.indexOf(variable.scope.node);
    return {
      ...first.literal,
      content,
      loops,
      ...(head >= 0 && { head }),
      ...(first.isAssigned && { isAssigned: true }),
    };
  }
}
