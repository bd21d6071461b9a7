/** The options --limit and --after of `maceken keys` and `maceken list`, and the loop that reads pages until the limit is reached. */
import type { CommandInput, OptionSpec } from "../command/command.ts";

const defaultLimit = 100;

export const limitOption: OptionSpec = { type: "number", value: "N", help: `show at most N; default ${defaultLimit}` };

export interface PagedEntries<T> {
  readonly entries: readonly T[];
  /** The value of --after for the next page; null on the last one. */
  readonly next: string | null;
}

/** A running node may return fewer entries than were asked for, so `read` is called as often as necessary. */
export async function readUpToLimit<T>(
  { values, numbers }: CommandInput,
  read: (after: string | undefined, limit: number) => Promise<readonly [entries: readonly T[], more: boolean]>,
  cursorOf: (entry: T) => string,
): Promise<PagedEntries<T>> {
  const limit = numbers["limit"] ?? defaultLimit;
  const entries: T[] = [];
  let after = values["after"];
  for (;;) {
    const [page, more] = await read(after, limit - entries.length);
    for (const entry of page) entries.push(entry);
    if (!more || page.length === 0) return { entries, next: null };
    after = cursorOf(page.at(-1)!);
    if (entries.length >= limit) return { entries, next: after };
  }
}

/** The line below a table: `100 keys; --after … shows the next`. */
export function formatFooter({ entries: { length }, next }: PagedEntries<unknown>, noun: string): string {
  const count = `${length === 0 ? "no" : length.toLocaleString("en")} ${noun}${length === 1 ? "" : "s"}`;
  return next === null ? `${count}\n` : `${count}; --after ${next} shows the next\n`;
}
