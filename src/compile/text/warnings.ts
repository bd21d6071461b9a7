/**
 * Warnings are embedded in the compiled text, so that they also appear when a module comes from the cache or a bundle.
 */

/** The code at this offset is compiled, but will not do what it seems to. */
export interface CodeWarning {
  readonly offset: number;
  readonly message: string;
  /** An expression at the top level of the module. The warning only applies if it is true when the program has loaded. */
  readonly condition?: string | undefined;
}

/** Code that prints the warnings when the module runs. `warnings` has the condition for each text. */
export function warningText(warnings: ReadonlyMap<string, string | undefined>): string {
  const calls = Array.from(warnings, ([warning, condition]) => {
    const call = `globalThis.process?.emitWarning?.(${JSON.stringify(warning)},"MaceKenWarning")`;
    return condition === undefined ? `${call};` : `Promise.resolve().then(()=>${condition}&&${call}).catch(()=>{});`;
  });
  return calls.join("");
}

/** The warnings that a compiled module certainly prints. */
export function warningsIn(code: string): string[] {
  const calls = code.matchAll(/globalThis\.process\?\.emitWarning\?\.\(("(?:[^"\\\n]|\\["\\])*"),"MaceKenWarning"\);/g);
  return Array.from(calls, ([, text]) => text!.slice(1, -1).replace(/\\(.)/g, "$1"));
}
