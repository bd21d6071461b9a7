/** The stored names of the keys of each kind, awake or asleep, in order. Reading them may wait for the disk, and throw MK_LOG_DAMAGED. */
import type { MaceKenError } from "../../base/error.ts";
import type { KindDefinition } from "../../service/kinds.ts";
import type { KeyNames } from "../state/key-names.ts";
import { mergeSorted } from "../state/sorted-texts.ts";
import { sleeperTag, type Sleeper } from "./sleeper-format.ts";
import type { OnDamage } from "./sorted-store.ts";
import type { Sleepers } from "./sleepers.ts";
import { takeFirst } from "../../base/first-items.ts";

/**
 * The name spaces in which the sleeping keys of a kind are stored: the kind's first name, and "" for names without a path. A key
 * of a kind with `wasUnnamed` has a path as its name only if a named service has its plain name.
 */
export function spacesOf({ storedAs, wasUnnamed }: KindDefinition): string[] {
  return wasUnnamed ? [storedAs, ""] : [storedAs];
}

export class AllKeyNames {
  readonly awake: KeyNames;
  readonly #sleepers: Sleepers;

  constructor(awake: KeyNames, sleepers: Sleepers) {
    this.awake = awake;
    this.#sleepers = sleepers;
  }

  /** Reads no file. */
  count(kind: KindDefinition): number {
    const asleep = spacesOf(kind).map((space) => this.#sleepers.count(sleeperTag.space(space)));
    return asleep.reduce((sum, count) => sum + count, this.awake.count(kind));
  }

  /**
   * The names that begin with `prefix` and sort behind `after`. They are read lazily, and the open turn may wake or erase their keys. With
   * `damaged`, the keys of a damaged block are left out.
   */
  withPrefix(
    kind: KindDefinition,
    prefix: string,
    after = "",
    damaged?: (error: MaceKenError) => void,
  ): Iterable<string> {
    const asleep = spacesOf(kind).map((space) => this.#sleepers.names(space, prefix, after, damaged));
    return asleep.reduce((all, names) => mergeSorted(all, names), this.awake.withPrefix(kind, prefix, after));
  }

  /** Like `withPrefix`, with the whole entry in place of the name of each sleeper. */
  withSleepers(kind: KindDefinition, prefix: string, after: string, damaged: OnDamage): Iterable<string | Sleeper> {
    let all: Iterable<string | Sleeper> = this.awake.withPrefix(kind, prefix, after);
    for (const space of spacesOf(kind)) all = mergeSorted(all, this.#sleepers.inSpace(space, prefix, after, damaged));
    return all;
  }

  /** The first of those names. */
  page(kind: KindDefinition, limit: number, prefix = "", after = ""): string[] {
    return takeFirst(this.withPrefix(kind, prefix, after), limit);
  }
}
