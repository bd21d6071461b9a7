/**
 * Makes new objects from the *image of a subgraph*, the serialised objects of a sleeping key (images/subgraph-image.ts). They
 * have no IDs in the heap yet, so the turn that stores them writes them as new, and a recovery needs no image.
 */
import { formatName } from "../../base/service-key.ts";
import type { Reader } from "../../codec/reader.ts";
import { isTracked, track } from "../changes/tracked-collections.ts";
import type { Content } from "../classes/encoded-values.ts";
import { makeVolatiles } from "./make-volatiles.ts";
import { noteUnusual } from "../classes/unusual-objects.ts";
import type { ImagedHeap } from "../images/image-writer.ts";
import { StandInRecord } from "../classes/class-registry.ts";
import { mark } from "../objects/mark.ts";
import { restoreIntegrity } from "../objects/own-properties.ts";
import type { Shape } from "../objects/shapes.ts";
import { decodeLoaded, undecodable } from "./decode-loaded.ts";
import { isProgramConstant } from "./content-reader.ts";
import { FieldDecoder, type FieldFilter } from "./field-decoder.ts";
import { type DecodedSubgraph, type FindShared, SubgraphDecoder, notMade } from "./subgraph-decoder.ts";
import type { ListedObjects } from "./loaded-objects.ts";
import { forgetLast } from "../changes/barrier.ts";
import { OutdatedObjects, type PastCode } from "./outdated-objects.ts";
import { collectionKind } from "./uniform-fields.ts";

export type { FieldFilter };

/** The objects of an image as they were stored, without the program's constants and the shared objects. */
export interface StoredSubgraph {
  readonly roots: readonly object[];
  readonly objects: readonly object[];
  readonly shapes: readonly Shape[];
}

export class SubgraphReader {
  readonly #heap: ImagedHeap;
  readonly #decoder: SubgraphDecoder;
  readonly #fieldDecoder: FieldDecoder;
  /**
   * A cache for each earlier version of the code under which keys went to sleep. `model` knows the fields that each
   * shape misses, and `current` has the shapes whose objects need no change.
   */
  readonly #pasts = new WeakMap<PastCode, { readonly model: OutdatedObjects; readonly current: Set<Shape> }>();

  constructor(heap: ImagedHeap, findShared: FindShared) {
    this.#heap = heap;
    this.#decoder = new SubgraphDecoder(heap.shapes, findShared);
    this.#fieldDecoder = new FieldDecoder(heap.shapes, findShared);
  }

  /**
   * Runs no code of the program, unless `decodes` is given: then encoded values are decoded, and errors name the key with this stored name.
   * Errors: MK_CODEC_INVALID.
   */
  read(reader: Reader, decodes?: string): StoredSubgraph {
    return this.#finish(this.#decoder.decode(reader), decodes);
  }

  /** Like `read`, for some fields of the first root (field-decoder.ts). Undefined if they cannot be read without the others. */
  readFields(reader: Reader, filter: FieldFilter, decodes: string): StoredSubgraph | undefined {
    const subgraph = this.#fieldDecoder.decodeFields(reader, filter);
    return subgraph && this.#finish(subgraph, decodes);
  }

  #finish(subgraph: DecodedSubgraph, decodes: string | undefined): StoredSubgraph {
    keepNewObjects(subgraph);
    const { objects, shapes } = subgraph;
    let hasEncoded = false;
    for (let i = 0; i < shapes.length; i++) {
      const { record } = shapes[i]!;
      if (record === undefined) continue;
      hasEncoded ||= record.info?.codec !== undefined;
      if (record instanceof StandInRecord && record.isOfFrames) record.shapesOfCopies.set(objects[i]!, shapes[i]!);
    }
    if (hasEncoded && decodes !== undefined) this.#decodeValues(subgraph, decodes);
    return subgraph;
  }

  #decodeValues({ objects, shapes }: StoredSubgraph, name: string): void {
    const loaded: ListedObjects = { each: (_which, see) => objects.forEach((object, i) => see(object, shapes[i]!)) };
    for (const [content, failure] of decodeLoaded(this.#heap.encoded, loaded, "all", new Map()))
      throw undecodable(`a value of ${formatName(name)}`, content as Content, failure, []);
  }

  /** The subgraph with the empty collections of its new fields, so that the barrier can watch those too. */
  withGiven({ roots, objects, shapes }: StoredSubgraph, { givenCollections }: OutdatedObjects): StoredSubgraph {
    const kinds = givenCollections.map((collection) => collectionKind(collection)!);
    const added = kinds.map((kind) => this.#heap.shapes.fixed[kind === "object" ? "dictionary" : kind]!);
    return { roots, objects: [...objects, ...givenCollections], shapes: [...shapes, ...added] };
  }

  /** The objects of the subgraph whose classes have changed since it was stored. Undefined if there are none. */
  findOutdated({ objects, shapes }: StoredSubgraph, past: PastCode): OutdatedObjects | undefined {
    const known = this.#pasts.getOrInsertComputed(past, () => ({
      model: new OutdatedObjects(this.#heap.shapes, past),
      current: new Set(),
    }));
    const { model, current } = known;
    let outdated: OutdatedObjects | undefined;
    for (let i = 0; i < objects.length; i++) {
      const shape = shapes[i]!;
      if (shape.record === undefined || current.has(shape)) continue;
      outdated ??= model.forOthers();
      if (shape.isCurrent && !outdated.concerns(shape)) current.add(shape);
      else outdated.see(objects[i]!, shape);
    }
    return outdated !== undefined && outdated.count > 0 ? outdated : undefined;
  }
}

/** Removes the program's constants, and the objects that were passed over. */
function keepNewObjects({ objects, shapes }: DecodedSubgraph): void {
  let count = 0;
  for (let i = 0; i < objects.length; i++) {
    if (objects[i] === notMade || isProgramConstant(shapes[i]!)) continue;
    objects[count] = objects[i]!;
    shapes[count] = shapes[i]!;
    count++;
  }
  while (objects.length > count) {
    objects.pop();
    shapes.pop();
  }
}

/** Call it when the objects have all their stored fields: makes volatile fields, and freezes what was frozen. */
export function completeSubgraph({ objects, shapes }: StoredSubgraph): void {
  for (let i = 0; i < objects.length; i++) {
    const object = objects[i]!;
    const shape = shapes[i]!;
    if (isTracked(shape.kind)) track(object, shape.kind);
    if (shape.attributes !== "") noteUnusual(object);
  }
  for (let i = 0; i < objects.length; i++) if (shapes[i]!.record !== undefined) makeVolatiles(objects[i]!, shapes[i]!);
  for (let i = 0; i < objects.length; i++) if (shapes[i]!.integrity !== 0) restoreIntegrity(objects[i]!, shapes[i]!);
}

/** Lets the barrier see writes to a subgraph that is only read. Its objects get no IDs, so they are not part of the heap. */
export function watchSubgraph({ objects, shapes }: StoredSubgraph): void {
  for (let i = 0; i < objects.length; i++) mark(objects[i]!, 0, shapes[i]!);
  forgetLast();
}
