/**
 * Liveness analysis of a log: for each object, the last turn whose patch names it. An object that the state has dropped
 * can come back in a later turn, for example from a module's variable, so a loader may forget it only after its last use.
 *
 * This table stands in for the loaded objects of image-reader.ts. It answers every ID with one placeholder that is newer
 * than any patch, so the reader parses the patches, but applies nothing and makes no objects.
 */
import type { Shape } from "../objects/shapes.ts";
import { LoadedObjects, noImage } from "./loaded-objects.ts";

const pageIds = 256;
const placeholder = 0;
const newPage = (): Float64Array => new Float64Array(pageIds);

export class LastUses extends LoadedObjects {
  /** The turns by ID, in pages outside the engine's heap. */
  readonly #pages = new Map<number, Float64Array>();
  readonly #currentTurn: () => number;

  constructor(anyShape: Shape, currentTurn: () => number) {
    super();
    this.#currentTurn = currentTurn;
    this.add(0, {}, anyShape, noImage);
    this.imageTurns.set(placeholder, Infinity);
  }

  override find(id: number): number {
    const page = this.#pages.getOrInsertComputed(Math.floor(id / pageIds), newPage);
    page[id % pageIds] = this.#currentTurn();
    return placeholder;
  }

  /** The last turn that names the object, or 0. */
  turnOf(id: number): number {
    return this.#pages.get(Math.floor(id / pageIds))?.[id % pageIds] ?? 0;
  }
}
