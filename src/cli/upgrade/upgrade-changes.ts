/**
 * What the first turn of another version of an app changed in the state that was there before: which services, and some of the values. Code of the
 * version before would find these changes. New fields and new objects do not count.
 */
import { isPathName, pathSeparator } from "../../base/service-key.ts";
import type { LogWatch, RecordHead } from "../../kernel/kernel-loader.ts";
import { NodeState } from "../../turn/state/node-state.ts";
import { type Change, type ChangedObjects, changeLine } from "../../observe/state/describe-patch.ts";
import type { TurnDescription } from "../../observe/log/describe-turn.ts";

export interface ServiceChanges {
  readonly service: string;
  readonly values: number;
  /** Whether the turn changed so much that there may be more. */
  readonly isPart: boolean;
  /** The first few changes, such as `bank.total: 5 -> 500`. */
  readonly first: readonly string[];
}

/** Objects of a class that were there before, and that the first turn changes. Also counts where it sets new fields. */
export interface ClassOfChanged {
  readonly class: string;
  readonly objects: number;
  /** The first few changes of such objects, each with its path, the value before and after, and as a line. */
  readonly first: readonly Change[];
}

export const maxExamples = 3;
/** Limits how many similar changes are described, because an upgrade may change a million objects. */
export const maxAlikeChanged = 1_000;
const maxLineLength = 100;

/** Finds the turn in which the app's version last rose, as far as the log still has it. */
export class UpgradeTurn implements LogWatch {
  /** Undefined if the log no longer has that turn. */
  turnNumber: number | undefined;
  #before: number | undefined;

  image(object: object): void {
    // A patch has two images of an object that has gained a field.
    if (object instanceof NodeState) this.#before ??= object.version;
  }

  entry(): void {}

  turn({ turn }: RecordHead, root: object): void {
    if (this.#before !== undefined && this.#before < (root as NodeState).version) this.turnNumber = turn;
    this.#before = undefined;
  }
}

export function changesByService({
  changes,
  isPart,
}: Pick<TurnDescription, "changes" | "isPart">): readonly ServiceChanges[] {
  const found = new Map<string, { service: string; values: number; isPart: boolean; first: string[] }>();
  for (const change of changes) {
    if (change.what === "new") continue;
    const service = serviceOrKind(change);
    const known = found.getOrInsert(service, { service, values: 0, isPart: isPart === true, first: [] });
    known.values += change.count ?? 1;
    if (known.first.length < maxExamples) known.first.push(changeLine(change, maxLineLength));
  }
  return [...found.values()];
}

/** The changes of all keys of a kind are counted together. */
function serviceOrKind({ service, path }: Change): string {
  if (service === undefined) return path.split(/[.[]/, 1)[0]!;
  return isPathName(service) ? service.split(pathSeparator).at(-2)! : service;
}

/** The class with the most changed objects comes first. */
export function changesByClass({
  objects = new Map<string, ChangedObjects>(),
}: Pick<TurnDescription, "objects">): readonly ClassOfChanged[] {
  return Array.from(objects, ([name, changed]) => ({
    class: name,
    objects: changed.objects,
    first: changed.first.map(({ service: _, ...change }) => ({ ...change, text: changeLine(change, maxLineLength) })),
  })).sort((a, b) => b.objects - a.objects);
}
