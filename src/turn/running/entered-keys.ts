/**
 * What one turn knows about keyed services: the keys that it has entered, and the one whose code runs now. It ends with the turn, so
 * an undone turn leaves nothing behind. keys/keyed-services.ts enters keys, and keys/finishing.ts acts on them at the end of the turn.
 */
import { appended, none } from "../../base/short-list.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { CopyImage } from "../../heap/images/copy-image.ts";
import type { StoredGroup } from "../../heap/loading/group-reader.ts";
import type { Watch } from "../../service/aspect.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { Sleeper, StoredRows } from "../state/key-tables.ts";
import { type ReplyState, TimerState } from "../state/node-state.ts";
import { lastNameOf } from "../state/service-table.ts";

/** Where the turn has got a key's service from. */
export type KeyOrigin =
  | { readonly kind: "awake" }
  | { readonly kind: "new"; readonly newborn: NewKey }
  /** A direct call has made the key, which is in the table already. */
  | { readonly kind: "made" }
  /** A copy of a sleeper. Nothing that is written to it counts. */
  | { readonly kind: "copy"; readonly copy: KeyCopy }
  | Visit
  /** The turn wakes the key. `runsCode`: an upgrade runs code of the program for it. */
  | { readonly kind: "woken"; readonly replies: readonly ReplyState[]; readonly runsCode: boolean };

/** New objects that were made from the image of a sleeper. They are in no table, and the log knows nothing of them. */
export interface KeyCopy {
  readonly name: string;
  readonly service: object;
  readonly sleeper: Sleeper;
  readonly group: StoredGroup;
  /** An upgrade has yet to run code for the key. */
  readonly isOutdated: boolean;
}

/** A copy whose changes count (sleep/visits.ts). */
export interface Visit {
  readonly kind: "visited";
  readonly copy: KeyCopy;
  /** The timers of the copy that the turn has cancelled. */
  readonly cancelled: object[];
  /** At the end of the turn, if the key sleeps on: its new image, and its new rows by the numbers of their tables. */
  image: CopyImage | undefined;
  readonly rows: Map<number, StoredRows>;
}

/** A keyed service that the turn has made. The heap does not notice changes of new objects (keys/newborn.ts). */
export interface NewKey {
  /** Undefined if that is not known. */
  isChanged(): boolean | undefined;
  /** Whether the key stays, if the turn ends now. */
  isKept(): boolean;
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

/** "own": the turn's input is for the key. The others are callees of direct calls, which have only read it, or may have changed it. */
export type KeyRole = "own" | "read" | "written";

const awake: KeyOrigin = { kind: "awake" };

export class EnteredKey {
  readonly service: object;
  role: KeyRole;
  origin: KeyOrigin = awake;
  /** How many direct calls of it are running. */
  depth = 0;
  /** The values that its aspects watch. */
  watched: readonly WatchedValue[] = none;
  fate: "kept" | "ended" | "erased" = "kept";
  /** The method of the request, if the key existed before the turn. */
  method: string | undefined;
  /** Whether its aspects are watched, and its `restarted()` has been considered. */
  isPrepared = false;
  /** The key needs no `restarted()` after this turn. */
  hasStarted = false;

  constructor(service: object, role: KeyRole) {
    this.service = service;
    this.role = role;
  }

  /** The name that the key has, or had before it ended. Undefined for a service that has never had one. */
  get name(): string | undefined {
    return lastNameOf(this.service);
  }

  get mayHaveChanged(): boolean {
    const { origin } = this;
    if (this.role === "read" && !this.hasStarted) return false;
    return origin.kind === "woken" ? origin.runsCode : origin.kind !== "copy";
  }

  /** Given if the turn has a copy of the key, and may have changed it. */
  get visit(): Visit | undefined {
    return this.origin.kind === "visited" && this.mayHaveChanged ? this.origin : undefined;
  }

  /** The timers of a copy are in no table. Undefined for any other key. */
  get timersOfCopy(): TimerState[] | undefined {
    const { origin } = this;
    if (!("copy" in origin)) return undefined;
    const timers = origin.copy.group.roots.filter((root) => root instanceof TimerState);
    return origin.kind === "copy" ? timers : timers.filter((timer) => !origin.cancelled.includes(timer));
  }

  cancelTimerOfCopy(timer: TimerState): void {
    if (this.timersOfCopy?.includes(timer) !== true) return;
    // Whoever asks whether the turn has changed anything looks at the dirty objects.
    touch(timer);
    if (this.origin.kind === "visited") this.origin.cancelled.push(timer);
  }
}

export class EnteredKeys {
  /** In the order of entering. */
  all: readonly EnteredKey[] = none;
  /** The keyed service whose code runs, and to which new work belongs. Undefined while a named service runs. */
  currentKey: object | undefined;
  /** The name of the key whose direct call runs; undefined outside of direct calls. */
  calleeName: string | undefined;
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
  #byService: Map<object, EnteredKey> | undefined;
  /** While a constructor runs: the work that it has started, before there is a service to which that could belong. */
  #unowned: Owned[] | undefined;

  get currentName(): string | undefined {
    return this.currentKey && lastNameOf(this.currentKey);
  }

  get isConstructing(): boolean {
    return this.#unowned !== undefined;
  }

  /** The values that are watched until the end of the turn. The aspects of a callee run when its call returns. */
  get watched(): readonly WatchedValue[] {
    let all: readonly WatchedValue[] = none;
    for (const { role, watched } of this.all) if (role === "own" && watched.length > 0) all = [...all, ...watched];
    return all;
  }

  /** Whether the turn erases this key, or its owner. */
  isErasing(name: string, kinds: Kinds): boolean {
    const { erasedNames } = this;
    return erasedNames !== undefined && (erasedNames.has(name) || erasedNames.has(kinds.ownerOf(name) ?? name));
  }

  find(service: object): EnteredKey | undefined {
    if (this.#byService !== undefined) return this.#byService.get(service);
    return this.all[0]?.service === service ? this.all[0] : undefined;
  }

  /** Adds the key, but does not make it the current one. */
  getOrAdd(service: object, role: KeyRole = "own"): EnteredKey {
    const known = this.find(service);
    if (known !== undefined) return known;
    const key = new EnteredKey(service, role);
    if (this.all.length === 1) this.#byService = new Map([[this.all[0]!.service, this.all[0]!]]);
    this.#byService?.set(service, key);
    this.all = appended(this.all, key);
    return key;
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
  construct(make: () => object, role: KeyRole): EnteredKey {
    const unowned: Owned[] = [];
    this.#unowned = unowned;
    try {
      this.currentKey = make();
    } finally {
      this.#unowned = undefined;
    }
    for (const work of unowned) work.owner = this.currentKey;
    return this.getOrAdd(this.currentKey, role);
  }

  /** Stores in a new promise or deferred reply which key it belongs to. Where that is unknown, keys/promise-owners.ts finds it later. */
  assignOwner(work: Owned): void {
    if (this.#unowned !== undefined) this.#unowned.push(work);
    else if (this.currentKey !== undefined || !this.runsUnknownCode) work.owner = this.currentKey ?? null;
  }

  /** The key that the turn has made for its own request, if any. */
  get newborn(): NewKey | undefined {
    for (const { origin } of this.all) if (origin.kind === "new") return origin.newborn;
    return undefined;
  }

  /** The name of the sleeping key, if this service is a copy of it. */
  nameOfCopy(service: object): string | undefined {
    const key = this.find(service);
    return key !== undefined && "copy" in key.origin ? key.name : undefined;
  }

  end(service: object): void {
    const key = this.getOrAdd(service);
    if (key.fate === "kept") key.fate = "ended";
    this.hasRemovals = true;
  }

  erase(service: object, name: string): void {
    this.getOrAdd(service).fate = "erased";
    this.erasedNames ??= new Set();
    this.erasedNames.add(name);
    this.hasRemovals = true;
  }
}
