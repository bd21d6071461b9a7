/** The programs that shrinking (../shrink.ts) tries in place of a program for the twins. */
import { shorter, without } from "../shrink.ts";
import type { Program, Script, Step } from "./program.ts";

export function* simplerPrograms(program: Program): Iterable<Program> {
  const { history, watched } = program;
  for (const simpler of shorter(history)) yield { ...program, history: simpler };
  for (const simpler of shorter(watched)) yield { ...program, watched: simpler };
  if ("bornLabel" in program) yield without(program, "bornLabel");
  for (const [index, event] of history.entries())
    for (const simpler of simplerSteps(event)) yield { ...program, history: history.with(index, simpler) };
  for (const [index, query] of watched.entries())
    for (const simpler of simplerSteps(query)) yield { ...program, watched: watched.with(index, simpler) };
}

function* simplerScripts(script: Script): Iterable<Script> {
  if (script.length > 1) yield [];
  yield* shorter(script);
  for (const [index, step] of script.entries()) {
    for (const block of [step.body, step.other]) if (block?.length) yield script.toSpliced(index, 1, ...block);
    for (const simpler of simplerSteps(step)) yield script.with(index, simpler);
  }
}

function* simplerSteps<T extends object>(step: T): Iterable<T> {
  if ("kill" in step) yield without(step, "kill");
  for (const name of ["body", "other"] as const)
    for (const simpler of simplerScripts((step as Step)[name] ?? [])) yield { ...step, [name]: simpler };
}
