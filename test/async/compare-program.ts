/** One random program, both ways; and a program that fails made smaller, line by line, as long as it fails in the same way. */
import { isDeepStrictEqual } from "node:util";
import { type Mode, type Outcome, runDurable, runNative } from "./await-harness.ts";

export interface Difference {
  /** In a few words; programs with the same are of one kind. */
  readonly kind: string;
  readonly details: string;
}

/** Undefined when both do the same, and for a program that is none. */
export async function compare(text: string, mode: Mode): Promise<Difference | undefined> {
  let native: Outcome;
  try {
    native = await runNative(text);
  } catch {
    return undefined;
  }
  // A program that was made smaller may lack what it uses.
  if (/is not defined|before initialization/.test(JSON.stringify(native))) return undefined;
  let durable: Outcome;
  try {
    durable = runDurable(text, mode);
  } catch (error) {
    const { name, message } = error as Error;
    return {
      kind: `${name}: ${message.replace(/[\d]+/g, "#").slice(0, 90)}`,
      details: (error as Error).stack ?? message,
    };
  }
  if (isDeepStrictEqual(native, durable)) return undefined;
  const at = native.trace.findIndex((line, index) => line !== durable.trace[index]);
  const place = at < 0 ? native.trace.length : at;
  return {
    kind: "another outcome",
    details: `line ${place}:\n native  ${native.trace[place] ?? native.end}\n durable ${durable.trace[place] ?? durable.end}\n ends: ${native.end} / ${durable.end}`,
  };
}

export async function shrink(text: string, kind: string, mode: Mode): Promise<string> {
  let lines = text.split("\n");
  for (let size = lines.length >> 1; size >= 1; size >>= 1) {
    for (let at = 0; at < lines.length;) {
      const fewer = [...lines.slice(0, at), ...lines.slice(at + size)];
      if ((await compare(fewer.join("\n"), mode))?.kind === kind) lines = fewer;
      else at += size;
    }
    // Blocks need both their lines gone.
    for (let at = 0; at < lines.length; at++) {
      for (let to = at + 1; to < Math.min(lines.length, at + 40); to++) {
        const fewer = lines.filter((_, index) => index !== at && index !== to);
        if (size === 1 && (await compare(fewer.join("\n"), mode))?.kind === kind) {
          lines = fewer;
          to = at;
        }
      }
    }
  }
  return lines.join("\n");
}
