/** Draws an async method with branches, loops, `try` statements, equal awaits, and variables that outlive awaits. */
import type { Random } from "../../lib/random.ts";
import { type Block, callees, declaredBy, type Statement, type Step, type Workflow } from "./workflow.ts";

export const flagCount = 3;

export class Author {
  readonly random: Random;
  readonly workflow: Workflow;
  readonly #counters = new Set<number>();

  constructor(random: Random, workflow: Workflow) {
    this.random = random;
    this.workflow = workflow;
  }

  id(): number {
    return ++this.workflow.lastId;
  }

  variable(word: string): number {
    return this.workflow.variableNames.push(`${word}${this.id()}`) - 1;
  }

  step(visible: readonly number[] = []): Step {
    const id = this.id();
    const reads = visible.filter(() => this.random.chance(30));
    return { kind: "step", id, callee: this.random.from(callees.slice(0, -1)), label: `s${id}`, reads };
  }

  note(visible: readonly number[] = []): Statement {
    const reads = visible.filter(() => this.random.chance(60));
    return { kind: "note", id: this.id(), reads, usesClosure: reads.length > 0 && this.random.chance(20) };
  }

  tryAround(body: Block, visible: readonly number[] = []): Statement {
    const { random } = this;
    const cleanUp = (): Block => [...(random.chance(40) ? [this.step(visible)] : []), this.note(visible)];
    const catches = random.chance(70);
    return {
      kind: "try",
      id: this.id(),
      body,
      ...(catches && { handler: cleanUp(), rethrows: random.chance(30) }),
      ...((!catches || random.chance(30)) && { finalizer: cleanUp() }),
    };
  }

  block(outer: readonly number[], depth: number): Block {
    const visible = [...outer];
    const length = depth === 0 ? 3 + this.random.below(3) : 1 + this.random.below(2);
    const block = Array.from({ length }, () => {
      const statement = this.#statement(visible, depth);
      const declared = declaredBy(statement);
      if (declared !== undefined) visible.push(declared);
      return statement;
    });
    if (depth === 0 && this.random.chance(40)) return [...block, this.#branch(visible, depth)];
    return this.random.chance(60) ? [...block, this.note(visible)] : block;
  }

  #statement(visible: readonly number[], depth: number): Statement {
    const { random } = this;
    const choice = random.below(depth < 2 ? 13 : 8);
    if (choice < 3) return { ...this.step(visible), hasTimeout: random.chance(20) };
    if (choice < 6) return { ...this.step(visible), result: this.variable("result") };
    if (choice === 6) return this.#pause();
    if (choice === 7) return this.#count(visible);
    if (choice === 8) return this.#branch(visible, depth);
    if (choice < 11) return this.tryAround(this.block(visible, depth + 1), visible);
    const variable = this.variable("item");
    const body = this.block([...visible, variable], depth + 1);
    return { kind: "loop", id: this.id(), form: random.chance(65) ? "of" : "count", variable, body };
  }

  #pause(): Step {
    return { kind: "step", id: this.id(), callee: "pause", reads: [] };
  }

  #count(visible: readonly number[]): Statement {
    const counter = visible.find((variable) => this.#counters.has(variable));
    if (counter !== undefined) return { kind: "increment", variable: counter };
    const variable = this.variable("count");
    this.#counters.add(variable);
    return { kind: "let", variable, value: 0 };
  }

  #branch(visible: readonly number[], depth: number): Statement {
    const { random } = this;
    const pauses = random.chance(60);
    const branch = (): Block => [...(pauses ? [this.#pause()] : []), ...this.block(visible, depth + 1)];
    const [body, otherwise] = [branch(), branch()];
    if (random.chance(15)) body.push({ kind: "return" });
    return { kind: "if", flag: random.below(flagCount), isNegated: random.chance(30), body, otherwise };
  }
}

export function drawWorkflow(random: Random): Workflow {
  const workflow: Workflow = { name: "work", variableNames: ["what"], lastId: 0, body: [] };
  workflow.body = new Author(random, workflow).block([0], 0);
  return workflow;
}
