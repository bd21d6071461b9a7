/**
 * Keeps the path of an error through functions that waited, for stack traces. The error's own stack ends where the last
 * step began, because the functions that waited were not on it. The paths are stored beside the errors, and become text
 * only when they are needed. They do not survive a restart.
 */
import { nameAndMessageOf, stackOf } from "../base/error.ts";
import type { CallFrame, FunctionFacts } from "./call-frame.ts";

const passages = new WeakMap<Error, { readonly facts: FunctionFacts; readonly at: number }[]>();

/** Records that the error was thrown at the frame's await, and not caught in that function. */
export function notePassage(error: unknown, frame: CallFrame): void {
  if (!(error instanceof Error)) return;
  passages.getOrInsert(error, []).push({ facts: frame.$facts, at: frame.$at });
}

/** The error's stack, followed by the waiting functions that it passed through. */
export function stackWithWaits(error: Error): string {
  const own = (stackOf(error) ?? nameAndMessageOf(error)).split("\n");
  // The runtime's own lines are of no use to the reader.
  const end = own.findIndex((line) => /\/async\/call-frame\.|at run \(/.test(line));
  const waited = (passages.get(error) ?? []).map(
    ({ facts, at }) => `    at async ${facts.title} (${fileOf(facts)}:${facts.lines[at] ?? 0})`,
  );
  return [...(end < 0 ? own : own.slice(0, end)), ...waited].join("\n");
}

/**
 * The file to which the function's lines refer, as stacks name it. Without a source map, the stack names the bundle
 * instead, so the name that the bundler's plugin has recorded is used.
 */
export function fileOf({ defined, sourceName }: FunctionFacts): string {
  const file = fileInStack(defined);
  if (sourceName === undefined) return file;
  const withSlashes = (path: string): string => path.replaceAll("\\", "/");
  return withSlashes(file).endsWith(`/${withSlashes(sourceName).replace(/^(?:\.\.\/|\/)+/, "")}`) ? file : sourceName;
}

/** The file that called the function of ours in which the error was created. */
export function fileInStack({ stack = "" }: Error): string {
  const lines = stack.split("\n").filter((line) => line.startsWith("    at "));
  // The first line is the runtime's own.
  return /\(?((?:file:\/\/|\/|[A-Za-z]:)[^()]*?):\d+(?::\d+)?\)?$/.exec(lines[1] ?? "")?.[1] ?? "";
}
