/** The switch --skip-damaged, and how commands name the entries of sorted files that are damaged or lost. */
import { formatName } from "../../base/service-key.ts";
import { type LostRange, lostMarks, onlyKeyOf } from "../../base/sorted-files.ts";
import { answersName } from "../../log/disk/file-names.ts";
import { nameInSleeperKey } from "../../turn/sorted/sleeper-format.ts";
import type { OptionSpec } from "../command/command.ts";

export const skipDamagedOption: OptionSpec = {
  type: "boolean",
  help: "keep all that can be read, give up the damaged data, and name them (`lost` with --json)",
};

export interface LostData {
  /** For people. */
  readonly what: string;
  /** Given if exactly this keyed service is lost. */
  readonly key?: string;
  readonly part?: number;
}

export function lossOfRange(range: LostRange): LostData {
  const only = onlyKeyOf(range);
  if (only?.startsWith("k") === true) return { what: formatEntryKey(only), key: formatName(nameInSleeperKey(only)) };
  if (only !== undefined) return { what: formatEntryKey(only) };
  const after = range.from === "" ? undefined : range.from.slice(0, -1);
  return { what: formatEntries(after, range.below === lostMarks.from ? undefined : range.below.replace(/\0$/, "")) };
}

export function lossOfAnswers(number: number): LostData {
  return { what: `the long answers for idempotency keys in ${answersName(number)}` };
}

/** Adds the part to the losses of a node in parts. */
export function inParts(losses: readonly (readonly LostData[])[]): LostData[] {
  return losses.flatMap((own, part) => own.map((loss) => (losses.length === 1 ? loss : { ...loss, part })));
}

export function formatLosses(lost: readonly LostData[] = []): string[] {
  if (lost.length === 0) return [];
  return [
    ...lost.map(({ what, part }) => `LOST${part === undefined ? "" : ` in part ${part}`}: ${what}`),
    "Requests that need lost data fail with MK_LOG_DAMAGED. After `maceken forget DIR KEY`, a lost key can be created again.",
  ];
}

/** The entries with `after < key <= last`. An absent bound means the beginning or the end of all keys. */
export function formatEntries(after: string | undefined, last: string | undefined): string {
  if (after === undefined && last === undefined) return "any sleeping key";
  const from = after === undefined ? "from the first" : `after ${formatEntryKey(after)}`;
  return `the entries ${from}, up to ${last === undefined || last >= lostMarks.from ? "the last" : formatEntryKey(last)}`;
}

/** By the first letter of an entry's key. The rest of such a key would mean nothing to an operator. */
const entryKinds: Readonly<Record<string, string>> = {
  a: "an idempotency key",
  c: "a waiting call",
  d: "a dead letter",
  e: "a waiting effect",
  i: "an idempotency key",
  o: "a row of a list",
  p: "an idempotency key",
  q: "a waiting effect",
  r: "a row of a list",
  t: "a timer",
};

function formatEntryKey(key: string): string {
  if (key.startsWith("k")) return `the key ${formatName(nameInSleeperKey(key))}`;
  return entryKinds[key[0]!] ?? JSON.stringify(key);
}
