/** The syntax tree of a drawn async method, and its text. Statements and variables have numbers, which stay through edits. */

export type Block = Statement[];

/** An awaited call. Without a label, it equals the other such steps, and only the statement after it differs. */
export interface Step {
  kind: "step";
  id: number;
  callee: string;
  label?: string;
  reads: number[];
  result?: number;
  /** Whether the result has a `let` of its own, further up. */
  isHoisted?: boolean;
  hasTimeout?: boolean;
  /** Whether it has a last argument that does not show in the log. */
  hasOptions?: boolean;
  /** Another way to write the same call. */
  wrapper?: "helper" | "race";
}

export type Statement =
  | Step
  | { kind: "note"; id: number; reads: number[]; usesClosure: boolean }
  | { kind: "let"; variable: number; value?: number }
  | { kind: "increment"; variable: number }
  | { kind: "return" }
  | { kind: "if"; flag: number; isNegated: boolean; body: Block; otherwise: Block }
  | { kind: "loop"; id: number; form: "of" | "count"; variable: number; body: Block }
  | { kind: "retry"; form: "for" | "bounded" | "while"; variable: number; body: Block }
  | { kind: "try"; id: number; body: Block; handler?: Block; rethrows?: boolean; finalizer?: Block };

export interface Workflow {
  name: string;
  /** By the number of the variable. The first is the method's parameter. */
  variableNames: string[];
  lastId: number;
  body: Block;
}

export const argument = "order";
export const items = ["x", "y"];
export const maxAttempts = 3;
export const callees = ["charge", "mail", "ship", "pause"];

export function blocksIn(statement: Statement): Block[] {
  if (statement.kind === "if") return [statement.body, statement.otherwise];
  if (statement.kind !== "try") return "body" in statement ? [statement.body] : [];
  return [statement.body, statement.handler, statement.finalizer].filter((block) => block !== undefined);
}

export const allBlocks = (block: Block): Block[] => [block, ...block.flatMap(blocksIn).flatMap(allBlocks)];
export const allStatements = (block: Block): Statement[] => allBlocks(block).flat();
export const allSteps = (block: Block): Step[] => allStatements(block).filter((each) => each.kind === "step");
export const hasStep = (block: Block, id: number): boolean => allSteps(block).some((step) => step.id === id);

/** The variable that a statement declares for the rest of its block. */
export function declaredBy(statement: Statement): number | undefined {
  if (statement.kind === "let") return statement.variable;
  return statement.kind === "step" && !statement.isHoisted ? statement.result : undefined;
}

export function usedBy(statement: Statement): number[] {
  if (statement.kind === "increment") return [statement.variable];
  if (statement.kind === "step" && statement.isHoisted) return [...statement.reads, statement.result!];
  return "reads" in statement ? statement.reads : [];
}

/** Whether each variable is declared before its uses, and nothing follows a `return`. */
export function isValid(block: Block, outer: readonly (number | undefined)[] = [0]): boolean {
  const visible = [...outer];
  return block.every((statement) => {
    if (statement.kind === "return") return statement === block.at(-1);
    const inner = statement.kind === "loop" ? [...visible, statement.variable] : [...visible];
    visible.push(declaredBy(statement));
    const seesAll = usedBy(statement).every((variable) => inner.includes(variable));
    return seesAll && blocksIn(statement).every((each) => isValid(each, inner));
  });
}

export function textOf({ name, variableNames: names, body }: Workflow): string {
  const braced = (...lines: string[]): string =>
    `{${lines.map((line) => `\n${line}`.replaceAll("\n", "\n  ")).join("")}\n}`;
  const block = (statements: Block, ...last: string[]): string => braced(...statements.map(text), ...last);

  const helpers: string[] = [];

  function callText({ id, callee, label, reads, hasOptions, wrapper }: Step): string {
    const variables = reads.map((variable) => names[variable]);
    const values = label === undefined ? [] : [`"${label}"`, ...variables, ...(hasOptions ? ["...this.options"] : [])];
    const call = `this.${callee}(${values.join(", ")})`;
    if (wrapper !== "helper") return wrapper === "race" ? `Promise.race([${call}])` : call;
    const head = `helper${id}(${variables.join(", ")})`;
    helpers.push(`${head} { return ${call}; }`);
    return `this.${head}`;
  }

  function stepText(step: Step): string {
    const { id, label, result, isHoisted, hasTimeout } = step;
    const call = callText(step);
    const awaited = `await ${hasTimeout ? `this.turn.within("90 d", ${call})` : call};`;
    if (label === undefined) return `${awaited}\nthis.note("${id}");`;
    return result === undefined ? awaited : `${isHoisted ? "" : "const "}${names[result]} = ${awaited}`;
  }

  function text(statement: Statement): string {
    const own = "variable" in statement ? names[statement.variable] : "";
    switch (statement.kind) {
      case "step":
        return stepText(statement);
      case "note": {
        const values = statement.reads.map((variable) => names[variable]);
        const call = `this.note(${[`"${statement.id}"`, ...values].join(", ")})`;
        return statement.usesClosure ? `[0].forEach(() => ${call});` : `${call};`;
      }
      case "let":
        return statement.value === undefined ? `let ${own};` : `let ${own} = ${statement.value};`;
      case "increment":
        return `${own}++;`;
      case "return":
        return "return;";
      case "if": {
        const otherwise = statement.otherwise.length === 0 ? "" : ` else ${block(statement.otherwise)}`;
        return `if (${statement.isNegated ? "!" : ""}this.flags[${statement.flag}]) ${block(statement.body)}${otherwise}`;
      }
      case "loop": {
        const head = statement.form === "of" ? `const ${own} of this.items` : `let ${own} = 0; ${own} < 2; ${own}++`;
        return `for (${head}) ${block(statement.body)}`;
      }
      case "retry": {
        const { form } = statement;
        const handler = braced(
          `if (${own} === ${maxAttempts}) throw error;`,
          `this.note("attempt", ${own}${form === "while" ? "++" : ""});`,
        );
        const attempt = braced(`try ${block(statement.body, "break;")} catch (error) ${handler}`);
        if (form === "while") return `let ${own} = 1;\nwhile (true) ${attempt}`;
        return `for (let ${own} = 1; ${form === "bounded" ? `${own} <= ${maxAttempts}` : ""}; ${own}++) ${attempt}`;
      }
      case "try": {
        const { handler, rethrows, finalizer } = statement;
        const parts = [`try ${block(statement.body)}`];
        if (handler)
          parts.push(rethrows ? `catch (error) ${block(handler, "throw error;")}` : `catch ${block(handler)}`);
        if (finalizer) parts.push(`finally ${block(finalizer)}`);
        return parts.join(" ");
      }
    }
  }

  const method = `async ${name}(${names[0]}) ${block(body)}`;
  return [method, ...helpers].join("\n");
}
