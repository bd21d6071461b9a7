/**
 * Makes the heap wrap those functions of Node that a module may use to fill or transfer stored bytes
 * (heap/changes/host-functions.ts). A mention of the name is enough, so imports under another name are covered.
 */
import { barrierName } from "./barrier-contract.ts";

const mention = /(?<=\.)copy\b|\b(?:getRandomValues|randomFillSync|readv?Sync|structuredClone|postMessage)\b/g;

/** Returns statements for the module's prelude, or "" if the module mentions none of these functions. */
export function hostFunctionStatements(code: string): string {
  const names = new Set(code.match(mention));
  return [...names].map((name) => `${barrierName}.h("${name}");`).join("");
}
