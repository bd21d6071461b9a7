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
  read: (after: string | undefined, limit: number) => Promise<PagedEntries<T>>,
): Promise<PagedEntries<T>> {
  const limit = numbers["limit"] ?? defaultLimit;
  const entries: T[] = [];
  for (let after = values["after"]; ;) {
    const { entries: page, next } = await read(after, limit - entries.length);
    for (const entry of page) entries.push(entry);
    if (next === null || entries.length >= limit) return { entries, next };
    after = next;
  }
}

/** The line below a table: `100 keys; --after … shows the next`. */
export function formatFooter({ entries: { length }, next }: PagedEntries<unknown>, noun: string): string {
  const count = `${length === 0 ? "no" : length.toLocaleString("en")} ${noun}${length === 1 ? "" : "s"}`;
  return next === null ? `${count}\n` : `${count}; --after ${next} shows the next\n`;
}
