/**
 * Chooses names in compiled async functions that do not clash with the program's names. Generated names start with a
 * prefix with which no name in the text starts. Variables that were in different blocks and are now in one function get
 * a number at the end.
 */
import type { Variable } from "../text/scopes.ts";

/**
 * Where compiled code finds the run time (async-contract.ts). It always uses this global name, because it must work
 * without an import.
 */
export const runtime = "__macekenBarrier.d";

/** Fields that every frame has (async/call-frame.ts), and what it inherits and cannot overwrite. */
const frameFields: readonly string[] = [
  "$at",
  "$result",
  "$awaits",
  "$this",
  "__proto__",
  "$facts",
  "passesTo",
  "constructor",
];

export class AsyncNames {
  readonly frame: string;
  /** The result of the await at which the step continues; at the start of a call, the arguments. */
  readonly value: string;
  readonly failed: string;
  /** The number of the `case` at which the step continues. */
  readonly next: string;
  readonly loop: string;
  readonly handler: string;
  readonly caught: string;
  readonly stepError: string;
  readonly result: string;
  readonly args: string;
  readonly #text: string;
  readonly #prefix: string;
  readonly #taken: Set<string>;
  readonly #variables = new Map<Variable, string>();
  #count = 0;

  /** `free`: names from outside that the function uses. */
  constructor(text: string, prefix: string, free: ReadonlySet<string>) {
    this.frame = `${prefix}f`;
    this.value = `${prefix}v`;
    this.failed = `${prefix}x`;
    this.next = `${prefix}p`;
    this.loop = `${prefix}l`;
    this.handler = `${prefix}h`;
    this.caught = `${prefix}c`;
    this.stepError = stepErrorName(prefix);
    this.result = `${prefix}r`;
    this.args = `${prefix}a`;
    this.#text = text;
    this.#prefix = prefix;
    this.#taken = new Set([...free, ...frameFields, "arguments"]);
  }

  temporary(): string {
    return `${this.#prefix}t${++this.#count}`;
  }

  /**
   * Only digits follow the prefix. By that, the heap's tools recognise the object and show its contents as the
   * function's variables (async/suspended-calls.ts).
   */
  forScope(): string {
    return `${this.#prefix}${++this.#count}`;
  }

  forVariable(variable: Variable): string {
    return this.#variables.getOrInsertComputed(variable, () => {
      let { name } = variable;
      for (let n = 1; this.#taken.has(name) || (n > 1 && this.#text.includes(name)); n++)
        name = `${variable.name}$${n}`;
      this.#taken.add(name);
      return name;
    });
  }
}

/** The parameter of the `catch` that takes a step's errors to their handlers. */
export function stepErrorName(prefix: string): string {
  return `${prefix}c$`;
}

/** Returns a prefix with which no name in the text starts, except for a `$` alone. */
export function choosePrefix(text: string): string {
  const names = new Set(text.match(/\$[\w$]+/g) ?? []);
  if (names.size === 0 && !text.includes("\\u")) return "$";
  for (let n = 0; ; n++) {
    const prefix = `$${n}_`;
    if (![...names].some((name) => name.startsWith(prefix))) return prefix;
  }
}
