/**
 * Describes an outermost async function as a whole, for the comparison with its other versions (async/matching/). The
 * *flow* is stored with the function's frames. The *hints* are only needed of the version that runs. base/frame-class.ts
 * explains both. They have no influence on the compiled steps.
 */
import type {
  AwaitHints,
  FlowAwait,
  FlowBlock,
  FlowHints,
  FunctionFlow,
  InitialValue,
} from "../../base/frame-class.ts";
import { forEachChild, isFunction, isLoop, type Node, someChild } from "../text/ast.ts";
import { isDurable } from "./async-storage.ts";
import { awaitedBy, outlineOf, withoutTimeLimits } from "./await-calls.ts";
import type { AwaitSites, OpenBlock } from "./await-sites.ts";
import { CodeTerms } from "./code-terms.ts";
import { FlowPoints } from "./flow-points.ts";
import { changingUses, firstValueAt } from "./initial-values.ts";
import type { Slot } from "./step-text.ts";
import type { Variables } from "./variables.ts";

/** An await at which a frame can be stored. */
export interface ResumePoint {
  readonly at: number;
  readonly node: Node;
  readonly kept: readonly Slot[];
}

/** The methods of a class, each with the hash of its text. */
export type HashedMethods = ReadonlyMap<string, { readonly node: Node; readonly hash: () => string }>;

export class FlowWriter {
  readonly #variables: Variables;
  readonly #sites: AwaitSites;
  readonly #terms: CodeTerms;
  readonly #points: FlowPoints;
  readonly #text: Pick<FlowHints, "words" | "text">;
  readonly #awaits: FlowAwait[] = [];
  readonly #hints: AwaitHints[] = [];

  constructor(outermost: Node, variables: Variables, sites: AwaitSites) {
    this.#variables = variables;
    this.#sites = sites;
    this.#terms = new CodeTerms(variables);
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
    this.#awaits.push({
      inner,
      at,
      point: this.#points.indexes.get(node)!,
      call: terms.ofCall(awaited),
      blocks: blocks.map((block) => this.#describeBlock(block.node, node)),
      conditions: this.#points.conditions.get(node)!,
      variables: visible.map(([each, content]) => (content.endsWith("?") ? ~terms.indexOf(each) : terms.indexOf(each))),
      ...(withoutTimeLimits(awaited) !== awaited && { limited: terms.withTimeLimits(awaited) }),
      ...(values.length > 0 && { values }),
    });
    const forms = [...new Set([awaited, withoutTimeLimits(awaited)])];
    const structure = (each: Node): string => this.#sites.structure(each);
    this.#hints.push({
      expressions: forms.map(structure),
      calls: forms.map((each) => outlineOf(each, structure)),
      blocks: blocks.map(({ kind }) => kind),
      initial: this.#initialValues(node, blocks),
    });
  }

  flow(name: string, hash: string, methods: HashedMethods): FunctionFlow {
    const { names } = this.#terms;
    const others = [...methods].filter(([each]) => each !== name);
    const called = others.filter(([each]) => names.includes(`${each}()`));
    const siblings = others.filter(([, { node }]) => isDurable(node));
    return {
      names,
      points: this.#points.points,
      awaits: this.#awaits,
      callees: Object.fromEntries(called.map(([each, method]) => [`${each}()`, method.hash()])),
      siblings: siblings.map(([each]) => each).sort(),
      twins: siblings.flatMap(([each, method]) => (method.hash() === hash ? [each] : [])),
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

  #initialValues(node: Node, blocks: readonly OpenBlock[]): InitialValue[] {
    const variables = this.#variables;
    return [...this.#sites.variablesAt(node)].flatMap(([variable, content]) => {
      const literal = content.endsWith("?") ? undefined : firstValueAt(node, variable, variables);
      if (literal === undefined) return [];
      const changes = changingUses(variable, literal, variables);
      const changesIn = (loop: Node): boolean => changes.some((use) => variables.isWithin(use.node, loop));
      const loops = blocks.flatMap(({ node: block }, index) =>
        isLoop(block) && changesIn(block) && !variables.isWithin(variable.declaration, block["body"]) ? [index] : [],
      );
      return [{ ...literal, content, loops }];
    });
  }
}

function hasReturn(node: Node): boolean {
  return node.type === "ReturnStatement" || (!isFunction(node) && someChild(node, hasReturn));
}
