/** Imitates the frames of 0.5.0. `compatibility/suspended-calls.long.test.ts` has the real releases. */
import assert from "node:assert/strict";

/** Removes the flows from compiled code. Its frames then have the notes that 0.5.0 stores. */
export function withoutFlows(code: string): string {
  const changed = code.replace(/"flow":[\w$]+\(\),/g, "");
  assert.notEqual(changed, code);
  return changed;
}

/** Hides the actions in compiled code. Its frames then have the notes that 0.6.0 stores. */
export function withoutActions(code: string): string {
  const changed = code.replaceAll('\\"actions\\":', '\\"unknown\\":');
  assert.notEqual(changed, code);
  return changed;
}
