/**
 * Makes and fills the objects in the *image of a subgraph*, the serialised objects of a sleeping key (images/subgraph-image.ts).
 * Such an image has only new objects, and their IDs, announcements and contents are all in the same order. So a list replaces the
 * tables that a recovery needs (image-reader.ts).
 */
import type { Reader } from "../../codec/reader.ts";
import { tag } from "../../codec/tags.ts";
import { firstMemberId } from "../images/subgraph-members.ts";
import { minTotalLength, RepeatedStrings } from "../objects/repeated-strings.ts";
import type { Shape, ShapeTable } from "../objects/shapes.ts";
import { ContentReader, isProgramConstant } from "./content-reader.ts";
import { EmptyObjects } from "./empty-objects.ts";

export interface DecodedSubgraph {
  readonly roots: object[];
  /** In the order of their IDs, with the program's constants and without the array of the roots. */
  readonly objects: object[];
  readonly shapes: Shape[];
}

/** Returns an object that has stayed in the heap, and that images refer to by its number. */
export type FindShared = (number: number) => object | undefined;

/** Takes the place of an object that is announced, but not made. */
export const notMade: object = Object.freeze({});

const noSubgraph: DecodedSubgraph = { roots: [], objects: [], shapes: [] };

export class SubgraphDecoder extends ContentReader {
  readonly #table: ShapeTable;
  readonly #findShared: FindShared;
  readonly #empty = new EmptyObjects();
  #subgraph: DecodedSubgraph = noSubgraph;
  /** Only a large image has this table. */
  #strings: RepeatedStrings | undefined;

  constructor(shapes: ShapeTable, findShared: FindShared) {
    super();
    this.#table = shapes;
    this.#findShared = findShared;
  }

  decode(reader: Reader): DecodedSubgraph {
    const subgraph: DecodedSubgraph = { roots: [], objects: [], shapes: [] };
    this.#subgraph = subgraph;
    if (reader.remaining > minTotalLength) this.#strings = new RepeatedStrings();
    try {
      this.#readHead(reader);
      this.readSubgraph(reader, subgraph);
      return subgraph;
    } finally {
      this.#subgraph = noSubgraph;
      this.#strings = undefined;
    }
  }

  /** An image begins like a patch that has an array as its new root, and changes no object. */
  #readHead(reader: Reader): void {
    const hasRoot = reader.u8() === 1 && reader.u8() === tag.newObject && reader.uint() === 1;
    if (!hasRoot || this.#readShape(reader).kind !== "denseArray" || reader.uint() !== 0)
      reader.fail("not the image of a subgraph");
  }

  protected readSubgraph(reader: Reader, { roots, objects, shapes }: DecodedSubgraph): void {
    for (let left = reader.count(); left > 0; left--) roots.push(this.readSlot(reader) as object);
    // The loop also visits the objects that it adds.
    for (let i = 0; i < objects.length; i++) {
      const shape = shapes[i]!;
      // The program has the content of its constants.
      if (isProgramConstant(shape)) this.readContent(reader, objects[i]!, shape, false);
      else this.fill(reader, objects[i]!, shape);
    }
    reader.expectEnd();
  }

  /** The log has defined all shapes that an image uses. */
  #readShape(reader: Reader): Shape {
    const head = reader.uint();
    if (head % 2 === 1) reader.fail("the image of a subgraph defines a shape");
    return this.#table.at(head / 2) ?? reader.fail(`shape ${head / 2} is not defined`);
  }

  protected override readString(reader: Reader): string {
    const text = reader.string();
    return this.#strings?.earlier(text) ?? text;
  }

  protected override readReference(reader: Reader): object {
    const id = reader.uint();
    return this.#subgraph.objects[id - firstMemberId] ?? reader.fail(`object ${id} is not known`);
  }

  protected override readAnnouncement(reader: Reader): object {
    const { objects, shapes } = this.#subgraph;
    const index = reader.uint() - firstMemberId;
    if (index !== objects.length) reader.fail("the objects of a subgraph are out of order");
    const shape = this.#readShape(reader);
    shapes.push(shape);
    // A typed array has its ID before its buffer, but is made after it.
    objects.push(notMade);
    const object = this.make(shape, this.readMaker(reader, shape));
    objects[index] = object;
    return object;
  }

  protected make(shape: Shape, maker: (() => object) | undefined): object {
    return maker === undefined ? this.#empty.make(shape) : maker();
  }

  protected override findShared(number: number): object | undefined {
    return this.#findShared(number);
  }
}
