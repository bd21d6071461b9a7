/**
 * The text with which a module describes one load of itself to the runtime, so that a node can tell an edit from a second
 * import of the same code (`ModuleLoad` in heap/classes/module-instances.ts).
 */
import { contentHash } from "../../base/hash.ts";
import type { ModuleFormat } from "../text/module-format.ts";

export interface ModuleLoadText {
  /** An expression for the description. It is the same object wherever the module evaluates it. */
  readonly value: string;
  /** Belongs behind the module's last statement. */
  readonly end: string;
}

/** All uses of `import.meta` through which a module can learn the query that it was imported with. */
const readsUrl = /\bimport\.meta\b(?!\.(?:dirname|filename|resolve|env|hot|main)\b)/;

export function moduleLoad(text: string, format: ModuleFormat, isServed: boolean, isHelper: boolean): ModuleLoadText {
  const hash = contentHash(text).slice(0, 12);
  const variable = `__load_${hash}`;
  const fields = [`hash:"${hash}"`];
  if (isHelper) fields.push("isHelper:true");
  if (isServed) fields.push("isServed:true");
  else if (format === "module" && readsUrl.test(text)) fields.push("url:import.meta.url");
  const value = `(${variable}??={${fields.join(",")}})`;
  return { value, end: `;var ${variable};${value}.hasEnded=true;` };
}
