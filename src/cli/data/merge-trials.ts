/** Merges the results of trying an upgrade on each part of a node into one result for the node. */
import { firstValue, joinedBy, minOf, merged } from "../../observe/state/merged.ts";
import type { UpgradeTrial } from "./try-upgrade.ts";

/** How many examples are kept for each kind of change. */
const maxExamples = 3;

/** The node would start only if every part would. */
export function mergeTrials(parts: readonly UpgradeTrial[]): UpgradeTrial {
  if (parts.length === 1) return parts[0]!;
  const first = <T>(lists: (readonly T[])[]): T[] => lists.flat().slice(0, maxExamples);
  return merged(parts, {
    fromVersion: minOf,
    toVersion: firstValue,
    upgradedBefore: firstValue,
    error: firstValue,
    classes: joinedBy(({ name, storedName }) => `${name} ${storedName}`),
    suspended: joinedBy(({ count: _, ...fate }) => JSON.stringify(fate), { await: firstValue, number: firstValue }),
    resume: joinedBy((each) => `${each.class} ${each.entry}`, { others: (lists) => [...new Set(lists.flat())] }),
    rebuiltLists: joinedBy(({ name }) => name),
    messages: joinedBy(({ to }) => to),
    refused: joinedBy(({ what }) => what),
    changed: joinedBy(({ service }) => service, { first }),
    changedBefore: joinedBy(({ service }) => service, { first }),
    changedObjects: joinedBy((objects) => objects.class, { first }),
    warnings: joinedBy(({ message }) => message),
    notes: joinedBy(({ message }) => message, { fields: firstValue }),
  });
}
