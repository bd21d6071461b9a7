/** Describes the message of a dead letter with its arguments on one line, for the command line and the dashboard. */
import { visibleLine } from "../../base/visible-text.ts";
import { long, phrase } from "./phrase.ts";

const leastArguments = 12;

/**
 * `orders.ship("order-17", { boxes: 3 })`. The arguments are shortened so that the text has at most `width` characters;
 * the name remains whole. `args`: undefined if they are not known.
 */
export function letterText(
  { what, args }: { readonly what: string; readonly args?: string | undefined },
  width: number,
): string {
  const name = visibleLine(what);
  if (args === undefined) return name;
  return phrase`${name}(${long(visibleLine(args))})`.within(Math.max(width, name.length + 2 + leastArguments));
}
