/** The lines of a dry run about duplicates in unique lists, and about those who would wait for a rebuild. */
import type { ListDuplicates, ListWait, ComparisonWait } from "../../lists/group-census.ts";
import { countText } from "../command/output.ts";
import type { UpgradeTrial } from "./try-upgrade.ts";

const maxGroupLength = 100;
const inWritingTurns = "in turns that may write, ";

type RebuildWait = ListWait | ListWait<"selection">;

const readersByCause: Readonly<Record<RebuildWait["cause"], string>> = {
  selection: "readers that use `select`",
  groups: "its readers",
  parts: "its readers, because it is global in a node in parts,",
  largeGroups: "the readers of pages in groups of more than 1,000 keys",
};

export function duplicateRows({ list, keys, examples }: ListDuplicates): string[] {
  return [
    `! ${list} is unique, but has duplicates: ${countText(keys, "key")} too many`,
    ...examples.map((example) => `  ${example.keys.join(" and ")} are in the group ${formatGroup(example.group)}`),
  ];
}

export function listWaitRows(trial: UpgradeTrial): string[] {
  const { rebuiltLists, listWaits, selectionWaits = [], comparisonWaits = [] } = trial;
  const rebuildWaits = [...selectionWaits, ...listWaits];
  const rows = rebuiltLists.flatMap(({ name, keys }) => {
    const waits = rebuildWaits.filter(({ list }) => list === name).map((wait) => formatWait(wait, keys));
    if (rebuildWaits.some(({ list, staysOpen }) => list === name && staysOpen))
      waits.push("`readOnly` messages and live queries do not wait, and get stale rows");
    else if (!listWaits.some(({ list }) => list === name))
      waits.push("nobody else: its pages are computed from their keys");
    return waits.map((wait) => `${name}  ${wait}`);
  });
  rows.push(...comparisonWaits.map((wait) => `${wait.list}  ${formatComparisonWait(wait)}`));
  const allWaits = [...rebuildWaits, ...comparisonWaits];
  if (allWaits.length === 0) return rows;
  const seconds = Math.max(...allWaits.map((wait) => wait.seconds ?? 0));
  rows.push(`The longest wait will be ${formatEstimate(seconds)}, and more on a busy node.`);
  if (allWaits.some(({ keysOfOwner }) => keysOfOwner !== undefined))
    rows.push("If several owners wait at the same time, their waits add up.");
  if (rebuildWaits.length === 0 && comparisonWaits.every(({ cause }) => cause !== "groups")) return rows;
  rows.push(
    "A request that has waited for 10 seconds gets 503.",
    "To avoid the wait, add the list under a new name first, and switch its readers in the next deployment.",
  );
  if (allWaits.some(({ staysOpen }) => !staysOpen))
    rows.push("With `staleReads: true`, `readOnly` messages get the old rows of an existing list instead of waiting.");
  const reasons = rebuiltLists.flatMap(({ name, reason }) =>
    rebuildWaits.some(({ list }) => list === name) ? reason : [],
  );
  if (reasons.some((reason) => reason.includes("`upgraded`")))
    rows.push("Let `upgraded` set new fields for that list, and pass its key to no other code.");
  if (listWaits.some(({ includesWriters }) => includesWriters))
    rows.push("Add `unique: true` only in the next deployment too. That rebuilds nothing.");
  return rows;
}

function formatWait({ cause, includesWriters, keysOfOwner, staysOpen }: RebuildWait, keys: number): string {
  const who = `${staysOpen ? inWritingTurns : ""}${readersByCause[cause]}${includesWriters ? ", and writers that enter a group," : ""}`;
  if (keysOfOwner === undefined) return `${who} wait for the rebuild of ${countText(keys, "key")}`;
  return `${who} wait for the rebuild of their owner, which has up to ${countText(keysOfOwner, "key")}`;
}

function formatComparisonWait({ cause, keysOfOwner, staysOpen }: ComparisonWait): string {
  const keys =
    keysOfOwner === undefined ? "all its keys" : `their owner, which has up to ${countText(keysOfOwner, "key")}`;
  if (cause === "groups")
    return `${staysOpen ? inWritingTurns : ""}its readers may have to wait for the rebuild of ${keys}, as soon as \`upgraded\` changes a row`;
  return `turns that may write wait for the comparison of ${keys}`;
}

function formatEstimate(seconds: number): string {
  if (seconds === 0) return "less than 1 second";
  return seconds === 1 ? "about 1 second" : `about ${seconds} seconds`;
}

function formatGroup(group: readonly unknown[]): string {
  const text = JSON.stringify(group);
  return text.length > maxGroupLength ? `${text.slice(0, maxGroupLength)}…` : text;
}
