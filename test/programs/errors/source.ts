/**
 * Writes the methods of a program as the text of one class, so that the real compiler meets its blocks and jumps.
 * In each method, `c` is the ID of the call, and `s` the end of its steps' IDs. Lines that only write entries begin with `this.note`.
 */
import type { Effect, Helper, Later, Message, Method, Program, Script, Step, Wait } from "./program.ts";

export interface Source {
  readonly text: string;
  /** The methods that are messages, each with whether it is refused. */
  readonly messages: ReadonlyMap<string, boolean>;
  /** The ID of each job, by its position in the history. */
  readonly jobs: ReadonlyMap<number, string>;
}

/** Where a step stands. */
interface Scope {
  readonly isSync: boolean;
  readonly depth: number;
  /** The variable that has the end of the IDs. */
  readonly suffix: string;
  /** The variable of the innermost `catch` block. */
  readonly error?: string;
  readonly isInLoop?: true;
  /** The step runs when a `using` ends, where it may only change the state and start tasks. */
  readonly isDisposal?: true;
}

/** An expression, with the lines that must come before it, and the text of its `Operand`s. */
interface Expression {
  readonly notes: readonly string[];
  readonly text: string;
  readonly operands: readonly string[];
}

const indented = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);

function note(what: string, id: string, depth: number, facts?: string): string {
  return `this.note("${what}", c, ${id}, ${depth}${facts === undefined ? "" : `, { ${facts} }`});`;
}

export function sourceOf({ history }: Program): Source {
  const writer = new Writer();
  const jobs = new Map<number, string>();
  for (const [index, event] of history.entries()) {
    if (event.op !== "job") continue;
    const number = writer.next();
    writer.messages.set(writer.method(number, event), false);
    jobs.set(index, String(number));
  }
  const text = ["class Generated extends Flow {", ...indented(writer.methods), "}"].join("\n");
  return { text, messages: writer.messages, jobs };
}

/** The text for people. The outermost `try` of each method only writes an entry, too. */
export function withoutNotes(text: string): string[] {
  return text.split("\n").filter((line) => !/^ *(this\.note|const s =|let kept|keptOperands)/.test(line));
}

class Writer {
  readonly methods: string[] = [];
  readonly messages = new Map<string, boolean>();
  #count = 0;

  next(): number {
    return ++this.#count;
  }

  /** Returns the name of the method. */
  method(number: number, { body, returns, isSync }: Method): string {
    const scope: Scope = { isSync: isSync === true, depth: 0, suffix: "s" };
    const steps = this.#script(body, scope);
    const reply = returns && this.#task(returns, scope, []);
    const lines = [
      `const s = c.replace(/^\\d+/, "");`,
      `let kept, keptId = "", keptOperands = [], receipt = false;`,
      note("began", "c", 0, `kind: "${isSync ? "sync" : "async"}"`),
      "try {",
      ...indented(steps),
      ...indented(reply?.notes ?? []),
      `  ${note("returned", "c", 0, reply && `operands: [${reply.operands}]`)}`,
      ...(reply === undefined ? [] : [`  return ${reply.text};`]),
      `} catch (error) { this.noteError("failed", c, c, 0, error); throw error; }`,
    ];
    this.methods.push(`${isSync ? "" : "async "}m${number}(c) {`, ...indented(lines), "}");
    return `m${number}`;
  }

  #script(script: Script, scope: Scope): string[] {
    return script.flatMap((step) => this.#step(step, scope));
  }

  #step(step: Step, scope: Scope): string[] {
    const { depth, suffix } = scope;
    if (scope.isDisposal && step.op !== "change" && step.op !== "void") return [];
    const number = this.next();
    const id = `"${number}" + ${suffix}`;
    switch (step.op) {
      case "await": {
        if (scope.isSync) return [];
        const { notes, text, operands } = this.#wait(step.of, scope, []);
        const awaited = note("awaited", id, depth, `operands: [${operands.join(", ")}]`);
        const resumed =
          step.of.op === "allSettled"
            ? [`const r${number} = await ${text};`, note("resumed", id, depth, `taken: this.errorsIn(r${number})`)]
            : [`await ${text};`, note("resumed", id, depth)];
        return [...notes, awaited, ...resumed, "receipt = true;"];
      }
      case "void": {
        const { notes, text } = this.#task(step.of, scope, []);
        return [...notes, `void ${text};`];
      }
      case "keep": {
        const { of } = step;
        // A method that is not async cannot join durable promises.
        if (scope.isSync && of.op !== "helper") return [];
        const { notes, text, operands } =
          of.op === "helper" ? this.#task(of, scope, [], number) : this.#wait(of, scope, []);
        const stored = of.op === "helper" ? [] : [note("stored", id, depth, "operands: keptOperands")];
        const facts = [`keptOperands = [${operands.join(", ")}];`, `keptId = ${id};`];
        return [...notes, ...facts, ...stored, `kept = this.keep(keptId, ${text});`];
      }
      case "cancel":
        return [`this.stop(keptId, ${number}, c, ${depth});`];
      case "change":
        return [note("changed", id, depth), "this.changes++;"];
      case "throw":
        return [`this.check(c, ${id}, ${depth}, "${step.error}");`];
      case "rethrow":
        return scope.error === undefined ? [] : [`throw ${scope.error};`];
      case "break":
      case "continue":
      case "return":
        return step.op === "return" || scope.isInLoop ? [note("jumped", id, depth), `${step.op};`] : [];
      case "ifReceipt":
        return ["if (receipt) {", ...indented(this.#script(step.body, scope)), "}"];
      case "loop": {
        const inner = { ...scope, suffix: `s${number}`, isInLoop: true } as const;
        const head = `for (const s${number} of [${suffix} + ".0", ${suffix} + ".1"]) {`;
        return [head, ...indented(this.#script(step.body, inner)), "}"];
      }
      case "sync":
      case "direct": {
        const name = this.method(number, { body: step.body, isSync: true });
        if (step.op === "direct") this.messages.set(name, false);
        const call = `${step.op === "direct" ? "this.directCallee()" : "this"}.${name}(${id});`;
        return [note("started", id, depth, `kind: "${step.op}"`), call, note("resumed", id, depth)];
      }
      case "try":
        return this.#try(step, number, scope);
      case "using": {
        const disposal: Scope = { isSync: true, depth, suffix: "s", isDisposal: true };
        const block = this.#finally(step.finally, `"${number}" + s`, disposal);
        this.methods.push(`dispose${number}(c, s) {`, ...indented(block), "}");
        const using = `using r${number} = this.resource("dispose${number}", c, ${suffix});`;
        return ["{", ...indented([using, ...this.#script(step.body, scope), note("tried", id, depth)]), "}"];
      }
    }
  }

  #try(step: Step & { op: "try" }, number: number, scope: Scope): string[] {
    const id = `"${number}" + ${scope.suffix}`;
    const body = this.#script(step.body, scope);
    if (step.catch === undefined && step.finally === undefined) return body;
    const lines = ["try {", ...indented([...body, note("tried", id, scope.depth)])];
    if (step.catch !== undefined) {
      const [depth, error] = [scope.depth + 1, `e${number}`];
      const steps = this.#script(step.catch, { ...scope, depth, error });
      const entered = `this.noteError("entered", c, ${id}, ${depth}, ${error});`;
      lines.push(`} catch (${error}) {`, ...indented([entered, ...steps, note("left", id, depth)]));
    }
    if (step.finally !== undefined) lines.push("} finally {", ...indented(this.#finally(step.finally, id, scope)));
    return [...lines, "}"];
  }

  #finally(script: Script, id: string, scope: Scope): string[] {
    const depth = scope.depth + 1;
    const steps = this.#script(script, { ...scope, depth });
    return [note("entered", id, depth, `kind: "finally"`), ...steps, note("left", id, depth)];
  }

  #wait(wait: Wait, scope: Scope, joins: readonly string[]): Expression {
    switch (wait.op) {
      case "message":
      case "effect":
      case "helper":
        return this.#task(wait, scope, joins);
      case "kept":
        return { notes: [], text: "kept", operands: [`...this.inJoins(keptOperands, ${JSON.stringify(joins)})`] };
      case "sleep":
        return { notes: [this.#timer("sleep", scope)], text: `this.turn.sleep(${wait.ms})`, operands: [] };
      case "within": {
        const { notes, text, operands } = this.#wait(wait.of[0], scope, [...joins, "within"]);
        // `within` takes only durable work, and `kept` may be undefined.
        const work = wait.of[0].op === "kept" ? "kept ?? Promise.all([])" : text;
        return {
          notes: [...notes, this.#timer("limit", scope)],
          text: `this.turn.within(${wait.ms}, ${work})`,
          operands,
        };
      }
    }
    const parts = wait.of.map((each) => this.#wait(each, scope, [...joins, wait.op]));
    return {
      notes: parts.flatMap(({ notes }) => notes),
      text: `Promise.${wait.op}([${parts.map(({ text }) => text).join(", ")}])`,
      operands: parts.flatMap(({ operands }) => operands),
    };
  }

  #timer(kind: "sleep" | "limit", { suffix, depth }: Scope): string {
    return note("started", `"${this.next()}" + ${suffix}`, depth, `kind: "${kind}"`);
  }

  #task(
    task: Message | Effect | Helper | Later,
    scope: Scope,
    joins: readonly string[],
    number = this.next(),
  ): Expression {
    const id = `"${number}" + ${scope.suffix}`;
    return {
      notes: [note("started", id, scope.depth, `kind: "${task.op}"`)],
      text: this.#start(task, number, id),
      operands: [`{ id: ${id}, joins: ${JSON.stringify(joins)} }`],
    };
  }

  #start(task: Message | Effect | Helper | Later, number: number, id: string): string {
    if (task.op === "effect") return `this.turn.outside("act", ${id}, ${JSON.stringify(task)})`;
    const name = this.method(number, task);
    if (task.op === "helper") return `this.${name}(${id})`;
    if (task.op === "timer") return `this.turn.schedule(this.${name}, 300, ${id})`;
    this.messages.set(name, task.op === "message" && task.isRefused === true);
    if (task.op === "message") return `this.callee(${task.isLocal === true}).${name}(${id})`;
    return `this.turn.send(() => { this.${name}(${id}); })`;
  }
}
