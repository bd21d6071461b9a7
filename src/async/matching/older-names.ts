/**
 * Recognises renames in a function that a release before 0.6.0 has described. Its sites suggest the old names of the
 * variables. If the new text with these names has the stored hash, nothing but names has changed.
 */
import { type AwaitSite, type FlowHints, type FunctionFlow, functionHashOf } from "../../base/frame-class.ts";
import type { FunctionRenames } from "./renamed-names.ts";

/** The sites of one function or inner function, in the old and in the new version. */
export type SitesOfBoth = readonly [old: readonly AwaitSite[], current: readonly AwaitSite[]];

/** Returns the flow that the old version would have stored, or undefined if more than names has changed. */
export function flowBeforeRenames(
  hash: string,
  sites: readonly SitesOfBoth[],
  flow: FunctionFlow,
  { words, text }: FlowHints,
  renames: FunctionRenames,
): FunctionFlow | undefined {
  const variables = sites.flatMap(([old, current]) => {
    const oldNames = old.flatMap(variablesInSite);
    return current.flatMap(variablesInSite).map((name, index) => [name, oldNames[index]] as const);
  });
  const callees = renames.map(([from, to]) => [`${to}()`, `${from}()`] as const);
  const called = callees.filter(([name]) => flow.names.includes(name));
  for (const undone of [[], called, ...called.map((each) => [each])]) {
    const former = new Map([...variables, ...undone]);
    const names = flow.names.map((name) => former.get(name) ?? name);
    const spelled = words.map((word) => (typeof word === "string" ? word : identifierText(names[word]!)));
    const structure = text.map((index) => spelled[index]).join("");
    if ([structure, withShorthands(structure)].map(functionHashOf).includes(hash)) return { ...flow, names };
  }
  return undefined;
}

export function variablesInSite([, , , ...fields]: AwaitSite): string[] {
  const contents = fields.map((field) => field.replace(/^.*=|^~/, "")).filter((content) => !content.includes(" "));
  return contents.flatMap((content) => content.replace(/[{}[\]?]|\^[\d/]+/g, "").split(","));
}

/** How compile/text/structure.ts writes the name of a variable, a callee or a field. */
export function identifierText(written: string): string {
  const name = written.replace(/^\.|\(\)$/, "");
  return name.startsWith("#") ? `(PrivateIdentifier name:"${name.slice(1)}")` : `(Identifier name:"${name}")`;
}

/** A rename turns `{ a }` into `{ a: b }`, or the reverse. */
function withShorthands(structure: string): string {
  const property = /(key:(\(Identifier [^)]*\)) value:(\(Identifier [^)]*\)))(?: shorthand:true)?\)/g;
  return structure.replace(property, (_, pair, key, value) => `${pair}${key === value ? " shorthand:true" : ""})`);
}
