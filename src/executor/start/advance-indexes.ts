/**
 * The survey and the indexes of a state that another process still changes. They are built once, and then follow each loaded turn, as that
 * process's own indexes follow each commit. So the start that takes the node over has no pass over the keys. Nothing reads them before it.
 */
import { type KeyedOperation, operation } from "../../heap/changes/keyed-changes.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { KeyIndexes } from "../../keys/life/key-indexes.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { unindexServiceNames } from "../../turn/state/service-table.ts";
import { LoadedChanges, type WatchedTable } from "../../turn/state/table-watcher.ts";
import { StateSurvey } from "./state-survey.ts";

export class AdvanceIndexes {
  readonly survey: StateSurvey;
  /** Undefined if the app has no keys. */
  readonly keys: KeyIndexes | undefined;
  readonly #state: NodeState;
  #changes: LoadedChanges | undefined;

  /** All loaded objects must have their marks. `keys` is empty. */
  constructor(state: NodeState, app: AppDefinition, keys: KeyIndexes | undefined) {
    this.#state = state;
    this.survey = new StateSurvey(state, app);
    this.keys = keys;
    keys?.watch();
  }

  /** Call it before a patch changes any Map or Set. */
  beforeEntry(collection: object, kind: KeyedOperation, key: unknown): void {
    const table = collection as WatchedTable<unknown, unknown>;
    if (this.keys?.watcher.indexOf(table) === undefined && !this.survey.reads(table)) return;
    this.#changes ??= new LoadedChanges();
    for (const each of kind === operation.clear ? table.keys() : [key]) this.#changes.note(table, each);
  }

  /** Call it when the objects of the turn have their marks. */
  afterTurn(): void {
    const changes = this.#changes;
    this.#changes = undefined;
    if (changes !== undefined) {
      this.survey.catchUp(changes, this.keys?.work);
      this.keys?.didLoad(changes);
    }
    this.keys?.watch();
  }

  /** Call it if more turns will be loaded without these indexes. */
  abandon(): void {
    unindexServiceNames(this.#state);
  }
}
