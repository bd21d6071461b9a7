/**
 * While a list is rebuilt for a new order, each page costs its whole group (computed-pages.ts). So a group is rebuilt when it is first read,
 * ahead of the rest of its owner. Keys that enter it later bring their new rows with them. Nothing of this is stored.
 */
import type { DeclaredList } from "../../service/kinds.ts";
import type { Rebuild } from "../../turn/state/key-tables.ts";

/** A smaller group is cheap enough to compute for each reader. */
const minKeys = 50;
/** Further groups are asked for again by their next reader. */
const maxWaiting = 100;

export interface WantedGroup {
  readonly list: DeclaredList;
  /** The keys that have yet to get their new rows. */
  readonly names: string[];
}

export class WantedGroups {
  readonly #ofRebuilds = new WeakMap<Rebuild, Map<string, WantedGroup>>();
  readonly #waiting: WantedGroup[] = [];

  add(list: DeclaredList, rebuild: Rebuild, group: string, names: string[]): void {
    const groups = this.#ofRebuilds.getOrInsert(rebuild, new Map());
    if (names.length < minKeys || groups.has(group) || this.#waiting.length === maxWaiting) return;
    const wanted = { list, names };
    groups.set(group, wanted);
    this.#waiting.push(wanted);
  }

  isRebuilt(rebuild: Rebuild, group: string): boolean {
    return this.#ofRebuilds.get(rebuild)?.get(group)?.names.length === 0;
  }

  /** The group that has waited longest. */
  first(): WantedGroup | undefined {
    while (this.#waiting[0]?.names.length === 0) this.#waiting.shift();
    return this.#waiting[0];
  }
}
