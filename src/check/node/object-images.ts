/**
 * Keeps the states of a node with structural sharing, and puts its live objects into any of them. A state is a list of
 * *images*: saved shallow copies, one for each reachable object. States share the images of what they have in common,
 * so going from one to another writes only the objects that differ. Loading a snapshot for each turn took ten times as
 * long as the turn.
 *
 * Every change can be undone, because the heap refuses to freeze an object that persists.
 *
 * The heap *marks* each persistent object with an id and a *shape*, which describes its class and properties. An image
 * restores that mark too.
 */
import { asRecovered } from "../../heap/classes/encoded-values.ts";
import { noteUndo } from "../../heap/changes/barrier.ts";
import { forgetOrder } from "../../heap/changes/key-order.ts";
import { isTrackingMethod } from "../../heap/changes/tracked-collections.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { codecOf } from "../../codec/value-codec.ts";
import { idOf, mark, shapeIn, unmark } from "../../heap/objects/mark.ts";
import { restoreUsual } from "../../heap/objects/own-before.ts";
import { nativeDefineProperty, nativeTrySetPrototypeOf } from "../../heap/objects/own-properties.ts";
import { isFixed, type Shape } from "../../heap/objects/shapes.ts";
import { keysOfView, ObjectForms } from "./canonical-form.ts";
import { holdsOpaque, type KeptVolatile, volatileFieldsOf } from "./volatile-fields.ts";
import { isRedefined } from "../../heap/classes/unusual-objects.ts";
import { TimerState } from "../../turn/state/node-state.ts";

/** One live object. */
export class Cell {
  readonly object: object;
  /** The image that the object was last given or captured in. The next field has its first image ever. */
  image: Image | undefined;
  first: Image | undefined;
  /** The stamp equals `#stamp` of its `ObjectImages` while the object belongs to the current state. */
  stamp = 0;
  /** The index of the object in the current state. */
  position = 0;

  constructor(object: object) {
    this.object = object;
  }
}

export interface Image {
  readonly cell: Cell;
  readonly id: number;
  readonly shape: Shape | undefined;
  /** How `content` was read from the object, and is written back. */
  readonly way: Way;
  readonly content: readonly unknown[];
  /** The attributes of the object's properties. Only `anyObject` records them. */
  readonly descriptors: readonly PropertyDescriptor[] | undefined;
  /**
   * The number of the object's canonical text (canonical-form.ts). It does not depend on the content of the object's
   * children.
   */
  readonly form: number;
  /** The object's keys, if their order differs from that in the form. */
  readonly order: string;
  readonly children: readonly Cell[];
  /** The children that are timers. */
  readonly timers: readonly TimerState[];
  /** The object's volatile fields. The next field has those that the image cannot hold. */
  readonly volatiles: readonly KeptVolatile[];
  readonly opaque: readonly KeptVolatile[];
}

export interface ImageWatch {
  made(image: Image): void;
  /**
   * Reports that a turn has stored an object which is known from another state, and was not in the state before the
   * turn.
   */
  returned(first: Image, now: Image): void;
}

/** How the content of one kind of object is read and written. */
interface Way {
  read(object: object): unknown[];
  write(object: object, image: Image): void;
}

const none: readonly never[] = [];
const isTimer = (object: object): object is TimerState => object instanceof TimerState;

export class ObjectImages {
  /** The number of objects that were visited. This measure of work is the same on every machine. */
  work = 0;
  readonly #cells = new WeakMap<object, Cell>();
  readonly #root: Cell;
  readonly #forms: ObjectForms;
  readonly #numbers: Map<string, number>;
  readonly #keepsOrder: boolean;
  readonly #watch: ImageWatch | undefined;
  #stamp = 1;
  #shown: readonly Image[] | undefined;

  /** `numbers` has the numbers of the known forms. All nodes whose keys are compared must share it. */
  constructor(root: object, numbers: Map<string, number>, keepsOrder: boolean, watch?: ImageWatch) {
    this.#watch = watch;
    this.#root = this.#cellOf(root);
    this.#forms = new ObjectForms(root);
    this.#numbers = numbers;
    this.#keepsOrder = keepsOrder;
  }

  /**
   * Captures the current state of the objects. Appends numbers to `key` that are the same for states with the same
   * canonical form.
   */
  take(key: number[]): readonly Image[] {
    this.#stamp++;
    const stamp = this.#stamp;
    const cells = [this.#root];
    const images: Image[] = [];
    let returned: readonly Cell[] = none;
    this.#root.stamp = stamp;
    for (let at = 0; at < cells.length; at++) {
      const cell = cells[at]!;
      if (cell.image === undefined || !isUnchanged(cell.image)) cell.image = this.#imageOf(cell);
      const { image } = cell;
      images.push(image);
      key.push(image.form);
      for (const child of image.children) {
        if (child.stamp !== stamp) {
          if (child.stamp !== stamp - 1 && child.stamp !== 0) returned = [...returned, child];
          child.stamp = stamp;
          child.position = cells.length;
          cells.push(child);
        }
        key.push(child.position);
      }
    }
    for (const { first, image } of returned) this.#watch?.returned(first!, image!);
    this.work += images.length;
    this.#shown = images;
    return images;
  }

  /**
   * Puts the objects into a state. `isDoubtful` means that something may have changed them since they were last shown
   * or taken.
   */
  show(images: readonly Image[], isDoubtful = false): void {
    if (images === this.#shown && !isDoubtful) return;
    const before = isDoubtful || this.#shown === undefined ? -1 : this.#stamp;
    this.#stamp++;
    const stamp = this.#stamp;
    for (const image of images) {
      const { cell } = image;
      if (cell.image !== image || (cell.stamp !== before && !isUnchanged(image))) restore(image);
      cell.stamp = stamp;
    }
    // The collections were rewritten, so suspended loops over them must find their positions again.
    noteUndo();
    this.#shown = images;
  }

  /** Notes that the objects are about to change. */
  leave(): void {
    this.#shown = undefined;
  }

  #cellOf(object: object): Cell {
    return this.#cells.getOrInsertComputed(object, () => new Cell(object));
  }

  #imageOf(cell: Cell): Image {
    const { object } = cell;
    const id = idOf(object);
    const shape = shapeIn(object);
    const way = wayOf(object, id > 0 ? shape : undefined);
    const record = way === anyObject ? classOfInstance(object) : undefined;
    const volatiles = record === undefined || record.volatiles.size === 0 ? none : volatileFieldsOf(record);
    const opaque = volatiles.filter(
      ({ access }) => access === undefined || record!.name.startsWith("maceken#") || holdsOpaque(access.get(object)),
    );
    const kept = volatiles.filter((field) => !opaque.includes(field));
    const { text, order, children } = this.#forms.describe(
      object,
      kept.map(({ name, access }) => [name, access!.get(object)]),
    );
    const form = this.#numbers.getOrInsert(this.#keepsOrder ? text + order : text, this.#numbers.size);
    const image: Image = {
      cell,
      id,
      shape,
      way,
      content: way.read(object),
      descriptors:
        way === anyObject ? keysOf(object).map((key) => Object.getOwnPropertyDescriptor(object, key)!) : undefined,
      form,
      order,
      children: children.map((child) => this.#cellOf(child)),
      timers: children.some(isTimer) ? children.filter(isTimer) : none,
      volatiles,
      opaque,
    };
    cell.first ??= image;
    this.#watch?.made(image);
    return image;
  }
}

function isUnchanged({ cell: { object }, shape, way, content }: Image): boolean {
  if (shapeIn(object) !== shape) return false;
  // This is a fast path, because most tables of a node are empty.
  if (way === plainMap && content.length === 0) return (object as Map<unknown, unknown>).size === 0;
  const now = way === plainArray ? (object as unknown[]) : way.read(object);
  if (now.length !== content.length) return false;
  for (let at = 0; at < now.length; at++) if (!Object.is(now[at], content[at])) return false;
  return true;
}

/** Restores an object that does not belong to the current state. */
export function putBack(image: Image): void {
  if (!isUnchanged(image)) restore(image);
}

function restore(image: Image): void {
  const { cell, id, shape, way } = image;
  const { object } = cell;
  const before = shapeIn(object);
  // The write barrier allows writes to an object without its mark, so the mark is removed for a while. The fast paths
  // bypass the barrier.
  const isMarkedAgain = way === anyObject || before !== shape || idOf(object) !== id;
  if (isMarkedAgain && before !== undefined) unmark(object);
  if (before !== shape && (way === plainArray || way === plainMap || way === plainSet))
    removeExtraProperties(object, shape!);
  way.write(object, image);
  if (isMarkedAgain && shape !== undefined) mark(object, id, shape);
  forgetOrder(object);
  cell.image = image;
}

/** Removes the extra properties that an array, a Map or a Set has got beside its elements. */
function removeExtraProperties(object: object, { kind }: Shape): void {
  const { prototype } = kind === "map" ? Map : kind === "set" ? Set : Array;
  if (Object.getPrototypeOf(object) !== prototype) nativeTrySetPrototypeOf(object, prototype);
  for (const key of keysOf(object)) Reflect.deleteProperty(object, key);
}

function wayOf(object: object, shape: Shape | undefined): Way {
  if (shape === undefined)
    return codecOf(object) === undefined && asRecovered(object) === object ? anyObject : unchanging;
  if (shape.isUsual && !shape.hasPrivates && Object.values(object).length === shape.keys.length) return usualObject;
  if (shape.kind === "instance" && shape.attributes === "" && shape.integrity === 0 && !isRedefined(object)) {
    const { base, volatiles, omitted } = shape.record!;
    const isSimple = base.kind === "object" && volatiles.size === 0 && omitted.size === 0;
    if (isSimple && Reflect.ownKeys(object).length === shape.keys.length) return withPrivates;
  }
  if (!isFixed(shape)) return anyObject;
  return shape.kind === "denseArray"
    ? plainArray
    : shape.kind === "map"
      ? plainMap
      : shape.kind === "set"
        ? plainSet
        : anyObject;
}

const unchanging: Way = { read: () => [], write: () => {} };

const usualObject: Way = {
  read: (object) => Object.values(object),
  write: (object, { content, shape }) => restoreUsual(object, content, shape!),
};

const withPrivates: Way = {
  read(object) {
    const content: unknown[] = Object.values(object);
    for (const { info } of classOfInstance(object)!.withPrivates) content.push(...info!.privates!.get(object));
    return content;
  },
  write(object, { content, shape }) {
    restoreUsual(object, content, shape!);
    let at = shape!.keys.length;
    for (const { info } of shape!.record!.withPrivates) {
      const end = at + info!.privates!.names.length;
      info!.privates!.set(object, content.slice(at, end));
      at = end;
    }
  },
};

const plainArray: Way = {
  read: (object) => (object as unknown[]).slice(),
  write(object, { content }) {
    const array = object as unknown[];
    for (let at = 0; at < content.length; at++) array[at] = content[at];
    array.length = content.length;
  },
};

const plainMap: Way = {
  read(object) {
    const content: unknown[] = [];
    Map.prototype.forEach.call(object, (value, key) => {
      content.push(key, value);
    });
    return content;
  },
  write: (object, { content }) => writeMap(object, content, 0),
};

const plainSet: Way = {
  read: (object) => [...Set.prototype.values.call(object)],
  write: (object, { content }) => writeSet(object, content, 0),
};

function writeMap(map: object, content: readonly unknown[], from: number): void {
  Map.prototype.clear.call(map);
  for (let at = from; at < content.length; at += 2) Map.prototype.set.call(map, content[at], content[at + 1]);
}

function writeSet(set: object, content: readonly unknown[], from: number): void {
  Set.prototype.clear.call(set);
  for (let at = from; at < content.length; at++) Set.prototype.add.call(set, content[at]);
}

/** Lists the keys of an object. The elements of a view are omitted, because its buffer holds them. */
function keysOf(object: object): (string | symbol)[] {
  if (ArrayBuffer.isView(object)) return keysOfView(object);
  const keys = Reflect.ownKeys(object);
  const isTracked =
    object instanceof Map || object instanceof Set || object instanceof Date || object instanceof RegExp;
  return isTracked ? keys.filter((key) => !isTrackingMethod(Reflect.get(object, key))) : keys;
}

/**
 * The general way records the prototype, each property with its value, the private fields, and last the internal
 * content of a built-in object.
 */
const anyObject: Way = {
  read(object) {
    const content: unknown[] = [Object.getPrototypeOf(object)];
    for (const key of keysOf(object)) content.push(key, (object as Record<string | symbol, unknown>)[key]);
    const record = classOfInstance(object);
    if (record !== undefined) {
      for (const { info } of record.withPrivates) content.push(...info!.privates!.get(object));
      if (record.volatiles.size > 0)
        for (const { access } of volatileFieldsOf(record)) content.push(access?.get(object));
    }
    if (object instanceof Map) return content.concat(plainMap.read(object));
    if (object instanceof Set) return content.concat(plainSet.read(object));
    if (object instanceof Date) content.push(Date.prototype.getTime.call(object));
    else if (object instanceof ArrayBuffer) content.push(Buffer.from(object).toString("latin1"));
    return content;
  },
  write(object, { content, descriptors = none, volatiles }) {
    if (Object.getPrototypeOf(object) !== content[0]) nativeTrySetPrototypeOf(object, content[0] as object | null);
    const keys = keysOf(object);
    let same = 0;
    while (same < descriptors.length && keys[same] === content[1 + 2 * same]) same++;
    // On a view, `Reflect.deleteProperty` would count as a write to its buffer.
    for (let at = keys.length - 1; at >= same; at--)
      if (ArrayBuffer.isView(object)) delete (object as unknown as Record<string | symbol, unknown>)[keys[at]!];
      else Reflect.deleteProperty(object, keys[at]!);
    // An object that only a volatile field refers to may have been frozen by the program.
    if (!Object.isFrozen(object))
      for (const [at, descriptor] of descriptors.entries())
        nativeDefineProperty(object, content[1 + 2 * at] as string, descriptor);
    let at = 1 + 2 * descriptors.length;
    for (const { info } of classOfInstance(object)?.withPrivates ?? none) {
      const end = at + info!.privates!.names.length;
      info!.privates!.set(object, content.slice(at, end));
      at = end;
    }
    for (const { name, access } of volatiles) {
      if (name.startsWith("#")) access?.set(object, content[at]);
      at++;
    }
    if (object instanceof Map) writeMap(object, content, at);
    else if (object instanceof Set) writeSet(object, content, at);
    else if (object instanceof Date) Date.prototype.setTime.call(object, content[at] as number);
    else if (object instanceof ArrayBuffer) Buffer.from(object).write(content[at] as string, "latin1");
  },
};
