/**
 * The troubles between the parts of a node, as notes, `maceken status`, the dashboard and the metrics all report them:
 * parts that do not answer other parts ("missing"), and mixed versions of the app. node/parts/part-watch.ts finds them.
 */
import { nameOfPart, type NodePart } from "../../base/part.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";

/** Why a part is missing, with the words that follow its name in a sentence. */
export const causeTexts = {
  unreachable: "cannot be reached",
  hung: "hangs",
  stopped: "has no process",
  starting: "is starting",
  unknown: "does not answer",
} as const;

export type MissingCause = keyof typeof causeTexts;

/** A part that has not answered another one for some seconds. */
export interface MissingPart {
  readonly part: number;
  readonly cause: MissingCause;
  /** The evidence for the cause. */
  readonly why: string;
  readonly remedy: string;
  /** In ms since 1970. */
  readonly sinceMs: number;
}

/** What one part sees of the others. */
export interface PartView {
  readonly missingParts: readonly MissingPart[];
  /** Whether it has been connected for some seconds with a part that runs another version of the app. */
  readonly seesOtherVersion: boolean;
  /** The number of its messages that are held back until an older part runs its version. */
  readonly heldMessages: number;
}

export interface MissedPart extends MissingPart {
  /** The parts to which it is missing. `why` and `remedy` come from the first of them. */
  readonly seenFrom: readonly number[];
}

/** Joins the lists of all parts, given by their index, so that each missing part appears once for each cause. */
export function missedParts(lists: readonly (readonly MissingPart[] | undefined)[]): MissedPart[] {
  const all = new Map<string, MissedPart>();
  for (const [index, list = []] of lists.entries())
    for (const missing of list) {
      const key = `${missing.part} ${missing.cause}`;
      const first = all.get(key) ?? { ...missing, seenFrom: [] };
      all.set(key, { ...first, seenFrom: [...first.seenFrom, index] });
    }
  return [...all.values()].sort((a, b) => a.part - b.part);
}

/** `part 1`, or `parts 0, 2`. */
export function formatPartIndexes(indexes: readonly number[]): string {
  return `${indexes.length === 1 ? "part" : "parts"} ${indexes.join(", ")}`;
}

/** `versions`: of the app by part, where they are known. Returns undefined if they are all the same. */
export function mixedVersions(
  versions: readonly (number | undefined)[],
  heldMessages: number,
): { readonly why: string; readonly remedy: string } | undefined {
  const distinct = [...new Set(versions.filter((version) => version !== undefined))].sort((a, b) => a - b);
  if (distinct.length < 2) return undefined;
  const groups = distinct.map((version) => {
    const indexes = [...versions.keys()].filter((index) => versions[index] === version);
    return `version ${version} in ${formatPartIndexes(indexes)}`;
  });
  const count = heldMessages === 0 ? "" : ` (${heldMessages} so far)`;
  return {
    why: `the app has ${groups.join(" and ")}; messages from newer parts to older ones are held back${count}`,
    remedy: `Finish the deployment: start version ${distinct.at(-1)} for the older parts. If one of them refuses it, remove the cause that its error names, for example with \`maceken calls cancel\`. To go back, start version ${distinct[0]} with --take-back-from ${distinct.at(-1)}.`,
  };
}

/** By part, the version of the app that it ran when this part last met it. */
export function versionsOfParts(kernel: KernelView, part: NodePart): (number | undefined)[] {
  return Array.from({ length: part.count }, (_, index) =>
    index === part.index ? kernel.state.version : kernel.peers.partVersions.get(nameOfPart(part.node, index)),
  );
}

/** How many messages wait for parts with a lower version of the app. */
export function heldMessagesOf(kernel: KernelView): number {
  let count = 0;
  for (const [peer, version] of kernel.peers.partVersions)
    if (version < kernel.state.version) count += kernel.channels.get(peer)?.outbox.length ?? 0;
  return count;
}
