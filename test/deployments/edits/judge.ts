/**
 * Says what a call must do, without any code of MaceKen. It interprets the syntax tree, and can continue at the same statement of another
 * version. `nativeLog` has the engine run the text, which checks the interpreter itself.
 */
import {
  allStatements,
  argument,
  type Block,
  callees,
  declaredBy,
  hasStep,
  items,
  maxAttempts,
  type Statement,
  type Step,
  textOf,
  type Workflow,
} from "./workflow.ts";

export interface Inputs {
  readonly flags: readonly boolean[];
  /** The steps that fail, by their position in the call. */
  readonly failures: readonly number[];
}

type Completion = "normal" | "return" | "throw";
type Execution = Generator<number, Completion>;
type Of<Kind> = Extract<Statement, { kind: Kind }>;

export class JudgedCall {
  readonly log: string[] = [];
  /** The statements of the steps that have begun. */
  readonly steps: number[] = [];
  /** The statement at which the call waits. Undefined at its end. */
  waitsAt: number | undefined;
  readonly #inputs: Inputs;
  readonly #values = new Map<number | undefined, unknown>([[0, argument]]);
  readonly #newVariables = new Set<number>();
  readonly #rounds = new Map<number, number>();
  /** What each running `finally` block has interrupted. */
  readonly #pending = new Map<number, Completion>();
  /** While this is set, nothing runs: the interpreter walks to that statement. */
  #sought: number | undefined;
  #execution: Execution;

  constructor(workflow: Workflow, inputs: Inputs) {
    this.#inputs = inputs;
    this.#execution = this.#block(workflow.body);
    this.advance(1);
  }

  /** Lets so many steps end. */
  advance(count = Infinity): this {
    for (let i = 0; i < count; i++) {
      const { done, value } = this.#execution.next();
      this.waitsAt = done ? undefined : value;
      if (!done) continue;
      if (value !== undefined) this.log.push(value === "throw" ? "failed" : "done");
      break;
    }
    return this;
  }

  continueIn(workflow: Workflow): void {
    this.#sought = this.waitsAt;
    this.#newVariables.clear();
    this.#execution = this.#block(workflow.body);
    this.advance(1);
  }

  /** Whether the block runs, or leads to the sought statement. */
  #enters(block: Block | undefined, condition = true): block is Block {
    return block !== undefined && (this.#sought === undefined ? condition : hasStep(block, this.#sought));
  }

  #write(words: readonly unknown[], reads: readonly number[] = []): void {
    this.log.push([...words, ...reads.map((variable) => this.#values.get(variable))].join(" "));
  }

  *#block(block: Block): Execution {
    let completion: Completion = "normal";
    for (const statement of block) {
      if (completion !== "normal") break;
      if (this.#enters([statement])) completion = yield* this.#statement(statement);
      else this.#skip(statement);
    }
    for (const statement of block) this.#values.delete(declaredBy(statement));
    return completion;
  }

  /** A variable that the call has not stored gets its literal, unless the call may have missed a change of it. */
  #skip(statement: Statement): void {
    if (statement.kind === "let" && !this.#values.has(statement.variable)) {
      this.#values.set(statement.variable, statement.value);
      this.#newVariables.add(statement.variable);
    }
    for (const each of allStatements([statement]))
      if (each.kind === "increment" && this.#newVariables.has(each.variable)) this.#values.delete(each.variable);
  }

  *#statement(statement: Statement): Execution {
    switch (statement.kind) {
      case "step":
        return yield* this.#step(statement);
      case "loop":
        return yield* this.#loop(statement);
      case "retry":
        return yield* this.#retry(statement);
      case "try":
        return yield* this.#try(statement);
      case "if": {
        const { flag, isNegated, body, otherwise } = statement;
        const holds = Boolean(this.#inputs.flags[flag]) !== isNegated;
        return yield* this.#block(this.#enters(body, holds) ? body : otherwise);
      }
      case "return":
        return "return";
      case "note":
        this.#write([statement.id], statement.reads);
        return "normal";
      case "let":
        this.#values.set(statement.variable, statement.value);
        return "normal";
      case "increment":
        this.#values.set(statement.variable, (this.#values.get(statement.variable) as number) + 1);
        return "normal";
    }
  }

  *#step({ id, callee, label, reads, result }: Step): Execution {
    if (this.#sought === undefined) {
      this.#write(label === undefined ? [callee] : [callee, label], reads);
      this.steps.push(id);
    }
    this.#sought = undefined;
    yield id;
    const position = this.steps.length - 1;
    if (this.#inputs.failures.includes(position)) return "throw";
    if (result !== undefined) this.#values.set(result, `r${position}`);
    if (label === undefined) this.#write([id]);
    return "normal";
  }

  *#loop({ id, form, variable, body }: Of<"loop">): Execution {
    let completion: Completion = "normal";
    for (let round = this.#rounds.get(id) ?? 0; round < items.length && completion === "normal"; round++) {
      this.#rounds.set(id, round);
      this.#values.set(variable, form === "of" ? items[round] : round);
      completion = yield* this.#block(body);
    }
    this.#rounds.delete(id);
    return completion;
  }

  /** The try that a call has begun before the loop was there counts as its first. */
  *#retry({ body }: Of<"retry">): Execution {
    for (let attempt = 1; ; attempt++) {
      const completion = yield* this.#block(body);
      if (completion !== "throw" || attempt === maxAttempts) return completion;
      this.#write(["attempt", attempt]);
    }
  }

  *#try({ id, body, handler, rethrows, finalizer = [] }: Of<"try">): Execution {
    let completion = this.#pending.get(id) ?? "normal";
    if (this.#enters(body)) completion = yield* this.#block(body);
    if (this.#enters(handler, completion === "throw")) {
      completion = yield* this.#block(handler);
      if (rethrows && completion === "normal") completion = "throw";
    }
    this.#pending.set(id, completion);
    const last = yield* this.#block(finalizer);
    this.#pending.delete(id);
    return last === "normal" ? completion : last;
  }
}

export async function nativeLog(workflow: Workflow, { flags, failures }: Inputs): Promise<string[]> {
  const log: string[] = [];
  const note = (...words: unknown[]): void => void log.push(words.join(" "));
  const service = new Function(`return new class { ${textOf(workflow)} }`)();
  Object.assign(service, {
    flags,
    items,
    options: [],
    note,
    turn: { within: (_: string, promise: unknown) => promise },
  });
  let count = 0;
  for (const callee of callees)
    service[callee] = async (...values: unknown[]) => {
      note(callee, ...values);
      const position = count++;
      if (failures.includes(position)) throw new Error("no");
      return `r${position}`;
    };
  await service[workflow.name](argument).then(
    () => note("done"),
    () => note("failed"),
  );
  return log;
}
