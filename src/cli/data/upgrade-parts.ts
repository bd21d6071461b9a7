/** Tries a version on each part of a node, one after the other, and makes one result of it. */
import type { NodePart } from "../../base/part.ts";
import { firstValue, leastValue, merged, type MergeRules } from "../../observe/state/merged.ts";
import { inPart, type NodeInParts } from "../command/each-part.ts";
import { withDirectory } from "../command/log-option.ts";
import type { UpgradeTrial } from "./try-upgrade.ts";

/** Of the examples of changes. */
const mostShown = 3;

/** The whole node would start only if each part would. Errors: those of reading a log. */
export async function tryParts(
  { name, log, places }: NodeInParts,
  tryIn: (directory: string, part: NodePart) => Promise<UpgradeTrial>,
): Promise<{ readonly whole: UpgradeTrial; readonly each: readonly UpgradeTrial[] }> {
  const each: UpgradeTrial[] = [];
  for (const [index, place] of places.entries()) {
    const part = { node: name, index, count: places.length };
    const trial = await withDirectory(place, log, (directory) => tryIn(directory, part)).catch((error: unknown) => {
      throw inPart(index, error);
    });
    each.push({ ...trial, error: inPart(index, trial.error) });
  }
  const first = <T>(lists: (readonly T[])[]): T[] => lists.flat().slice(0, mostShown);
  const whole = merged(each, {
    fromVersion: leastValue,
    toVersion: firstValue,
    upgradedBefore: firstValue,
    error: firstValue,
    classes: joinedBy(({ name, storedName }) => `${name} ${storedName}`),
    suspended: joinedBy(({ count: _, ...fate }) => JSON.stringify(fate), { await: firstValue, number: firstValue }),
    resume: joinedBy((each) => `${each.class} ${each.entry}`, { others: (lists) => [...new Set(lists.flat())] }),
    messages: joinedBy(({ to }) => to),
    refused: joinedBy(({ what }) => what),
    changed: joinedBy(({ service }) => service, { first }),
    changedBefore: joinedBy(({ service }) => service, { first }),
    changedObjects: joinedBy((objects) => objects.class, { first }),
    warnings: joinedBy(({ message }) => message),
    notes: joinedBy(({ message }) => message, { fields: firstValue }),
  });
  return { whole, each };
}

/** A rule for lists: entries with the same key are merged. */
function joinedBy<T extends object>(
  keyOf: (entry: T) => string,
  rules?: MergeRules<T>,
): (lists: (readonly T[])[]) => T[] {
  return (lists) => {
    const alike = new Map<string, T[]>();
    for (const entry of lists.flat()) alike.set(keyOf(entry), [...(alike.get(keyOf(entry)) ?? []), entry]);
    return Array.from(alike.values(), (entries) => merged(entries, rules));
  };
}
