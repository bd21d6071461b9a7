/**
 * Decodes a *projection* of a subgraph: some fields of its first root, with all objects that they lead to. The other fields are
 * undefined. It passes over the other objects without making them, and stops after the last object that it needs.
 */
import type { Reader } from "../../codec/reader.ts";
import { tag } from "../../codec/tags.ts";
import type { Shape } from "../objects/shapes.ts";
import { isProgramConstant } from "./content-reader.ts";
import { type DecodedSubgraph, SubgraphDecoder, notMade } from "./subgraph-decoder.ts";

/** Whether a field is needed. The name of a private one begins with `#`. The answer for a name must not change. */
export type FieldFilter = (field: string) => boolean;

/** Thrown when a needed field leads to an object that was passed over. */
class PassedOver {}

export class FieldDecoder extends SubgraphDecoder {
  #filter: FieldFilter | undefined;
  /** For the shapes of first roots: the answers of the filter, by the positions of the fields. */
  #answers = new Map<Shape, readonly boolean[]>();
  /** Those answers, while the first root is being read. */
  #neededFields: readonly boolean[] | undefined;
  #isSkipping = false;
  /** How many objects were made, and wait for their content. */
  #emptyCount = 0;

  /**
   * The result has only the first root, and `notMade` among its objects. It is undefined if a needed object first occurs in
   * another field or root.
   */
  decodeFields(reader: Reader, filter: FieldFilter): DecodedSubgraph | undefined {
    if (filter !== this.#filter) this.#answers = new Map();
    this.#filter = filter;
    try {
      return this.decode(reader);
    } catch (error) {
      if (!(error instanceof PassedOver)) throw error;
      return undefined;
    }
  }

  protected override readSubgraph(reader: Reader, { roots, objects, shapes }: DecodedSubgraph): void {
    const rootCount = reader.count();
    this.#emptyCount = 0;
    this.#isSkipping = false;
    roots.push(this.readSlot(reader) as object);
    this.#isSkipping = true;
    for (let i = 1; i < rootCount; i++) this.readSlot(reader);
    for (let i = 0; this.#emptyCount > 0; i++) {
      const object = objects[i]!;
      const shape = shapes[i]!;
      if (object !== notMade) this.#emptyCount--;
      this.#isSkipping = object === notMade || isProgramConstant(shape);
      this.#neededFields = i === 0 ? this.#answersFor(shape) : undefined;
      if (this.#isSkipping) this.readContent(reader, object, shape, false);
      else this.fill(reader, object, shape);
    }
  }

  #answersFor(shape: Shape): readonly boolean[] {
    return this.#answers.getOrInsertComputed(shape, ({ keys, classes }) =>
      [...keys, ...classes.flatMap(({ privates }) => privates)].map((field) => this.#filter!(field)),
    );
  }

  protected override readField(reader: Reader, position: number): unknown {
    if (this.#neededFields !== undefined) this.#isSkipping = !this.#neededFields[position];
    return this.readSlot(reader);
  }

  protected override readSlot(reader: Reader): unknown {
    if (!this.#isSkipping) return super.readSlot(reader);
    const first = reader.bytes[reader.at];
    if (first === tag.string || first === tag.ref || first === tag.bigint) {
      reader.u8();
      reader.skipString();
    } else super.readSlot(reader);
    return undefined;
  }

  protected override readReference(reader: Reader): object {
    const object = super.readReference(reader);
    if (object === notMade && !this.#isSkipping) throw new PassedOver();
    return object;
  }

  protected override make(shape: Shape, maker: (() => object) | undefined): object {
    if (this.#isSkipping) return notMade;
    this.#emptyCount++;
    return super.make(shape, maker);
  }
}
