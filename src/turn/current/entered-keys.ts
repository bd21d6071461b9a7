/**
 * What one turn knows about keyed services: the keys that it has entered, and the one whose code runs now. It ends with the turn, so
 * an undone turn leaves nothing behind. keys/key-opener.ts enters keys, and keys/finishing.ts acts on them at the end of the turn.
 */
import { appended, none } from "../../base/short-list.ts";
import type { CopyImage } from "../../heap/images/copy-image.ts";
import type { StoredGroup } from "../../heap/loading/group-reader.ts";
import type { Watch } from "../../service/aspect.ts";
import type { DeclaredList, KindKey, Kinds } from "../../service/kinds.ts";
import type { Sleeper, StoredRows } from "../state/key-tables.ts";
import { lastNameOf } from "../state/service-table.ts";
import { type Rollback, saverOf } from "../contract/field-rules.ts";

/**
 * Where a key is during a turn. The turn has a copy of a key that is "asleep". A "waking" key and its work are in the node's tables, but
 * its entries and rows leave the sorted files only when the turn's code has run (sleep/waking.ts).
 */
export type KeyWakefulness = "awake" | "asleep" | "waking";

/** What may have changed a key in a turn. Only a handler is to blame if the key's rows are not in order, and a hook such as `restarted()` is not. */
export type ChangedBy = "nothing" | "hooks" | "handler";

/** New objects that were made from the image of a sleeper. The log knows nothing of them. */
export interface KeyCopy {
  readonly name: string;
  readonly service: object;
  readonly sleeper: Sleeper;
  readonly group: StoredGroup;
}

/** The new image of a key that sleeps on after a write, and its new rows by the numbers of their tables (sleep/visits.ts). */
export interface Visit {
  readonly image: CopyImage;
  readonly rows: Map<number, StoredRows>;
  /** The key's new entry, once that is in the write buffer. */
  stored: Sleeper | undefined;
}

/** A keyed service that the turn has made. The heap does not notice changes of new objects (keys/newborn.ts). */
export interface NewKey {
  readonly key: EnteredKey;
  /** Undefined if that is not known. */
  isChanged(): boolean | undefined;
  /** Whether the key stays, if the turn ends now. */
  isKept(): boolean;
  /** Whether the constructor and `born()` have changed nothing outside of the new objects. */
  readonly isSelfContained: boolean;
  /** The service and the new objects that it reaches. Empty if the key is kept in any case. */
  readonly objects: readonly object[];
}

/** Sees the objects of a key while it wakes in a turn that will be undone. */
export interface WakingWatch {
  /** They are as they were stored. */
  loaded(group: StoredGroup): void;
  /** They have their new fields, and `upgraded` has not run yet. */
  initialised?(): void;
}

/** What one aspect of a service watches (aspects.ts). */
export interface WatchedValue {
  readonly service: object;
  readonly watch: Watch<object>;
  value: unknown;
  /** The value before this turn, put back when the turn is undone. */
  before: unknown;
  /** In development and tests: the entries that the value's collections have had at the last look. */
  entries?: readonly unknown[] | undefined;
}

/** A promise or deferred reply. Its stored field `owner` is the keyed service to which it belongs, or null for a named one. */
export interface Owned {
  owner?: object | null;
}

export class EnteredKey {
  readonly service: object;
  /** Whether the turn's input is for the key. Any other key is the callee of direct calls. */
  readonly isOwn: boolean;
  state: KeyWakefulness = "awake";
  /** Whether the turn has made the key. */
  isNew = false;
  /** Given if the key slept when the turn began, and at the end of the turn if it is born into the cache. */
  copy: KeyCopy | undefined;
  /** Given at the end of the turn, if the key was written and sleeps on. */
  visit: Visit | undefined;
  changedBy: ChangedBy;
  /** How many direct calls of it are running. */
  depth = 0;
  /** The values that its aspects watch. */
  watched: readonly WatchedValue[] = none;
  fate: "kept" | "ended" | "erased" = "kept";
  /** A direct call has erased the key, and has returned. */
  isErasedByCall = false;
  /** The key slept, and was ended or erased by its upgrade when this turn loaded it as a callee. */
  isRemovedByUpgrade = false;
  /** Whether its aspects are watched. */
  isPrepared = false;
  /** The key needs no `restarted()` after this turn. */
  hasStarted = false;
  /** Its `restarted()` has run in this turn, and has thrown, or has stored or started something. */
  hasUndoableRestart = false;
  /** Its kind and parameters, once they are known. A direct call knows them without parsing the name. */
  knownPath: KindKey | undefined;
  /** The rows that the functions of its lists have returned, unless it may have changed since. */
  computedRows: Map<DeclaredList, StoredRows | undefined> | undefined;

  constructor(service: object, isOwn: boolean) {
    this.service = service;
    this.isOwn = isOwn;
    this.changedBy = isOwn ? "handler" : "nothing";
  }

  /** The name that the key has, or had before it ended. Undefined for a service that has never had one. */
  get name(): string | undefined {
    return lastNameOf(this.service);
  }

  /** Undefined for a key without a kind. */
  path(kinds: Kinds): KindKey | undefined {
    this.knownPath ??= this.name === undefined ? undefined : kinds.keyOf(this.name);
    return this.knownPath;
  }

  get mayHaveChanged(): boolean {
    return this.changedBy !== "nothing";
  }

  /** During a direct call of the key: whether other code of it runs further up the stack. */
  get isCalledBack(): boolean {
    return this.isOwn || this.depth > 1;
  }

  /** Returns a function that takes back what the key's own code changes here from now on. */
  save(): Rollback {
    const rollBackFields = saveKeyFields(this);
    const values = this.watched.length === 0 ? none : this.watched.map((value) => ({ ...value }));
    return () => {
      rollBackFields();
      this.computedRows = undefined;
      for (const [at, value] of values.entries()) Object.assign(this.watched[at]!, value);
    };
  }
}

const saveKeyFields = saverOf<EnteredKey>({
  service: "fixed",
  isOwn: "fixed",
  isNew: "fixed",
  copy: "fixed",
  visit: "fixed",
  isRemovedByUpgrade: "fixed",
  changedBy: "restored",
  watched: "restored",
  fate: "restored",
  isErasedByCall: "restored",
  isPrepared: "restored",
  hasStarted: "restored",
  state: "custom",
  computedRows: "custom",
  depth: "scoped",
  knownPath: "kept",
  hasUndoableRestart: "kept",
  name: "derived",
  mayHaveChanged: "derived",
  isCalledBack: "derived",
});

export class EnteredKeys {
  /** In the order of entering. */
  all: readonly EnteredKey[] = none;
  /** The keyed service whose code runs, and to which new work belongs. Undefined while a named service runs. */
  currentKey: object | undefined;
  /** The name of the key whose direct call runs; undefined outside of direct calls. */
  calleeName: string | undefined;
  /** The key that the turn has made for its own request, if any. It enters the table only if it is kept. */
  newborn: NewKey | undefined;
  /** The turn's own key, if its message only reads and its `restarted()` has changed something. */
  restartedReader: EnteredKey | undefined;
  /** Whether the upgrade of the current key is running. */
  isUpgrading = false;
  /** Whether the turn may bring keys into the heap, however crowded that is. */
  hasRoom = false;
  /** The calls for which the keys wait that this turn wakes. The index of replies gets them only after the commit. */
  wokenCalls: Set<number> | undefined;
  /** Whether the turn has made a direct call that may write. */
  hasWritingCalls = false;
  /** Whether the turn ends or erases a key. */
  hasRemovals = false;
  /** The names of the keys that the turn erases. Undefined if there are none. */
  erasedNames: Set<string> | undefined;
  /** True in the first turn after a recovery, which also runs code of unknown services, such as the initialisers of new fields. */
  runsUnknownCode = false;
  /** Given if the turn only tries a waking. */
  trial: WakingWatch | undefined;
  /** Made for the second key. Most turns have one, and the first turn of a process may end thousands. */
  byService: Map<object, EnteredKey> | undefined;
  /** The callees that slept when the turn began, by their names. */
  copiedCallees: Map<string, EnteredKey> | undefined;
  /** The names in `erasedNames`, in order. */
  erasedInOrder: readonly string[] = none;
  /** While a constructor runs: the work that it has started, before there is a service to which that could belong. */
  unowned: Owned[] | undefined;

  get currentName(): string | undefined {
    return this.currentKey && lastNameOf(this.currentKey);
  }

  currentPath(kinds: Kinds): KindKey | undefined {
    const name = this.currentName;
    return name === undefined ? undefined : (this.find(this.currentKey!)?.path(kinds) ?? kinds.keyOf(name));
  }

  /** The name of the key that the turn makes for its own request, once its constructor has returned. */
  get nameOfNewKey(): string | undefined {
    const [first] = this.all;
    return first?.isOwn === true && first.isNew ? first.name : undefined;
  }

  get isConstructing(): boolean {
    return this.unowned !== undefined;
  }

  /** The values that are watched until the end of the turn. The aspects of a callee run when its call returns. */
  get watched(): readonly WatchedValue[] {
    let all: readonly WatchedValue[] = none;
    for (const { isOwn, watched } of this.all) if (isOwn && watched.length > 0) all = [...all, ...watched];
    return all;
  }

  /** Whether the turn erases this key, or its owner. */
  isErasing(name: string, kinds: Kinds): boolean {
    const { erasedNames } = this;
    return erasedNames !== undefined && (erasedNames.has(name) || erasedNames.has(kinds.ownerOf(name) ?? name));
  }

  find(service: object): EnteredKey | undefined {
    if (this.byService !== undefined) return this.byService.get(service);
    return this.all[0]?.service === service ? this.all[0] : undefined;
  }

  /** Adds the key, but does not make it the current one. */
  getOrAdd(service: object, isOwn = true): EnteredKey {
    const known = this.find(service);
    if (known !== undefined) return known;
    const key = new EnteredKey(service, isOwn);
    if (this.all.length === 1) this.byService = new Map([[this.all[0]!.service, this.all[0]!]]);
    this.byService?.set(service, key);
    this.all = appended(this.all, key);
    return key;
  }

  addCopy(copy: KeyCopy, isOwn: boolean): EnteredKey {
    const key = this.getOrAdd(copy.service, isOwn);
    key.state = "asleep";
    key.copy = copy;
    if (isOwn) return key;
    this.copiedCallees ??= new Map();
    this.copiedCallees.set(copy.name, key);
    return key;
  }

  /** Finds a key that the table of awake keys does not have: a copy, or the turn's own new key. */
  findOutsideTable(name: string): EnteredKey | undefined {
    const [first] = this.all;
    const isOutside = first !== undefined && (first.copy !== undefined || this.newborn !== undefined);
    return isOutside && first.name === name ? first : this.copiedCallees?.get(name);
  }

  findByName(name: string, awakeKeys: ReadonlyMap<string, object>): EnteredKey | undefined {
    const service = awakeKeys.get(name);
    return service === undefined ? this.findOutsideTable(name) : this.find(service);
  }

  /** Takes out a callee whose birth or upgrade is rolled back. */
  remove(key: EnteredKey): void {
    (this.all as EnteredKey[]).splice(this.all.lastIndexOf(key), 1);
    this.byService?.delete(key.service);
    this.copiedCallees?.delete(key.name!);
  }

  /** Returns a function that takes back the writing calls and removals from now on. */
  save(): Rollback {
    const rollBackFields = saveFields(this);
    const erasedCount = this.erasedInOrder.length;
    return () => {
      for (const name of this.erasedInOrder.slice(erasedCount)) this.erasedNames!.delete(name);
      rollBackFields();
    };
  }

  /** Makes the key the current one for the rest of the turn. Runs no code of the program. */
  enter(service: object): EnteredKey {
    this.currentKey = service;
    return this.getOrAdd(service);
  }

  /** Runs `run` with this current key, and then returns to the one before. */
  withKey(service: object | undefined, run: () => void): void {
    const before = this.currentKey;
    this.currentKey = service;
    try {
      run();
    } finally {
      this.currentKey = before;
    }
  }

  /** Enters the service that `make` constructs, and gives it the work that the constructor has started. */
  construct(make: () => object, isOwn: boolean): EnteredKey {
    const unowned: Owned[] = [];
    this.unowned = unowned;
    try {
      this.currentKey = make();
    } finally {
      this.unowned = undefined;
    }
    for (const work of unowned) work.owner = this.currentKey;
    return this.getOrAdd(this.currentKey, isOwn);
  }

  /** Stores in a new promise or deferred reply which key it belongs to. Where that is unknown, work/key-of-work.ts finds it later. */
  assignOwner(work: Owned): void {
    if (this.unowned !== undefined) this.unowned.push(work);
    else if (this.currentKey !== undefined || !this.runsUnknownCode) work.owner = this.currentKey ?? null;
  }

  /** The name of the sleeping key, if this service is a copy of it. */
  nameOfCopy(service: object): string | undefined {
    return this.find(service)?.copy?.name;
  }

  end(service: object): void {
    const key = this.getOrAdd(service);
    if (key.fate === "kept") key.fate = "ended";
    this.hasRemovals = true;
  }

  erase(service: object, name: string): void {
    this.getOrAdd(service).fate = "erased";
    this.erasedNames ??= new Set();
    if (!this.erasedNames.has(name)) this.erasedInOrder = appended(this.erasedInOrder, name);
    this.erasedNames.add(name);
    this.hasRemovals = true;
  }
}

const saveFields = saverOf<EnteredKeys>({
  hasWritingCalls: "restored",
  hasRemovals: "restored",
  erasedNames: "restored",
  erasedInOrder: "truncated",
  // A callee stays entered, unless its birth or upgrade is rolled back.
  all: "custom",
  byService: "custom",
  copiedCallees: "custom",
  currentKey: "scoped",
  calleeName: "scoped",
  isUpgrading: "scoped",
  unowned: "scoped",
  hasRoom: "kept",
  wokenCalls: "kept",
  newborn: "fixed",
  restartedReader: "fixed",
  runsUnknownCode: "fixed",
  trial: "fixed",
  currentName: "derived",
  nameOfNewKey: "derived",
  isConstructing: "derived",
  watched: "derived",
});
