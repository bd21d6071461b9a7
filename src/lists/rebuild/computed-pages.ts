/**
 * Answers a reader during a rebuild that keeps the groups of its list. The stored rows say which keys a page has, or after a change of
 * `order`, which keys a group has. The rows of those keys come from the new function (fresh-rows.ts).
 */
import type { DeclaredList } from "../../service/kinds.ts";
import { orderOf } from "../rows/generations.ts";
import { groupOfRow, type ListedKey, positionOfRow, rowsIn, splitPosition, withoutValue } from "../rows/row-format.ts";
import { RowIndex } from "../rows/row-index.ts";
import { awaitsRebuild, storedList } from "../rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { PageQuery, PageSources, RowSource } from "../../turn/current/turn-keys.ts";
import type { StoredList } from "../../turn/state/key-tables.ts";
import { LiveRead, topics } from "../../turn/state/live-reads.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import type { FreshKey, FreshRows } from "./fresh-rows.ts";
import { groupsOfMove, isExpected } from "./moved-rows.ts";
import type { WantedGroups } from "./wanted-groups.ts";

/** The keys of a group that is sorted for a reader, and the rows that one turn sorts in all. */
export const maxSorted = { keys: 1_000, rows: 50_000 } as const;

type KeyOfRow = Pick<ListedKey, "name" | "params">;

export class ComputedPage {
  readonly #turn: ActiveTurn;
  readonly #fresh: FreshRows;
  readonly #wanted: WantedGroups;
  readonly #list: DeclaredList;
  readonly #stored: StoredList;
  readonly #query: PageQuery;

  constructor(turn: ActiveTurn, fresh: FreshRows, wanted: WantedGroups, list: DeclaredList, query: PageQuery) {
    this.#turn = turn;
    this.#fresh = fresh;
    this.#wanted = wanted;
    this.#list = list;
    this.#stored = storedList(turn.state, list.id);
    this.#query = query;
  }

  /** `storedSources` returns the stored rows below those that the turn has staged. Undefined if the reader has to wait. */
  sources(storedSources: () => readonly RowSource[]): PageSources | undefined {
    const rebuild = this.#stored.rebuild!;
    if (this.#query.groups.every((group) => this.#wanted.isRebuilt(rebuild, group)))
      return { sources: storedSources() };
    const keepsPositions = rebuild.outdated === "row";
    // The upgrade of a key stages rows, so the page is read again until it needs no upgrade.
    for (;;) {
      const { upgradeCount } = this.#fresh;
      const page = keepsPositions ? this.#withNewValues(storedSources()) : this.#inNewOrder(storedSources());
      if (page === undefined || this.#fresh.upgradeCount === upgradeCount) return page;
    }
  }

  /** Rows outside of the page keep their old values, which the reader does not get. */
  #withNewValues(sources: readonly RowSource[]): PageSources | undefined {
    const keys = this.#compute(this.#query.positionsIn(sources).map((position) => this.#keyAt(position)));
    if (keys === undefined) return undefined;
    const newRows = new Map<string, string>();
    for (const { visible } of keys.values()) for (const row of rowsIn(visible)) newRows.set(withoutValue(row), row);
    const renew = (row: string): string => newRows.get(withoutValue(row)) ?? row;
    const renewed = (source: RowSource): RowSource => ({
      count: (group) => source.count(group),
      first: (limit, from, below) => source.first(limit, from, below).map(renew),
      last: (limit, from, below) => source.last(limit, from, below).map(renew),
    });
    return { sources: sources.map(renewed) };
  }

  #inNewOrder(sources: readonly RowSource[]): PageSources | undefined {
    const index = new RowIndex();
    let hasMoves = false;
    for (const group of this.#query.groups) {
      const rows = this.#readGroup(sources, group);
      const keys = rows && this.#compute(rows.values());
      if (keys === undefined) return undefined;
      // A turn that has taken a key out of the group may yet be undone.
      if (!this.#turn.entered.hasWritingCalls)
        this.#wanted.add(this.#list, this.#stored.rebuild!, group, [...keys.keys()]);
      for (const [row, { name }] of rows!) if (!keys.has(name)) index.add(name, row);
      for (const [name, { rebuilt, visible }] of keys) {
        for (const row of rowsIn(visible)) if (groupOfRow(row) === group) index.add(name, row);
        hasMoves ||= groupsOfMove(rebuilt).includes(group);
      }
    }
    return { sources: [index], computedIn: hasMoves ? orderOf(this.#stored.rebuild) : undefined };
  }

  /** The rows of a group with their keys. Undefined if there are too many. */
  #readGroup(sources: readonly RowSource[], group: string): Map<string, KeyOfRow> | undefined {
    const count = sources.reduce((sum, source) => sum + source.count(group), 0);
    this.#fresh.sortedRows += count;
    if (this.#fresh.sortedRows > maxSorted.rows) return undefined;
    const rows = new Map<string, KeyOfRow>();
    const names = new Set<string>();
    // The first rows of a large group show that it has too many keys. All rows are read only if keys have several.
    for (const limit of count > maxSorted.keys ? [maxSorted.keys + 1, count] : [maxSorted.keys])
      for (const row of sources.flatMap((source) => source.first(limit, group, group + afterAll))) {
        const key = this.#keyAt(positionOfRow(row, group));
        rows.set(row, key);
        names.add(key.name);
        if (names.size > maxSorted.keys) return undefined;
      }
    return rows;
  }

  #keyAt(position: string): KeyOfRow {
    const { kind } = this.#list;
    const { owner } = this.#query;
    const { params } = splitPosition(position, owner === undefined ? kind.params.length : 1);
    if (owner !== undefined) params.unshift(owner);
    return { name: this.#turn.keys!.kinds.nameOf({ kind, params }), params };
  }

  /** The rows of those keys that the rebuild has yet to reach, by their names. */
  #compute(keys: Iterable<KeyOfRow>): Map<string, FreshKey> | undefined {
    const { liveReads } = this.#turn;
    const { mustRead } = this.#turn.request;
    const computed = new Map<string, FreshKey>();
    for (const key of keys) {
      if (computed.has(key.name) || !awaitsRebuild(this.#list, this.#stored, key)) continue;
      const fresh = this.#fresh.of(this.#list, key.name);
      if (fresh === undefined || !isExpected(this.#stored.rebuild!, fresh.rebuilt)) return undefined;
      computed.set(key.name, fresh);
      // A change of the key publishes its stored rows, which may lie outside of the page.
      if (mustRead instanceof LiveRead) liveReads.subscribe(mustRead, topics.key(key.name));
    }
    return computed;
  }
}
