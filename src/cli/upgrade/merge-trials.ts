/** Merges the results of trying an upgrade on each part of a node into one result for the node. */
import { firstValue, joinedBy, type MergeRules, minOf, merged, maxOf } from "../../observe/state/merged.ts";
import { maxDuplicateExamples, type ListWait } from "../../lists/group-census.ts";
import { maxNamedFailures } from "./try-sleepers.ts";
import type { UpgradeTrial } from "./try-upgrade.ts";
import { maxExamples } from "./upgrade-changes.ts";

/** Adds up what was found in several parts, or in the heap and in the sleeping keys of one. */
export function mergeTrials(...findings: readonly [UpgradeTrial, ...Partial<UpgradeTrial>[]]): UpgradeTrial {
  const first = <E>(lists: (readonly E[])[]): E[] => lists.flat().slice(0, maxExamples);
  const rules: MergeRules<UpgradeTrial> = {
    fromVersion: minOf,
    toVersion: firstValue,
    upgradedBefore: firstValue,
    repeatedVersion: firstValue,
    error: firstValue,
    pauseMs: maxOf,
    classes: joinedBy(({ name, storedName }) => `${name} ${storedName}`),
    suspended: joinedBy(({ count: _, ...fate }) => JSON.stringify(fate), { await: firstValue, number: firstValue }),
    resume: joinedBy((each) => `${each.class} ${each.entry}`),
    rebuiltLists: joinedBy(({ name }) => name),
    comparedLists: joinedBy(({ name }) => name),
    listWaits: mergeWaits,
    selectionWaits: mergeWaits,
    comparisonWaits: mergeWaits,
    duplicates: joinedBy(({ list }) => list, { examples: (lists) => lists.flat().slice(0, maxDuplicateExamples) }),
    heldLists: joinedBy((held) => `${held.function} ${held.list}`),
    messages: joinedBy(({ to }) => to),
    refused: joinedBy(({ what }) => what),
    changed: joinedBy(({ service }) => service, { first }),
    changedBefore: joinedBy(({ service }) => service, { first }),
    changedObjects: joinedBy((objects) => objects.class, { first }),
    changedTimers: joinedBy(({ target }) => target, { example: firstValue }),
    warnings: joinedBy(({ message }) => message),
    notes: joinedBy(({ message }) => message, { fields: firstValue }),
    sleeping: (all) => merged(all, { failures: (lists) => lists.flat().slice(0, maxNamedFailures) }),
  };
  return merged(findings as readonly UpgradeTrial[], rules);
}

function mergeWaits<Cause extends string>(waits: (readonly ListWait<Cause>[])[]): ListWait<Cause>[] {
  const merge = joinedBy<ListWait<Cause>>(({ list }) => list, {
    cause: (causes) => causes.find((cause) => cause === "groups") ?? causes[0]!,
    keysOfOwner: maxOf,
    seconds: maxOf,
  });
  return merge(waits);
}
