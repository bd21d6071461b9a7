/**
 * Applies *growths*, bulk migrations that give the same new fields to all objects of a shape (growth.ts), to the
 * objects of a heap that is being loaded: those that turns of the log have recorded, and those for the first turn of
 * this start. heap-loader.ts says when. An object is *prepared* if a standby has already made it ready for the heap,
 * between two patches.
 */
import { UnwrittenCollections } from "../images/unwritten-collections.ts";
import { idOf, setId, unnumbered } from "../objects/mark.ts";
import type { Shape, ShapeTable } from "../objects/shapes.ts";
import { Growth, growthOf, type StoredGrowth } from "./growth.ts";
import { empty, type LoadedObjects } from "./loaded-objects.ts";

/** With fewer objects of a shape, the first turn writes them. */
const minObjectsForGrowth = 1_000;

export class LoadedGrowths {
  readonly #shapes: ShapeTable;
  /** By shape: the new fields that many objects get in the first turn. Undefined until it is planned. */
  #next: ReadonlyMap<Shape, Growth> | undefined;
  /** Shapes whose objects may have their new fields already. */
  readonly #planned = new Set<Shape>();
  /** Growths that happened in turns of the log. */
  readonly #past: Growth[] = [];

  constructor(shapes: ShapeTable) {
    this.#shapes = shapes;
  }

  get hasPast(): boolean {
    return this.#past.length > 0;
  }

  /** What the objects of this shape get. Call `plan` first. */
  of(shape: Shape): Growth | undefined {
    return this.#next!.get(shape);
  }

  plan(loaded: LoadedObjects): ReadonlyMap<Shape, Growth> {
    return (this.#next ??= this.#plan(loaded));
  }

  /** Plans a growth for each outdated shape with many objects. The first turn writes the others one by one. */
  #plan(loaded: LoadedObjects): Map<Shape, Growth> {
    const growths = new Map<Shape, Growth>();
    for (const shape of this.#shapes.outdated) {
      const growth = growthOf(shape, this.#shapes);
      if (growth !== undefined) growths.set(shape, growth);
    }
    if (growths.size === 0) return growths;
    loaded.eachOf(growths, (_, growth) => {
      growth.objects++;
    });
    for (const [shape, growth] of growths) {
      if (growth.objects < minObjectsForGrowth && !this.#planned.has(shape)) growths.delete(shape);
      else this.#planned.add(shape);
      growth.objects = 0;
    }
    return growths;
  }

  /**
   * Replays a growth that a turn of the log has recorded. Prepared objects may have got other fields from a plan: these
   * fields are removed, and the plan is dropped. `setClass` is called for an object whose former class name means
   * another class today.
   */
  repeat(
    stored: readonly StoredGrowth[],
    loaded: LoadedObjects,
    setClass: (index: number, growth: Growth) => void,
  ): void {
    const { objects, shapes, imageTurns, prepared } = loaded;
    const growths = new Map<Shape, Growth>();
    for (const { from, like } of stored) {
      let index = loaded.size - 1;
      while (objects.at(index) !== like) index--;
      const shape = this.#shapes.at(from)!;
      growths.set(shape, new Growth(shape, shapes.at(index), like, this.#shapes));
    }
    loaded.eachOf(growths, (index, growth) => {
      // The object's content will come with a patch.
      if (imageTurns.at(index) <= empty) return;
      if (index < prepared) this.#next?.get(growth.from)?.take(objects.at(index));
      if (growth.from.record !== growth.to.record) setClass(index, growth);
      growth.give(objects.at(index));
      shapes.set(index, growth.to);
    });
    this.#past.push(...growths.values());
    this.#next = undefined;
  }

  /** Applies the planned growths for the first turn. Prepared objects already have their new fields. */
  giveNow(loaded: LoadedObjects): readonly Growth[] {
    const growths = this.plan(loaded);
    if (growths.size === 0) return [];
    const { objects, shapes, prepared } = loaded;
    loaded.eachOf(growths, (index, growth) => {
      growth.objects++;
      if (index >= prepared) growth.give(objects.at(index));
      shapes.set(index, growth.to);
    });
    return [...growths.values()].filter((growth) => growth.objects > 0);
  }

  /** Gives IDs to the collections that objects have got with new fields, and that the log does not have. `given`: by `giveNow`. */
  numberCollections(
    given: readonly Growth[],
    loaded: LoadedObjects,
    firstId: number,
  ): UnwrittenCollections | undefined {
    const giving = [...this.#past, ...given].filter((growth) => growth.parts.length > 0);
    if (giving.length === 0) return undefined;
    const keys = new Map<Shape, readonly string[]>();
    for (const { to, parts: collections } of giving) keys.set(to, [...(keys.get(to) ?? []), ...collections]);
    const collections = new UnwrittenCollections(firstId);
    loaded.eachOf(keys, (index, names) => {
      const owner = loaded.objects.at(index) as Record<string, unknown>;
      for (let i = 0; i < names.length; i++) {
        const collection = owner[names[i]!];
        if (typeof collection === "object" && collection !== null && idOf(collection) === unnumbered)
          setId(collection, collections.add(owner));
      }
    });
    return collections;
  }
}
