/**
 * The persistent heap of one node: ordinary objects reachable from one root. A turn opens it, changes objects, and either
 * commits, which writes the turn's patch, or undoes, which leaves no trace (K1). One turn at a time.
 * Does not know services or messages, and does no I/O: the patch is bytes for the caller to log.
 *
 * An *untracked write* is one that has bypassed the write barrier. The *audit* finds such writes by checksums
 * (images/heap-audit.ts).
 */
import { assert } from "../base/assert.ts";
import { MaceKenError } from "../base/error.ts";
import { refOfAnotherCopy } from "../codec/ref-value.ts";
import { adviceForStored } from "../codec/value-advice.ts";
import { shownAs } from "../codec/value-codec.ts";
import { describePath, findPaths } from "../codec/value-path.ts";
import { Writer } from "../codec/writer.ts";
import {
  closeTurn,
  requireOwnBarrier,
  noteUndo,
  openTurn,
  type RunningHeap,
  touch,
  writeObserver,
} from "./changes/barrier.ts";
import { DirtyList } from "./changes/dirty-list.ts";
import { GrowthGuard } from "./changes/growth-guard.ts";
import { ReplacedCollections } from "./changes/replaced-collections.ts";
import { hasVirtualOrders } from "./changes/virtual-order.ts";
import { classCount, classOfInstance, takeNewClasses } from "./classes/class-registry.ts";
import { registerConstructors } from "./classes/constructor-functions.ts";
import { type Content, EncodedValues } from "./classes/encoded-values.ts";
import { noteCount } from "./classes/unusual-objects.ts";
import { AmortisedAudit } from "./images/amortised-audit.ts";
import { HeapAudit, type UntrackedWrite } from "./images/heap-audit.ts";
import type { SnapshottedHeap } from "./images/heap-snapshot.ts";
import { type ImagedHeap, Refused } from "./images/image-writer.ts";
import { LoggedObjects } from "./images/logged-objects.ts";
import { PatchWriter } from "./images/patch-writer.ts";
import { refuseDetached } from "./images/storable-shape.ts";
import type { UnwrittenCollections } from "./images/unwritten-collections.ts";
import { shapeIn } from "./objects/mark.ts";
import { markConstants, ReferencedConstants } from "./objects/referenced-constants.ts";
import { type HeapNote, ShapeTable } from "./objects/shapes.ts";
import { requireNothingShared, markPrototypes, restoreShared } from "./objects/shared-prototypes.ts";
import { findRefused } from "./images/storable-check.ts";
import { childrenOfObject } from "./classes/children.ts";

/**
 * Labels the values directly below the root, such as the services by name. The path to a refused value starts with one.
 */
export type RootLabels = (root: object) => Iterable<[label: string, value: unknown]>;

/**
 * How many heaps this process has made. With one heap, every marked object belongs to it. The rehearsal of a new
 * version and tests make more, and `owns` must then check the object's shape.
 */
let heaps = 0;

/** What may be read of a heap between turns. */
export interface HeapView extends Readonly<Pick<Heap, "growthBytes" | "patchGapBytes">> {
  readonly shapes: {
    readonly hasFormerNames: boolean;
    readonly unused: { readonly blanks: { readonly size: number } };
  };
}

/** The heap behind a view, for an ImageMeter or a SubgraphReader, which do not change it. */
export function heapToMeasure(view: HeapView): ImagedHeap {
  assert(view instanceof Heap, "a heap is its own view");
  return view;
}

export class Heap implements RunningHeap, SnapshottedHeap {
  readonly shapes = new ShapeTable(this);
  readonly constants = new ReferencedConstants(this.shapes);
  readonly logged = new LoggedObjects();
  readonly #patch = new PatchWriter(this);
  #root: object | undefined;
  #nextId = 1;
  #open = false;
  #rootIsNew = false;
  #notesAtBegin = 0;
  readonly dirty = new DirtyList();
  readonly growth = new GrowthGuard(
    (note) => this.note(note),
    (collection) => this.#closeIterators(collection),
  );
  readonly encoded = new EncodedValues();
  readonly #unordered = new WeakSet<object>();
  readonly #labels: RootLabels;
  #audit: HeapAudit | undefined;
  #amortised: AmortisedAudit | undefined;
  #replaced: ReplacedCollections | undefined;

  readonly classCount = classCount();
  readonly note: (note: HeapNote) => void;
  isStarting = false;

  constructor(labels: RootLabels, note: (note: HeapNote) => void = () => {}) {
    this.#labels = labels;
    this.note = note;
    requireOwnBarrier();
    heaps++;
    registerConstructors();
    const classes = takeNewClasses();
    markPrototypes(classes);
    markConstants(classes);
  }

  owns(object: object): boolean {
    return heaps === 1 || shapeIn(object)!.heap === this;
  }

  get root(): object {
    assert(this.#root !== undefined, "the heap has a root");
    return this.#root;
  }

  get isOpen(): boolean {
    return this.#open;
  }

  get isPlanted(): boolean {
    return this.#root !== undefined;
  }

  get nextId(): number {
    return this.#nextId;
  }

  /** How much memory a loader needs for all patches that this heap has written (load-size.ts). */
  get patchLoadBytes(): number {
    return this.#patch.loadBytes;
  }

  /** The part of `patchLoadBytes` that is gaps in the engine's pages. */
  get patchGapBytes(): number {
    return this.#patch.gapBytes;
  }

  /** How much memory the next growth of one of the node's own tables needs at once (largest-growth.ts). */
  get growthBytes(): number {
    return this.#patch.largestGrowth.measure();
  }

  /** From now on, notes name the fields whose large collections are replaced by copies. */
  watchReplacedCollections(): void {
    this.#replaced = new ReplacedCollections(this.note);
  }

  /** Sets the root of a new heap. It persists, with everything reachable from it, when the open turn commits. */
  plant(root: object): void {
    assert(this.#open && this.#root === undefined, "a heap is planted once, in the birth turn");
    this.#root = root;
    this.#rootIsNew = true;
  }

  /**
   * Sets the root while patches are still being loaded, so that a standby can read the state. It must not be changed.
   */
  show(root: object): void {
    this.#root = root;
  }

  /** Sets the state after recovery: the root as it was loaded, and the first ID that was never used. */
  resume(root: object, nextId: number, collections?: UnwrittenCollections): void {
    assert(this.#root === undefined || this.#root === root, "a heap is resumed once");
    this.#root = root;
    this.#nextId = nextId;
    this.logged.resume(nextId, collections);
  }

  /**
   * Declares that the order of this Map or Set does not matter, which makes its deletes cheap to undo. This is not
   * stored: declare it again after recovery.
   */
  declareUnordered(collection: object): void {
    this.#unordered.add(collection);
  }

  isUnordered(collection: object): boolean {
    return this.#unordered.has(collection);
  }

  /** `isStart`: the turn is the first one after a start, and may set up what lies outside of the heap. */
  begin(isStart = false): void {
    // A further untracked write may have made such an object unstorable, and this turn must not fail for that.
    if (this.logged.stale.size > 0) for (const object of [...this.logged.stale]) this.logAgain(object);
    this.#openTurn(isStart);
  }

  #openTurn(isStart: boolean): void {
    assert(!this.#open, "turns do not nest");
    this.#open = true;
    this.isStarting = isStart;
    this.#notesAtBegin = noteCount();
    openTurn(this);
  }

  /** The heap's audit, made at the first call. `remembersFields` is for tests. */
  openAudit(remembersFields: boolean): HeapAudit {
    return (this.#audit ??= new HeapAudit(this, remembersFields));
  }

  /** Returns the audit for tests. From now on, turns tell it which objects they touch and make. */
  amortiseAudit(): AmortisedAudit {
    this.#amortised ??= new AmortisedAudit(this.openAudit(true), this.dirty, (object) => this.isUnordered(object));
    return this.#amortised;
  }

  /** Call it when keys have fallen asleep or memory is short, so that the audits keep no objects that have left the state. */
  releaseAudited(): void {
    this.#audit?.abandonWalk();
    this.#amortised?.forgetRemoved();
  }

  #closeIterators(collection: object): void {
    this.#audit?.abandonWalk();
    this.logged.snapshot?.closeIterator(collection);
  }

  /** Undefined if `openAudit` was never called. */
  get audit(): HeapAudit | undefined {
    return this.#audit;
  }

  /**
   * Call it between turns, for an object that an untracked write has changed: the next commit logs the whole object,
   * with the new objects in it. Returns false if its content cannot persist; the log then keeps what it has.
   */
  logAgain(object: object): boolean {
    const { stale, snapshot } = this.logged;
    stale.add(object);
    if (this.#canLog(object)) return true;
    stale.delete(object);
    snapshot?.seeUnstorable(object);
    return false;
  }

  /** Writes a patch with the object, and throws the patch away. */
  #canLog(object: object): boolean {
    const writer = new Writer();
    const shapesBefore = this.shapes.size;
    this.#openTurn(false);
    try {
      refuseDetached(object, shapeIn(object)?.kind ?? "");
      touch(object);
      while (!this.#patch.write(writer, this.#nextId, undefined, true)) this.#takeBack(writer, 0, shapesBefore);
      return true;
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return false;
    } finally {
      this.#takeBack(writer, 0, shapesBefore);
      this.#end();
      this.constants.undo();
    }
  }

  /** Turns a finding of the audit into an error. */
  untrackedWriteError({ object, field, canPersist }: UntrackedWrite): MaceKenError {
    const { path } = describePath(this.#root, object, "", this.#childrenOf);
    const shape = shapeIn(object);
    const name = shape?.record?.name ?? shape?.kind ?? shownAs(object)!.name;
    const where = `${path}${field ?? ""}` || "the root";
    const loss = canPersist || shape === undefined ? "" : ", and what it holds now cannot be stored";
    return new MaceKenError(
      "MK_HEAP_UNTRACKED_WRITE",
      `${where} (${field === undefined ? "" : "in "}${name}) was changed in a way that MaceKen cannot see${loss}`,
      {
        details: { path, class: name, ...(field === undefined ? {} : { field }) },
        ...(shape === undefined
          ? { remedy: `Put a new ${name} there instead: values for which persistent(…) was called must not change.` }
          : {}),
      },
    );
  }

  /** How many objects the open turn has dirtied so far. */
  get dirtyCount(): number {
    return this.dirty.count + (this.#rootIsNew ? 1 : 0);
  }

  /**
   * Appends the open turn's patch to `writer` and ends the turn. When a value cannot persist nothing is appended,
   * the turn stays open for the caller to undo, and MK_VALUE_NOT_PERSISTENT names the path.
   */
  commit(writer: Writer): void {
    assert(this.#open, "a turn is open");
    writeObserver()?.finish();
    requireNothingShared();
    if (this.logged.stale.size > 0) for (const object of this.logged.stale) touch(object);
    const patch = this.#patch;
    this.#writeOrRefuse(writer);
    this.#amortised?.noteMade(patch.madeObjects());
    patch.end();
    this.#nextId = patch.nextId;
    this.#replaced?.check(this.dirty);
    this.logged.settle();
    this.dirty.settle();
    this.#end();
    this.constants.commit();
  }

  /** Throws what `commit` would throw for these new objects. Unlike `tryCommit`, it lets the turn go on. */
  requireStorable(roots: readonly object[]): void {
    const refused = findRefused(this, roots);
    if (refused !== undefined) throw this.#describe(refused);
  }

  /** Throws what `commit` would throw. The turn stays open, and must be undone. */
  tryCommit(): void {
    writeObserver()?.finish();
    const writer = new Writer();
    const shapesBefore = this.shapes.size;
    this.#writeOrRefuse(writer);
    this.#takeBack(writer, 0, shapesBefore);
  }

  /** Appends the patch. If that fails, nothing of it remains. */
  #writeOrRefuse(writer: Writer): void {
    const start = writer.length;
    const shapesBefore = this.shapes.size;
    try {
      this.#patch.copiesErrors = false;
      while (!this.#writePatch(writer)) this.#takeBack(writer, start, shapesBefore);
    } catch (error) {
      const refusal = error instanceof Refused ? this.#describe(error) : error;
      this.#takeBack(writer, start, shapesBefore);
      throw refusal;
    }
  }

  /**
   * Returns false if the patch must be written again. If a patch with an Error object is refused, the next try stores
   * copies of such errors (images/error-copies.ts).
   */
  #writePatch(writer: Writer): boolean {
    const patch = this.#patch;
    const newRoot = this.#rootIsNew ? this.#root : undefined;
    try {
      return patch.write(writer, this.#nextId, newRoot, noteCount() !== this.#notesAtBegin);
    } catch (error) {
      if (!(error instanceof Refused) || !patch.hasError || patch.copiesErrors) throw error;
      patch.copiesErrors = true;
      return false;
    }
  }

  /** Throws the patch away. The turn stays open. */
  #takeBack(writer: Writer, start: number, shapesBefore: number): void {
    writer.truncate(start);
    this.shapes.truncate(shapesBefore);
    this.dirty.restoreShapes();
    this.#patch.takeBack();
    // An open snapshot has seen these IDs, so no other object may get them.
    this.#nextId = Math.max(this.#nextId, this.#patch.nextId);
  }

  /** Puts every object back as the turn found it and ends the turn. */
  undo(): void {
    assert(this.#open, "a turn is open");
    writeObserver()?.finish();
    noteUndo();
    restoreShared();
    this.dirty.undo();
    const { snapshot } = this.logged;
    if (snapshot !== undefined)
      for (let i = 0; i < this.dirty.count; i++) snapshot.seeUndone(this.dirty.objects[i]!, this.dirty.befores[i]!);
    if (this.#rootIsNew) this.#root = undefined;
    this.#end();
    this.constants.undo();
  }

  /** Runs a function that may write to objects between turns, without counting its writes as changes. */
  uncounted(run: () => void): void {
    this.begin(true);
    run();
    this.dirty.settle();
    this.#end();
  }

  #end(): void {
    assert(!hasVirtualOrders(), "between turns, every Map and Set is in its true order");
    this.dirty.clear();
    this.#rootIsNew = false;
    this.#open = false;
    closeTurn();
  }

  /** Finds a value in a state that need not be this heap's yet. The path is formatted for people. */
  pathTo(root: object, isWanted: (value: unknown) => boolean): { path: string; value: unknown } | undefined {
    for (const found of findPaths(this.#labels(root), isWanted, childrenOfObject)) return found;
    return undefined;
  }

  /** Steps of paths for people: from the root by its labels, and into what a value is stored as. */
  readonly #childrenOf = (object: object): Iterable<[string, unknown]> => {
    if (object === this.#root) return this.#labels(object);
    const content = this.encoded.contentOf(object);
    if (content === undefined || content instanceof Error) return childrenOfObject(object);
    return [[".encoded", (content as Content).encoded]];
  };

  #describe(refused: Refused): MaceKenError {
    const { value } = refused;
    const { what: why, remedy } = refOfAnotherCopy(value) ?? { what: refused.why, remedy: refused.remedy };
    const { path, what, remedy: remedyForPath } = describePath(this.#root, value, "", this.#childrenOf);
    const record = typeof value === "object" && value !== null ? classOfInstance(value) : undefined;
    const isUnknownClass = why === undefined && what.startsWith("an instance of") && record === undefined;
    const hint = isUnknownClass
      ? ", a class the heap does not know (not compiled, or of the engine)"
      : path.includes("<WeakMap ")
        ? ". What a constructor puts into a WeakMap is stored with the object. What a method adds later is a cache, and is not stored"
        : "";
    const isOfKind = why === undefined || record?.base.kind === "foreign";
    const advice = remedyForPath ?? remedy ?? (isOfKind ? adviceForStored(value) : undefined);
    return new MaceKenError("MK_VALUE_NOT_PERSISTENT", `${path || "a value"} is ${why ?? what}${hint}`, {
      ...(advice === undefined ? {} : { remedy: advice }),
      details: { path },
    });
  }
}
