/** Warnings are a part of the compiled text, so that they also appear when a module comes from the cache or a bundle. */

/** Code that prints the warnings when the module runs. */
export function warningText(warnings: ReadonlySet<string>): string {
  return [...warnings]
    .map((warning) => `globalThis.process?.emitWarning?.(${JSON.stringify(warning)},"MaceKenWarning");`)
    .join("");
}

/** The warnings that a compiled module prints. */
export function warningsIn(code: string): string[] {
  const calls = code.matchAll(/globalThis\.process\?\.emitWarning\?\.\(("(?:[^"\\\n]|\\["\\])*"),"MaceKenWarning"\);/g);
  return Array.from(calls, ([, text]) => text!.slice(1, -1).replace(/\\(.)/g, "$1"));
}
