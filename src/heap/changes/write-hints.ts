/**
 * The *hints* with which compiled code tells the write barrier the name of a property or method, as in
 * `$w(o,"~.total").total += 1`. A hint has a prefix by which it can be removed
 * from a function's text, even after minifying, because stored hashes of such texts must not change.
 */

/** The property is written, or the method is called. */
export const useHint = "~.";
export const deleteHint = "~-";
/** The method is called through `super`, and the barrier's result is not used. */
export const superHint = "~^";

export function nameInHint(hint: string): string {
  return hint.slice(useHint.length);
}

export function withoutHints(text: string): string {
  return text.replace(/,\s*(["'`])~[-.^][\p{ID_Continue}$\\{}]+\1/gu, "");
}
