/**
 * Rebuilds a heap from the chunks of a snapshot and the patches of later turns (image-reader.ts), and hands the objects
 * over to it in `finish`. A standby also calls `prepare`, `show` and `prune` between patches. The only code of the
 * program that runs here decodes values and makes volatile fields. Damage that the log's checksums did not find leads to
 * a DecodeError, never to a wrong heap.
 *
 * An object belongs to the heap once it has its *mark*: hidden fields with its ID and its *shape*, which is its class
 * and property names (objects/mark.ts, objects/shapes.ts). A *growth* gives the same new fields to all objects of a
 * shape at once (loading/growth.ts).
 */
import { assert } from "../base/assert.ts";
import type { Reader } from "../codec/reader.ts";
import type { CodecFailure } from "../codec/value-codec.ts";
import { isTracked, track } from "./changes/tracked-collections.ts";
import { StandInRecord } from "./classes/class-registry.ts";
import type { Content } from "./classes/encoded-values.ts";
import { noteUnusual } from "./classes/unusual-objects.ts";
import type { Heap } from "./heap.ts";
import type { StoredClasses } from "./loading/class-resolver.ts";
import { type DecodedValues, decodeLoaded, undecodable } from "./loading/decode-loaded.ts";
import { EarlyCompletion } from "./loading/early-completion.ts";
import { copyMoved } from "./loading/field-moves.ts";
import { FieldRisks, type LastCode } from "./loading/field-risks.ts";
import type { StoredGrowth } from "./loading/growth.ts";
import { isProgramConstant } from "./loading/content-reader.ts";
import { ImageReader } from "./loading/image-reader.ts";
import type { LastUses } from "./loading/last-uses.ts";
import { LoadedGrowths } from "./loading/loaded-growths.ts";
import { empty, type LoadedObjects } from "./loading/loaded-objects.ts";
import type { LoaderWatch } from "./loading/loader-watch.ts";
import { OutdatedObjects } from "./loading/outdated-objects.ts";
import { ReachableObjects } from "./loading/reachable-objects.ts";
import { TableWatch } from "./loading/table-watch.ts";
import { idOf, mark, unmark } from "./objects/mark.ts";
import { restoreIntegrity } from "./objects/own-properties.ts";
import type { Constant, Shape } from "./objects/shapes.ts";
import { makeVolatiles } from "./loading/make-volatiles.ts";

export type { LastUses };

type Type = abstract new (...args: never[]) => object;

export interface FinishOptions {
  /** Returns what the state says about the code that ran last. If it is given, `risks` are collected. */
  readonly lastCode?: (root: object) => LastCode;
  /** Skips the search for objects whose class has changed, because the caller will not update them. */
  readonly asItIs?: boolean;
  /** False leaves volatile fields out. */
  readonly volatiles?: boolean;
  /** Leaves out the volatile fields of the extensible objects with these prototypes. */
  readonly postponed?: ReadonlySet<unknown> | undefined;
  /** Gives uniform new fields to many objects at once. The first turn must record that (growth.ts). */
  readonly grows?: boolean;
  /**
   * The values from which code of the program can still reach objects; by default the root. If classes have changed,
   * no initialisers run for any other object, and it gets no volatile fields.
   */
  readonly liveRoots?: (wanted: readonly object[]) => Iterable<unknown>;
  /** Says without a search whether `liveRoots` reach an object with volatile fields. Undefined if that is not known. */
  readonly isLive?: (object: object) => boolean | undefined;
  /** Leaves out the volatile fields of such objects even if no class has changed, which may cost a walk of the heap. */
  readonly skipsDroppedVolatiles?: boolean;
  /** Only objects of exactly this class are passed to `each`, and none if it is null. */
  readonly type?: Type | null;
  /** Called from time to time while objects get their marks, which may make the engine copy their properties. */
  readonly onProgress?: () => void;
  /** Called when all objects are complete, and the loader still holds the unreachable ones. */
  readonly onComplete?: () => void;
}

/** Objects that need a further step when their content is complete, each with its shape. */
interface Unfinished {
  volatile: [object, Shape][];
  readonly frozen: [object, Shape][];
}

export class HeapLoader {
  /** Constants whose content has changed in the program. Known after `finish`. */
  readonly changedConstants: Constant[] = [];
  /** The loaded objects of classes that the program does not have. Known after `finish`, if that was given `lastCode`. */
  readonly standIns: object[] = [];
  /** Stored fields that the program may misread. Known after `finish`, if that was given `lastCode`. */
  risks: FieldRisks | undefined;
  readonly #heap: Heap;
  readonly #images: ImageReader;
  readonly #growths: LoadedGrowths;
  /** Whether the state may have values that cannot be decoded. */
  #hasUndecoded = false;
  /** While this is set, it has seen all prepared objects. */
  #early: EarlyCompletion | undefined;
  /** Whether reads of a standby may have changed volatile fields. */
  #hasUsedVolatiles = false;
  #reachableCounts: ReadonlyMap<Shape, number> | undefined;

  /** `beforeGrowth` is called before a large Map or Set allocates its next table. It may throw. */
  constructor(heap: Heap, beforeGrowth: (bytes: number) => void = () => {}) {
    this.#heap = heap;
    this.#images = new ImageReader(heap.shapes);
    this.#images.tables = new TableWatch({ beforeGrowth, memory: () => heap.growth.memory });
    this.#growths = new LoadedGrowths(heap.shapes);
  }

  set watches(watches: readonly LoaderWatch[]) {
    this.#images.watches = watches;
  }

  /** See ImageReader. */
  get progress(): Readonly<Pick<ImageReader, "lastImageTurn" | "classChanges">> {
    return this.#images;
  }

  /** The program's classes for the class names in the log. */
  get classes(): StoredClasses {
    return this.#images.classes;
  }

  /** Undefined until a snapshot or the patch of the birth turn was read. */
  get root(): object | undefined {
    return this.#images.root;
  }

  get objectCount(): number {
    return this.#images.loaded.size;
  }

  /** The most memory that one of the loaded collections needs for a moment, in addition to its own size. */
  get transientBytes(): number {
    return this.#images.tables!.transientBytes;
  }

  // ---- reading the log

  /** The chunks must come in the order in which they were written. */
  snapshotChunk(reader: Reader): void {
    this.#images.snapshotChunk(reader);
  }

  /** Turns must come in order: a patch uses the shapes of those before. */
  patch(reader: Reader, turn: number): void {
    this.#images.patch(reader, turn);
  }

  /** Call it after the patch of the turn that has put `stored` into the state: it gave fields to all objects of some shapes. */
  grow(stored: readonly StoredGrowth[]): void {
    const { loaded } = this.#images;
    this.#growths.repeat(stored, loaded, (index, growth) => this.#images.setClass(index, growth));
    // The marks of the grown objects must change too, and their classes may have changed again since.
    loaded.prepared = loaded.changed.length = 0;
  }

  // ---- between patches, in a log that is read twice

  /** See ImageReader.noteUsesOnly. */
  noteUsesOnly(): LastUses {
    return this.#images.noteUsesOnly();
  }

  /**
   * Forgets the objects that neither the state nor any patch after `turn` can reach. Unlike `prune`, it is safe after any
   * turn, because another loader has read the later patches into `uses`.
   */
  dropGarbage(uses: LastUses, turn: number): void {
    this.#withMarks((ordinary) => {
      const { loaded, watches } = this.#images;
      const reachable = this.#reachable(ordinary);
      reachable.search([this.root, ...ordinary.filter((object) => uses.turnOf(idOf(object)) > turn)]);
      this.#images.loaded = loaded.filter((object, shape) => isProgramConstant(shape) || reachable.has(object));
      for (const object of ordinary) if (!reachable.has(object)) for (const watch of watches) watch.dropped?.(object);
    });
  }

  /** Call it after the last patch and before `prepare`. The changes of classes then count no garbage of the log, which costs a walk of the heap. */
  countReachable(): void {
    if (this.#heap.shapes.outdated.length === 0) return;
    const counts = new Map<Shape, number>();
    this.#withMarks((ordinary) => {
      const reachable = this.#reachable(ordinary);
      reachable.search([this.root]);
      this.#images.loaded.each("all", (object, shape) => {
        if (!isProgramConstant(shape) && reachable.has(object)) counts.set(shape, (counts.get(shape) ?? 0) + 1);
      });
    });
    this.#reachableCounts = counts;
  }

  /** Marks the objects for as long as `search` runs, which gets all but the program's constants. */
  #withMarks(search: (ordinary: readonly object[]) => void): void {
    this.#images.replaceReleased();
    const { loaded } = this.#images;
    markUnprepared(loaded);
    const ordinary: object[] = [];
    loaded.each("all", (object, shape) => {
      if (!isProgramConstant(shape)) ordinary.push(object);
    });
    search(ordinary);
    for (const object of ordinary) unmark(object);
  }

  // ---- between patches, on a standby

  /**
   * Does a part of the work of `finish` for the objects that were loaded since the last call, so that `finish` is quick. More may be loaded
   * afterwards.
   */
  prepare(): void {
    const { loaded, shown } = this.#images;
    if (shown !== undefined) this.#putValues(shown, "new");
    this.#growths.plan(loaded);
    for (const index of loaded.changed) this.#prepareAt(index);
    loaded.changed.length = 0;
    for (const { size } = loaded; loaded.prepared < size; loaded.prepared++) this.#prepareAt(loaded.prepared);
  }

  #prepareAt(index: number): void {
    const { ids, objects, shapes } = this.#images.loaded;
    const object = objects.at(index);
    const shape = shapes.at(index);
    if (isProgramConstant(shape)) return;
    if (isTracked(shape.kind)) track(object, shape.kind);
    const growth = shape.isCurrent ? undefined : this.#growths.of(shape);
    growth?.give(object);
    copyMoved(object, shape);
    mark(object, ids.at(index), growth?.to ?? shape);
    if (this.#early !== undefined) this.#completeAt(index, shape);
  }

  /** Call it after `resolveReferences`. Completes the objects that allow it (loading/early-completion.ts). From now on, `prepare` does that too. */
  completeEarly(): void {
    if (this.#early !== undefined || this.#hasUndecoded) return;
    const early = new EarlyCompletion();
    this.#early = early;
    this.#images.loaded.eachWhere(
      (shape) => early.stepOf(shape) !== "none",
      (index, shape) => this.#completeAt(index, shape),
    );
  }

  #completeAt(index: number, shape: Shape): void {
    const { objects, imageTurns } = this.#images.loaded;
    if (imageTurns.at(index) > empty) this.#early!.complete(objects.at(index), shape);
  }

  #isComplete(shape: Shape, { postponed }: FinishOptions): boolean {
    if (shape.integrity === 0 && postponed?.has(shape.prototype) === true) return true;
    const step = this.#early?.stepOf(shape);
    return step === "freeze" || (step === "volatiles" && !this.#hasUsedVolatiles);
  }

  /** The loaded objects of exactly this class. */
  instancesOf(type: Type): object[] {
    const { loaded } = this.#images;
    const found: object[] = [];
    loaded.eachWhere(
      ({ prototype }) => prototype === type.prototype,
      (index) => found.push(loaded.objects.at(index)),
    );
    return found;
  }

  /** Puts decoded values and replaced objects where they belong. From now on, `prepare` does that too. */
  resolveReferences(): void {
    if (this.#images.shown !== undefined) return;
    this.#images.shown = new WeakMap();
    this.#putValues(this.#images.shown, "all");
  }

  /**
   * Lets the program read the state between patches, when `prepare` has been called. Writes to it are refused, as long as no turn runs. False if it
   * has values that cannot be decoded.
   */
  show(): boolean {
    this.resolveReferences();
    if (this.#hasUndecoded) return false;
    this.#heap.show(this.root!);
    return true;
  }

  /**
   * Replaces references to encoded contents by the decoded values, and references to constants that a turn has changed
   * by their ordinary copies.
   */
  #putValues(values: DecodedValues, which: "all" | "new"): ReadonlyMap<object, CodecFailure> | undefined {
    this.#images.replaceReleased();
    if (!this.#images.hasEncoded) return undefined;
    const failures = decodeLoaded(this.#heap.encoded, this.#images.loaded, which, values);
    this.#hasUndecoded ||= failures.size > 0;
    // A later try may still decode the value, and has to put it into its place.
    if (this.#hasUndecoded) this.#early = undefined;
    return failures;
  }

  /**
   * Makes the volatile fields again while the state is shown. Call it inside a turn that will be undone.
   * `skipsDropped`: leaves out the objects that the state no longer reaches.
   */
  renewVolatiles(skipsDropped: boolean): void {
    if (!this.#images.hasVolatiles) return;
    this.#hasUsedVolatiles = true;
    const volatile: Unfinished["volatile"] = [];
    this.#images.loaded.each("all", (object, shape) => {
      if (shape.record !== undefined && shape.record.volatiles.size > 0) volatile.push([object, shape]);
    });
    const ordinary = skipsDropped ? volatile.filter(([, shape]) => !isProgramConstant(shape)) : [];
    const reachable = this.#reachable(ordinary.map(([object]) => object));
    reachable.search([this.root]);
    for (const [object, shape] of volatile)
      if (!skipsDropped || isProgramConstant(shape) || reachable.has(object)) makeVolatiles(object, shape);
  }

  /**
   * Forgets the objects that have become unreachable since they were loaded. Call it after `prepare`, when the log can
   * begin with a later snapshot: until then, a turn may put them back. Read no patch until it resolves.
   */
  async prune(pause: () => Promise<void>, collect: () => void): Promise<void> {
    this.#images.keepRoot();
    this.#images.loaded = await this.#images.loaded.living(pause, collect);
  }

  // ---- at the end

  /**
   * Hands the objects over to the heap: marks them, adds tracking methods, makes volatile fields, and freezes objects
   * that were frozen. Calls `each` with every object. Returns the objects that the first turn must update because their
   * classes changed.
   */
  finish(each: (object: object) => void, options: FinishOptions = {}): OutdatedObjects {
    this.#images.keepRoot();
    const { root, loaded, highestId } = this.#images;
    assert(root !== undefined, "a recovered heap has a root");
    if (this.#early !== undefined) this.prepare();
    this.#decodeAll(root);
    const last = options.lastCode?.(root);
    const outdated = new OutdatedObjects(this.#heap.shapes, { constructed: last?.constructed });
    outdated.reachableCounts = this.#reachableCounts;
    this.risks = last && new FieldRisks(this.#heap.shapes.all, last, (shape) => outdated.changeOf(shape));
    this.risks?.collect(loaded);
    if (last !== undefined && this.classes.missing.length > 0)
      loaded.eachWhere(
        ({ record }) => record instanceof StandInRecord,
        (index) => this.standIns.push(loaded.objects.at(index)),
      );
    for (const index of loaded.changed) this.#prepareAt(index);
    if (options.grows === true) outdated.grown = this.#growths.giveNow(loaded);
    const hasMarks = loaded.prepared > 0 || this.#growths.hasPast;
    const unfinished = this.#visitAll(each, options, outdated);
    if (outdated.objects.length > 0 || options.skipsDroppedVolatiles === true)
      this.#skipDropped(root, unfinished, outdated, options, hasMarks);
    const { volatile, frozen } = unfinished;
    const makeAllVolatiles = (): void => {
      for (const [object, shape] of volatile) makeVolatiles(object, shape);
    };
    // Frozen objects last: their content is complete then.
    const freeze = (): void => {
      for (const [object, shape] of frozen) restoreIntegrity(object, shape);
    };
    // Before the marks, because making a volatile field does not count as a write. `make` may read the whole object.
    if (outdated.count === 0 && !hasMarks) makeAllVolatiles();
    markUnprepared(loaded, options.onProgress);
    const collections = this.#growths.numberCollections(outdated.grown, loaded, highestId + 1);
    this.#heap.resume(root, collections?.endId ?? highestId + 1, collections);
    if (outdated.count === 0) {
      if (hasMarks && volatile.length > 0) this.#heap.uncounted(makeAllVolatiles);
      freeze();
    } else {
      outdated.afterwards(() => {
        makeAllVolatiles();
        freeze();
      });
    }
    options.onComplete?.();
    this.#images.release();
    return outdated;
  }

  /**
   * Errors: MK_CODEC_INVALID if the state has a value that cannot be decoded. Unreachable values in the log are
   * ignored.
   */
  #decodeAll(root: object): void {
    const { shown } = this.#images;
    const failures = this.#putValues(shown ?? new Map(), shown !== undefined && !this.#hasUndecoded ? "new" : "all");
    if (failures === undefined || failures.size === 0) return;
    const found = this.#heap.pathTo(root, (value) => failures.has(value as object));
    if (found === undefined) return;
    const content = found.value as Content;
    const missing = this.classes.missing.map(({ compiledName }) => compiledName);
    throw undecodable(found.path, content, failures.get(content)!, missing);
  }

  /** Takes the objects that the program cannot reach any more out of all lists for which its code would run. */
  #skipDropped(
    root: object,
    unfinished: Unfinished,
    outdated: OutdatedObjects,
    { liveRoots, isLive, onProgress }: FinishOptions,
    hasMarks: boolean,
  ): void {
    const { loaded } = this.#images;
    const inDoubt = new Set<object>();
    unfinished.volatile = unfinished.volatile.filter(([object]) => {
      const verdict = isLive?.(object);
      if (verdict === undefined) inDoubt.add(object);
      return verdict !== false;
    });
    const wanted = [outdated.objects, [...inDoubt], [...(this.risks?.objects() ?? [])]].flat();
    if (wanted.length === 0) return;
    markUnprepared(loaded, onProgress);
    const reachable = this.#reachable(wanted);
    reachable.search(liveRoots?.(wanted) ?? [root]);
    unfinished.volatile = unfinished.volatile.filter(([object]) => reachable.has(object) || !inDoubt.has(object));
    this.risks?.keepOnly(reachable.has);
    const notLive = outdated.objects.filter((object) => object !== root && !reachable.has(object));
    if (notLive.length > 0) {
      reachable.search([root]);
      outdated.keepOnly(notLive, reachable.has);
    }
    // The functions of volatile fields then see objects that are not persistent yet, as at any other start.
    if (outdated.count === 0 && !hasMarks && unfinished.volatile.length > 0)
      loaded.each("all", (object, shape) => {
        if (!isProgramConstant(shape)) unmark(object);
      });
  }

  /** Call it after `finish`. Returns those of the loaded objects that the state still reaches, which may take a walk of the heap. */
  keptAmong<T extends object>(objects: readonly T[]): T[] {
    const reachable = this.#reachable(objects);
    reachable.search([this.root]);
    return objects.filter(reachable.has);
  }

  #reachable(wanted: readonly object[]): ReachableObjects {
    return new ReachableObjects(this.#heap, this.#images.hasEncoded ? this.#heap.encoded : undefined, wanted);
  }

  /** Does for each object what can be done at once, and returns those that need more. */
  #visitAll(each: (object: object) => void, options: FinishOptions, outdated: OutdatedObjects): Unfinished {
    const { volatiles = true, asItIs = false, type = Object } = options;
    const { loaded } = this.#images;
    const { ids, objects } = loaded;
    const { volatile, frozen }: Unfinished = { volatile: [], frozen: [] };
    const visit = (i: number, shape: Shape): void => {
      const object = objects.at(i);
      if (shape.constant?.hasChanged === true) this.changedConstants.push(shape.constant);
      if (isProgramConstant(shape)) {
        this.#heap.constants.restore(object, ids.at(i), shape);
        return;
      }
      if (i >= loaded.prepared && isTracked(shape.kind)) track(object, shape.kind);
      if (shape.attributes !== "") noteUnusual(object);
      if (shape.record !== undefined) {
        if (!asItIs) outdated.see(object, shape);
        if (shape.record.volatiles.size > 0 && volatiles && !this.#isComplete(shape, options))
          volatile.push([object, shape]);
      }
      if (shape.integrity !== 0) frozen.push([object, shape]);
      if (type === Object || shape.prototype === type?.prototype) each(object);
    };
    const needsVisit = (shape: Shape): boolean =>
      !isReady(shape, type, this.#isComplete(shape, options)) || outdated.concerns(shape);
    // An object that is not prepared may also need its tracking methods.
    loaded.eachWhere((shape) => needsVisit(shape) || (isTracked(shape.kind) && loaded.prepared < loaded.size), visit);
    return { volatile, frozen };
  }
}

function markUnprepared({ ids, objects, shapes, prepared }: LoadedObjects, onProgress?: () => void): void {
  for (let i = prepared; i < objects.length; i++) {
    if (i % 4096 === 4095) onProgress?.();
    const shape = shapes.at(i);
    if (!isProgramConstant(shape)) mark(objects.at(i), ids.at(i), shape);
  }
}

/** Whether `prepare` does everything that objects of this shape need, if they are not of `type`. */
function isReady(shape: Shape, type: Type | null, isComplete: boolean): boolean {
  const { record, prototype } = shape;
  if (shape.constant !== undefined || shape.attributes !== "" || !shape.isCurrent) return false;
  if (!isComplete && (shape.integrity !== 0 || (record?.volatiles.size ?? 0) > 0)) return false;
  return type !== Object && prototype !== type?.prototype;
}
