/**
 * Works out at a start what the new code means for the sleeping keys, which are on disk and cannot be changed now. The
 * state records what they have missed for each *era*, the period between two such changes in which keys fell asleep. A
 * key catches up when it wakes (keys/sleep/woken-upgrade.ts).
 *
 * New fields that all objects get alike are noted with their values, and can wait for ever. Every other change needs code that a later
 * version may not have, such as `upgraded` or an entry of `renamedFields`. Those keys are *due*: a background pass wakes them.
 *
 * A *shape* is the class and the property names of stored objects. A *tag* is a fact about a sleeping key that the
 * state counts, such as a shape that the key uses (turn/sorted/code-tags.ts).
 */
import { isOutdated } from "../../async/suspended-calls.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { StandInRecord } from "../../heap/classes/class-registry.ts";
import { findField, movesOf, todaysNameOf } from "../../heap/loading/field-moves.ts";
import { type LastCode, newlyHidingFields } from "../../heap/loading/field-risks.ts";
import { type ClassChange, OutdatedObjects } from "../../heap/loading/outdated-objects.ts";
import { type Constant, Shape } from "../../heap/objects/shapes.ts";
import { methodOf, findMethod } from "../../service/service-class.ts";
import type { Era, MissedChanges } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { SleepingCode, SleepingShape } from "./sleeping-code.ts";
import { formatSleepers } from "./upgrade-facts.ts";
import { fateOf } from "../../turn/work/outdated-frames.ts";

/** A shape of a class that the program has. */
export interface PlannedShape extends SleepingShape {
  /** What the keys had missed at the last start, and what they have missed now. */
  readonly before: MissedChanges | undefined;
  readonly now: MissedChanges;
  /** What this start would do to the objects if they were awake. Its `objects` counts keys. */
  readonly news: ClassChange;
  /** The public fields that earlier starts would have added, and the shape with them. */
  readonly carried: ReadonlyMap<string, unknown>;
  readonly grownShape: Shape;
  /** False if `news` is empty. */
  readonly isReported: boolean;
}

export class SleeperPlan {
  readonly code: SleepingCode;
  readonly shapes: PlannedShape[] = [];
  /** The shapes of classes and static constants that the program does not have. */
  readonly missing: SleepingShape[] = [];
  readonly changedConstants: Constant[] = [];
  /** The `news` that are not empty, by class. */
  readonly changes: ClassChange[] = [];
  /** For people: what an earlier version has yet to do, and this one cannot. */
  readonly unfinished: string[] = [];
  readonly dueTags = new Set<string>();
  /** Whether this start changes the version, a class, a function or a method that sleeping keys depend on. */
  readonly isNew: boolean;
  readonly #state: NodeState;
  readonly #version: number;
  readonly #last: LastCode;
  readonly #eras = new Map<number, Era>();

  /** `version`: that of the app. */
  constructor(state: NodeState, code: SleepingCode, version: number, last: LastCode) {
    this.code = code;
    this.#state = state;
    this.#version = version;
    this.#last = last;
    for (const era of new Set(code.shapes.map((each) => each.era))) this.#planEra(era);
    // Waking would change nothing for a held call whose code is gone.
    for (const { tag, specimen, isHeld } of code.frames)
      if (isOutdated(specimen) && !(isHeld && "why" in fateOf(specimen))) this.dueTags.add(tag);
    for (const { tag, service, method } of code.calls)
      if (findMethod(service, method) === undefined) this.dueTags.add(tag);
    this.changes.sort((a, b) => (a.name < b.name ? -1 : 1));
    this.isNew = version !== state.version || this.changes.length > 0 || this.#hasMoreDueTags;
  }

  get #hasMoreDueTags(): boolean {
    const before = new Set(this.#state.sleep?.pass?.tags);
    return [...this.dueTags].some((tag) => !before.has(tag));
  }

  #planEra(number: number): void {
    const { shapes } = this.code.sleepers.heap;
    const ended = this.#state.sleep!.eras?.get(number);
    const { constructed, shapeCount } = ended ?? { constructed: this.#last.constructed, shapeCount: shapes.size };
    const outdated = new OutdatedObjects(shapes, { constructed, shapeCount });
    const missed = new Map<number, MissedChanges>();
    for (const entry of this.code.shapes) {
      const { era, shape } = entry;
      if (era !== number) continue;
      if (shape.constant?.hasChanged === true) this.changedConstants.push(shape.constant);
      if (shape.record instanceof StandInRecord) this.missing.push(entry);
      else if (shape.record !== undefined && shape.constant?.object === undefined) {
        const now = this.#planShape(entry, ended?.missed.get(shape.number), outdated);
        if (now !== undefined) missed.set(shape.number, now);
      }
    }
    // An era goes on as long as its keys miss nothing.
    if (ended !== undefined || missed.size > 0) this.#eras.set(number, { constructed, shapeCount, missed });
  }

  /** Undefined if the objects are as they would be if they had been awake. */
  #planShape(
    entry: SleepingShape,
    before: MissedChanges | undefined,
    outdated: OutdatedObjects,
  ): MissedChanges | undefined {
    const { shape, keys, spaces, tags } = entry;
    const change = outdated.changeOf(shape);
    const { given, renamed } = followRenames(shape, before, change);
    const news = { ...withoutKnown(change, before, given, renamed), objects: keys };
    const carried = new Map([...given].filter(([name]) => !name.startsWith("#")));
    const grownShape = carried.size === 0 ? shape : withFields(shape, [...carried.keys()]);
    for (const [name, value] of outdated.uniformValuesOf(shape)) if (!given.has(name)) given.set(name, value);
    const upgradeFrom = spaces.length === 0 ? undefined : this.#upgradeFrom(entry, before?.upgradeFrom);
    const hiding = newlyHidingFields(grownShape, this.#last);
    const now: MissedChanges = { upgradeFrom, change, given, hiding };
    const isReported = !isEmpty(news) || (before === undefined && !shape.isCurrent);
    this.shapes.push({ ...entry, before, now, news, carried, grownShape, isReported });
    this.#checkRenames(entry, before, change);
    if (isReported) addChange(this.changes, news);
    const isDue = upgradeFrom !== undefined || hiding.length > 0 || !outdated.isUniform(shape, given);
    if (isDue) for (const tag of tags) this.dueTags.add(tag);
    return isDue || !shape.isCurrent || !isEmpty(change) || given.size > 0 ? now : undefined;
  }

  /**
   * Returns the version with which `upgraded` has to be called when such a key wakes; undefined if no call is due.
   * Versions in which the class has no `upgraded` need no call. `owed`: the argument of a call that the key has already
   * missed.
   */
  #upgradeFrom({ shape: { record }, keys }: SleepingShape, owed: number | undefined): number | undefined {
    const hasHook = methodOf(record!.type.prototype, "upgraded") !== undefined;
    const from = this.#state.version;
    if (this.#version < from) return hasHook && owed !== undefined && owed < this.#version ? owed : undefined;
    if (owed !== undefined && !hasHook)
      this.unfinished.push(`${shortName(record!.name)}.upgraded(${owed}) has yet to run in ${formatSleepers(keys)}`);
    return owed ?? (hasHook && from < this.#version ? from : undefined);
  }

  #checkRenames({ shape, keys }: SleepingShape, before: MissedChanges | undefined, now: ClassChange): void {
    for (const [from, to] of Object.entries(before?.change.renamed ?? {})) {
      const isKnown = now.renamed?.[from] !== undefined || movesOf(shape).blocked.some((each) => each.from === from);
      if (to !== null && !isKnown && findField(shape.record!, from) === undefined)
        this.unfinished.push(
          `${shortName(now.name)}.${from} has yet to be renamed to ${to} in ${formatSleepers(keys)}`,
        );
    }
  }

  /** Whether `upgraded` has yet to run in keys of this era, and so may still repair them. */
  owesUpgraded(era: number): boolean {
    return this.shapes.some((each) => each.era === era && each.now.upgradeFrom !== undefined);
  }

  /** Call it in the first turn, before any code of the program runs. */
  store(): void {
    const { sleep } = this.#state;
    if (sleep === undefined) return;
    const hasOtherEras = this.#eras.size !== (sleep.eras?.size ?? 0);
    const hasEnded = this.#eras.has(sleep.era ?? 0);
    if (hasEnded) touch(sleep).era = (sleep.era ?? 0) + 1;
    if (this.#eras.size === 0 && hasOtherEras) delete touch(sleep).eras;
    else if (this.#eras.size > 0 && (this.isNew || hasEnded || hasOtherEras || this.#hasOtherFields))
      touch(sleep).eras = this.#eras;
    const { pass } = sleep;
    const tags = [...this.dueTags].sort();
    if (tags.length === 0) {
      if (pass !== undefined) delete touch(sleep).pass;
      return;
    }
    // Keys that have failed get another chance, because their code may have been repaired.
    const goesOn = pass !== undefined && pass.after !== null && pass.failed === 0 && !this.#hasMoreDueTags;
    const { after, woken } = goesOn ? pass : { after: "", woken: 0 };
    touch(sleep).pass = { tags, after, woken, failed: 0 };
  }

  /** Whether a class has lost a field that the keys have yet to get, or a field no longer hides a member. Neither is reported. */
  get #hasOtherFields(): boolean {
    const textOf = ({ change, given, hiding }: MissedChanges): string =>
      JSON.stringify([change, [...given.keys()], hiding]);
    return this.shapes.some(({ before, now }) => before !== undefined && textOf(before) !== textOf(now));
  }
}

/** Returns a copy of the shape with more fields. The copy is not registered in the heap's table of shapes. */
function withFields(shape: Shape, fields: readonly string[]): Shape {
  const { heap, number, keys, classes, attributes, record } = shape;
  return new Shape(heap, number, {
    ...shape,
    keys: [...keys, ...fields],
    classes: [...classes, { className: record!.name, privates: [], fields }],
    attributes: attributes === "" ? "" : attributes + "0".repeat(fields.length),
  });
}

/** The fields that earlier versions have given, as this version would leave them in objects that are awake. */
function followRenames(
  { record }: Shape,
  before: MissedChanges | undefined,
  { added }: ClassChange,
): { readonly given: Map<string, unknown>; readonly renamed: Record<string, string> } {
  const given = new Map<string, unknown>();
  const renamed: Record<string, string> = {};
  for (const [stored, value] of before?.given ?? []) {
    const name = todaysNameOf(record!, stored) ?? stored;
    if (name !== stored) renamed[stored] = name;
    if (!name.startsWith("#") || added.includes(name)) given.set(name, value);
  }
  return { given, renamed };
}

/** Leaves out what earlier starts have reported. */
function withoutKnown(
  change: ClassChange,
  before: MissedChanges | undefined,
  given: ReadonlyMap<string, unknown>,
  renamedSince: Readonly<Record<string, string>>,
): ClassChange {
  if (before === undefined) return change;
  const known = before.change;
  const isNew = (field: string): boolean => !known.added.includes(field) && !given.has(field);
  const isGone = (field: string): boolean => !change.added.includes(field) && !Object.hasOwn(renamedSince, field);
  const gone = known.added.filter(isGone).filter((field) => !Object.values(change.renamed ?? {}).includes(field));
  const moves = Object.entries(change.renamed ?? {}).filter(([from, to]) => known.renamed?.[from] !== to);
  const renamed = { ...renamedSince, ...Object.fromEntries(moves) };
  return {
    name: change.name,
    storedName: known.name,
    objects: change.objects,
    added: change.added.filter(isNew),
    uninitialised: change.uninitialised.filter(isNew),
    dropped: [...without(change.dropped, known.dropped), ...gone.filter((field) => field.startsWith("#"))],
    left: [...without(change.left, known.left), ...gone.filter((field) => !field.startsWith("#"))],
    unset: without(change.unset, known.unset),
    ...(Object.keys(renamed).length > 0 && { renamed }),
  };
}

function without(fields: readonly string[], others: readonly string[]): string[] {
  return fields.filter((field) => !others.includes(field));
}

function isEmpty({ name, storedName, added, dropped, left, unset, renamed }: ClassChange): boolean {
  const count = added.length + dropped.length + left.length + unset.length;
  return count === 0 && renamed === undefined && name === storedName;
}

/** Adds a change to a list, where changes that differ only in their counts become one. */
function addChange(changes: ClassChange[], change: ClassChange): void {
  const textOf = (each: ClassChange): string => JSON.stringify({ ...each, objects: 0 });
  const known = changes.find((each) => each.name === change.name && textOf(each) === textOf(change));
  if (known === undefined) changes.push({ ...change });
  else known.objects += change.objects;
}
