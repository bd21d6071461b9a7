/**
 * Keeps a list with `staleReads` open. During a rebuild, a message that only reads gets the stored rows, as during a
 * comparison. Its code may not fit the old rows, so a turn that fails after such a read waits for the new ones.
 */
import { Rejection } from "../../base/rejection.ts";
import { isReading } from "../../heap/changes/barrier.ts";
import { type DeclaredList, prefixBelow } from "../../service/kinds.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { waitFor } from "../../turn/running/needs.ts";
import { listTopic } from "../rows/batches.ts";
import { hasAllKeys, incompleteParts } from "../rows/global-rows.ts";
import { noteListsRead } from "../rows/live-rows.ts";
import { staysOpen, storedList } from "../rows/stored-lists.ts";
import type { ListPasses } from "./list-passes.ts";

export class StaleReads {
  readonly #passes: ListPasses;
  /** The first stale read of the running turn. */
  #first: { readonly id: string; readonly prefix: string } | undefined;

  constructor(passes: ListPasses) {
    this.#passes = passes;
  }

  /** Whether the running code gets rows of this owner that may be outdated. The pass then takes the owner first. */
  admit(turn: ActiveTurn, list: DeclaredList, owner: string | undefined): boolean {
    // The hooks of a callee can write, even in a `readOnly` message.
    if (!list.definition.allowsStaleReads || !turn.request.onlyReads || !isReading()) return false;
    noteListsRead(turn);
    const stored = storedList(turn.state, list.id);
    const parts = incompleteParts(turn.state, stored);
    if (!parts.every((part) => hasAllKeys(stored.copies?.get(part)))) return false;
    const prefix = owner === undefined ? "" : prefixBelow(list.kind, owner);
    const isRebuilt = this.#passes.requireDone(stored.rebuild, list, prefix);
    if (!isRebuilt && !staysOpen(list, stored)) return false;
    const comparison = stored.comparison?.holds === "writers" ? stored.comparison : undefined;
    const isUpgraded = this.#passes.requireDone(comparison, list, prefix) && comparison?.awaitsSample !== true;
    if (isRebuilt && isUpgraded && parts.length === 0) return false;
    this.#first ??= { id: list.id, prefix };
    return true;
  }

  /** Call it when the turn throws or refuses. If it has read stale rows, it is aborted, and waits for their owner. */
  postponeFailure(turn: ActiveTurn, error: unknown): void {
    if (this.#first === undefined || turn.need !== undefined) return;
    // No wait makes a cursor valid again.
    if (error instanceof Rejection && error.code === "MK_CURSOR_INVALID") return;
    const { id, prefix } = this.#first;
    const why = `the list ${id} is being rebuilt, and this read has failed on its stale rows`;
    waitFor(turn, { kind: "list", topic: listTopic(id, prefix) }, why);
  }

  forgetTurn(): void {
    this.#first = undefined;
  }
}
