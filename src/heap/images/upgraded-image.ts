/**
 * Writes the new image of a sleeping key whose copy was upgraded, and is then thrown away (keys/pass/sleeper-upgrades.ts). No later turn
 * has to notice changes of such a copy, so it may also have constants, encoded values, errors, frozen objects and shared objects.
 */
import { refAddress } from "../../codec/ref-value.ts";
import { CodecFailure } from "../../codec/value-codec.ts";
import { isTracked } from "../changes/tracked-collections.ts";
import { frozenNameOf, isShallow } from "../classes/constants.ts";
import { makeContent } from "../classes/encoded-values.ts";
import { isConstantInstance } from "../objects/referenced-constants.ts";
import type { Shape } from "../objects/shapes.ts";
import { type CopyImage, CopyImageWriter } from "./copy-image.ts";
import { hasAmbiguousClass, isError } from "./error-copies.ts";
import { Refused } from "./image-writer.ts";
import { shapeOf } from "./storable-shape.ts";

export interface UpgradedImage extends CopyImage {
  /** The numbers of the shared objects that the key still has. */
  readonly sharedNumbers: ReadonlySet<number>;
}

/** The objects of the earlier image, as they were loaded. */
type LoadedSubgraph = Readonly<Record<"roots" | "objects", readonly object[]>>;

interface OpenImage {
  readonly subgraph: LoadedSubgraph;
  readonly shared: ReadonlyMap<object, number>;
  readonly sharedNumbers: Set<number>;
  /** The objects of `subgraph`. They are listed when the first encoded value is met. */
  loaded?: ReadonlySet<object>;
  /** What stands for each encoded value that the upgrade has added. */
  contents?: Map<object, object>;
}

export class UpgradedImageWriter extends CopyImageWriter {
  #open: OpenImage | undefined;

  /**
   * `shared` has the numbers of the heap's objects that the earlier image refers to. Returns undefined if the image would exceed `maxBytes`,
   * or needs a shape or a constant that the log lacks. Also if the subgraph has come to share an object, or cannot be stored as it is.
   */
  writeUpgraded(
    subgraph: LoadedSubgraph,
    shared: ReadonlyMap<object, number>,
    maxBytes: number,
  ): UpgradedImage | undefined {
    const sharedNumbers = new Set<number>();
    this.#open = { subgraph, shared, sharedNumbers };
    try {
      const image = this.write(subgraph.roots, maxBytes);
      return image && { ...image, sharedNumbers };
    } finally {
      this.#open = undefined;
    }
  }

  protected override writeReference(object: object, heapId: number): void {
    const number = this.#open!.shared.get(object);
    if (number === undefined) return super.writeReference(object, heapId);
    this.#open!.sharedNumbers.add(number);
    this.writeShared(number);
  }

  protected override writeNew(object: object): void {
    if (refAddress(object) !== undefined) return super.writeNew(object);
    const constant = this.heap.constants.get(object);
    if (constant !== undefined) return this.writeMember(object, constant.shape);
    super.writeNew(this.#contentOf(object) ?? object);
  }

  /** Undefined unless the object is an encoded value. */
  #contentOf(value: object): object | undefined {
    const open = this.#open!;
    const stored = this.heap.encoded.contentOf(value);
    if (stored !== undefined) {
      open.loaded ??= new Set(open.subgraph.objects);
      if (open.loaded.has(stored)) return stored;
    }
    const content = open.contents?.get(value) ?? this.#encode(value);
    if (content === undefined) return undefined;
    // A patch stores such a value by its name, so that it keeps its identity.
    const isNamed = isConstantInstance(value) ? isShallow(value) : frozenNameOf(value) !== undefined;
    if (isNamed) throw new Refused(value);
    open.contents ??= new Map();
    open.contents.set(value, content);
    return content;
  }

  /** The patch that takes a refused key into the heap reports what is wrong with the codec. */
  #encode(value: object): object | undefined {
    const { count } = this.heap.dirty;
    try {
      const content = makeContent(value);
      if (this.heap.dirty.count === count) return content;
    } catch (error) {
      if (!(error instanceof CodecFailure)) throw error;
    }
    throw new Refused(value);
  }

  protected override unusualShapeOf(object: object): Shape {
    const shape = shapeOf(this.heap, object, true);
    if (shape.integrity !== 0 && (isTracked(shape.kind) || frozenNameOf(object) !== undefined))
      throw new Refused(object);
    if (isError(object) && hasAmbiguousClass(object)) throw new Refused(object);
    return shape;
  }
}
