/**
 * Evaluates the expression at which a function waits once more, with the deployed code, and lets the function wait for
 * the new value. turn/work/redo.ts decides whether that is allowed, and withdraws the old step.
 */
import { unusedValuesField } from "../base/frame-class.ts";
import { type CallFrame, runExpression, suspend } from "./call-frame.ts";
import { unsubscribe } from "./durable-promise.ts";

/**
 * Returns why it is impossible, and then the turn must be undone. `operands` has values for variables that the frame has not
 * kept. Throws what the expression throws.
 */
export function redoAwait(frame: CallFrame, operands: Readonly<Record<string, unknown>>): string | undefined {
  const fields = frame as unknown as Readonly<Record<string, unknown>>;
  const { $facts, $at, $awaits } = frame;
  const used = $facts?.details?.().operands?.[$at];
  if (used === undefined) return "the deployed code has no `await` expression for it";
  const variables = new Map<string, unknown>();
  for (const field of used) {
    const name = field.replace(/^[~!]/, "");
    const isKept = field === name || (field[0] === "~" && unusedValuesField in frame && fields[name] !== frame);
    if (!isKept && !Object.hasOwn(operands, name))
      return `its expression needs ${describe(name)}, which the call has not kept`;
    variables.set(name, isKept ? fields[name] : operands[name]);
  }
  const [value, ...after] = runExpression(frame, Object.fromEntries(variables));
  const [changed] = [...variables].find(([, before], at) => !Object.is(before, after[at])) ?? [];
  if (changed !== undefined) return `its expression changes ${describe(changed)}`;
  unsubscribe($awaits!, frame);
  suspend(frame, $at, value);
  return undefined;
}

function describe(name: string): string {
  if (/^\$(?:\d+_)?\d+$/.test(name)) return "a variable that inner functions share";
  return /^\$(?:\d+_)?(?:v|t\d+)$/.test(name)
    ? "the value of an earlier await in it"
    : `\`${name.replace(/\$\d+$/, "")}\``;
}
