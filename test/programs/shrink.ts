/** Makes a program shorter and plainer for as long as it still fails (delta debugging). */
import type { Program, Script, Step } from "./program.ts";

export async function shrink<P>(
  program: P,
  simpler: (program: P) => Iterable<P>,
  fails: (program: P) => Promise<boolean>,
): Promise<P> {
  let best = program;
  // The search goes on at the position of its last success, and ends when a whole pass has none.
  for (let position = 0, hasShrunk = false; ;) {
    const candidate = [...simpler(best)][position];
    if (candidate === undefined && !hasShrunk) return best;
    if (candidate === undefined) [position, hasShrunk] = [0, false];
    else if (await fails(candidate)) [best, hasShrunk] = [candidate, true];
    else position++;
  }
}

export function* simplerPrograms(program: Program): Iterable<Program> {
  for (const history of shorter(program.history)) yield { ...program, history };
  if (program.parts > 1) yield { ...program, parts: 1 };
  if (program.sleep !== "never") yield { ...program, sleep: "never" };
  if (program.recordsKeys) yield { ...program, recordsKeys: false };
  if (program.holds) yield { ...program, holds: false };
  for (const name of Object.keys(program.limits)) yield { ...program, limits: without(program.limits, name) };
  for (const name of Object.keys(program.effects ?? {})) yield { ...program, effects: without(program.effects!, name) };
  for (const born of simplerScripts(program.born)) yield { ...program, born };
  for (const [index, event] of program.history.entries())
    for (const simpler of simplerSteps(event)) yield { ...program, history: program.history.with(index, simpler) };
}

/** The list without its last half, its first half, and each single item. */
export function* shorter<T>(items: readonly T[]): Iterable<readonly T[]> {
  if (items.length > 3) yield* [items.slice(0, items.length >> 1), items.slice(items.length >> 1)];
  for (let index = items.length - 1; index >= 0; index--) yield items.toSpliced(index, 1);
}

function* simplerScripts(script: Script): Iterable<Script> {
  yield* shorter(script);
  for (const [index, step] of script.entries()) {
    if (["try", "rescue", "finally", "using", "within", "stream", "pages", "direct"].includes(step.op))
      yield script.toSpliced(index, 1, ...step.body!);
    for (const simpler of simplerSteps(step)) yield script.with(index, simpler);
  }
}

function* simplerSteps<T extends object>(step: T): Iterable<T> {
  for (const name of ["gap", "relay", "isFinal", "repeatMs"]) if (name in step) yield without(step, name);
  const { op, body, cleanup, ms } = step as Step;
  const { calls = [] } = step as { calls?: readonly object[] };
  for (const fewer of shorter(calls)) yield { ...step, calls: fewer };
  for (const [index, call] of calls.entries())
    for (const simpler of simplerSteps(call)) yield { ...step, calls: calls.with(index, simpler) };
  for (const simpler of simplerScripts(cleanup ?? [])) yield { ...step, cleanup: simpler };
  if (ms !== undefined && ms > 0) yield { ...step, ms: 0 };
  if (body !== undefined && op !== "flood")
    for (const simpler of simplerScripts(body)) yield { ...step, body: simpler };
}

export function without<T extends object>(object: T, name: string): T {
  return Object.fromEntries(Object.entries(object).filter(([each]) => each !== name)) as T;
}
