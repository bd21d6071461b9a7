/** The programs that shrinking (../shrink.ts) tries in place of a program with errors. */
import { shorter, without } from "../shrink.ts";
import { appNames, type Program, type Script, type Step, type Wait } from "./program.ts";

const optionalFields = ["gap", "isUnkeyed", "returns", "isLocal", "isRefused", "fault", "catch", "holds", "sleep"];

export function* simplerPrograms(program: Program): Iterable<Program> {
  for (const history of simplerLists(program.history)) yield { ...program, history };
  for (const app of appNames) for (const team of simplerParts(program[app])) yield { ...program, [app]: team };
}

function* simplerLists<T extends object>(items: readonly T[]): Iterable<readonly T[]> {
  yield* shorter(items);
  for (const [index, item] of items.entries()) for (const each of simplerParts(item)) yield items.with(index, each);
}

function* simplerScripts(script: Script): Iterable<Script> {
  for (const [index, step] of script.entries())
    for (const inner of scriptsIn(step)) yield script.toSpliced(index, 1, ...inner);
  yield* simplerLists(script);
}

/** The scripts that can take the place of a step. */
function scriptsIn(step: Step): Script[] {
  if ("body" in step) return [step.body];
  return "of" in step && "body" in step.of ? [step.of.body] : [];
}

/** A part is a team, an event, a step or an expression. */
function* simplerParts<T extends object>(part: T): Iterable<T> {
  const fields = part as Record<string, any>;
  for (const name of optionalFields) if (name in part) yield without(part, name);
  if (fields["op"] === "try" && "finally" in part) yield without(part, "finally");
  if (fields["op"] === "effect" && "ms" in part) yield without(part, "ms");
  for (const name of ["body", "catch", "finally"])
    for (const script of simplerScripts(fields[name] ?? [])) yield { ...part, [name]: script };
  if ("returns" in part) for (const returns of simplerParts(fields["returns"])) yield { ...part, returns };
  const { of } = fields;
  if (Array.isArray(of)) {
    yield* of;
    for (const operands of simplerLists<Wait>(of)) if (operands.length > 0) yield { ...part, of: operands };
  } else if (of !== undefined) {
    if (fields["op"] === "await" && of.op !== "sleep") yield { ...part, of: { op: "sleep", ms: 100 } };
    for (const each of simplerParts(of)) yield { ...part, of: each };
  }
}
