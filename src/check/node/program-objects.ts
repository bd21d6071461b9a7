/**
 * Objects that the program has made when it was loaded, and that a node has stored: constants, and whatever else a module holds. They
 * outlive a state and a search, so they are put back as they were found. Nodes can share one only if none of them changes it.
 *
 * An *image* is a saved shallow copy of an object (object-images.ts). The first image of such an object is the content
 * that it is put back to.
 */
import { MaceKenError } from "../../base/error.ts";
import { keepInstance } from "../../heap/classes/constants.ts";
import type { Heap } from "../../heap/heap.ts";
import { unmark } from "../../heap/objects/mark.ts";
import { ofOtherHeap, ofOtherHeapRemedy } from "../../heap/objects/other-heap.ts";
import { constantShape, isConstantInstance } from "../../heap/objects/referenced-constants.ts";
import { type Image, type ImageWatch, putBack } from "./object-images.ts";

/** A static or single instance that some node of a model has stored. */
interface Constant {
  readonly first: Image;
  readonly nodes: Set<string>;
  isChanged: boolean;
  /** Registers the object as a constant of the program again. */
  remember(): void;
}

/** The constants that each model has stored. */
const constantsOf = new WeakMap<object, Map<object, Constant>>();

export class ProgramObjects implements ImageWatch {
  readonly #heap: Heap;
  readonly #node: string;
  readonly #constants: Map<object, Constant>;
  /** For each constant that this heap refers to, a function that restores the reference. */
  readonly #references = new Map<object, () => void>();
  /** The first images of objects that turns have taken from outside of the state more than once. */
  readonly #taken = new Set<Image>();
  /**
   * An object of the program that the last turn has stored although the search cannot keep it apart between states or
   * nodes. `afterTurn` throws for it.
   */
  #refused: object | undefined;

  /** `model` is any object that all nodes of one model share. */
  constructor(heap: Heap, node: string, model: object) {
    this.#heap = heap;
    this.#node = node;
    this.#constants = constantsOf.getOrInsert(model, new Map());
  }

  made(image: Image): void {
    const { object } = image.cell;
    const isConstant = image.shape === constantShape;
    if (isConstant && !this.#constants.has(object))
      this.#constants.set(object, { first: image, nodes: new Set(), isChanged: false, remember: keepInstance(object) });
    const constant = this.#constants.size === 0 ? undefined : this.#constants.get(object);
    if (constant === undefined) return;
    const { constants } = this.#heap;
    const reference = constants.get(object);
    if (reference !== undefined)
      this.#references.set(object, () => constants.restore(object, reference.id, reference.shape));
    constant.nodes.add(this.#node);
    constant.isChanged ||= !isConstant;
    if (constant.isChanged && constant.nodes.size > 1) this.#refused ??= object;
  }

  returned(first: Image, now: Image): void {
    if (this.#taken.has(first)) return;
    this.#taken.add(first);
    // The turn that first stored the object has also changed it, so its original content is not known.
    if (now.id > 0 && now.form !== first.form) this.#refused ??= first.cell.object;
  }

  /** Must be called before a turn, when the node is in the state with these images. */
  beforeTurn(images: readonly Image[]): void {
    for (const first of this.#taken) if (!images.some(({ cell }) => cell === first.cell)) putBack(first);
    for (const [object, refer] of this.#references) {
      if (!isConstantInstance(object)) continue;
      this.#constants.get(object)!.remember();
      refer();
    }
  }

  /** Must be called after a turn. Errors: MK_VALUE_NOT_PERSISTENT. */
  afterTurn(pathTo: (object: object) => string): void {
    if (this.#refused === undefined) return;
    const path = pathTo(this.#refused);
    this.#refused = undefined;
    throw new MaceKenError("MK_VALUE_NOT_PERSISTENT", `${path} is ${ofOtherHeap}`, {
      remedy: ofOtherHeapRemedy,
      details: { path },
    });
  }

  release(): void {
    for (const first of this.#taken) {
      putBack(first);
      if (first.id > 0) unmark(first.cell.object);
    }
    for (const { first, remember } of this.#constants.values()) {
      putBack(first);
      remember();
    }
  }
}
