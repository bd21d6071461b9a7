/**
 * Notices changes of objects that are not stored yet. The write barrier lets those pass, so a copy of their content is compared. That is needed
 * where code may only read a service that the turn has just made, or has just given new objects.
 */
import { visitChildren, canHaveChildren } from "../../heap/children.ts";
import { isPersistent } from "../../heap/objects/mark.ts";

/** A service with more new objects than this is not compared. */
const maxObjects = 1_000;

/** Stands before the number of an object, so that the number differs from any value. */
const objectMark = Symbol("object");

/** The content of a service and of the new objects that it reaches. */
export class ContentCopy {
  /** Each object with its number. Objects are compared by number, because the codec of a library's value makes new ones each time. */
  readonly objects = new Map<object, number>();
  readonly #service: object;
  readonly #values: unknown[] = [];

  constructor(service: object) {
    this.#service = service;
    this.objects.set(service, 0);
    // The loop also visits the objects that it adds.
    for (const object of this.objects.keys()) {
      if (!this.#isComplete) return;
      if (object instanceof Date) this.#values.push(Date.prototype.getTime.call(object));
      if (object instanceof ArrayBuffer) this.#values.push(new Uint8Array(object).slice());
      visitChildren(object, (child) => this.#add(child));
      this.#values.push(objectMark);
    }
  }

  get #isComplete(): boolean {
    return this.objects.size <= maxObjects;
  }

  #add(child: unknown): void {
    if (!isNew(child)) {
      this.#values.push(child);
      return;
    }
    if (!this.objects.has(child)) this.objects.set(child, this.objects.size);
    this.#values.push(objectMark, this.objects.get(child));
  }

  /** Whether the service has other content now. Undefined if it is too large to tell. */
  isChanged(): boolean | undefined {
    if (!this.#isComplete) return undefined;
    const now = new ContentCopy(this.#service).#values;
    return now.length !== this.#values.length || now.some((value, at) => !isSame(value, this.#values[at]));
  }
}

function isNew(value: unknown): value is object {
  return canHaveChildren(value) && !isPersistent(value);
}

/** Whether the service is new, or has a new object in one of its fields. */
export function hasNewObjects(service: object): boolean {
  if (!isPersistent(service)) return true;
  for (const value of Object.values(service)) if (isNew(value)) return true;
  return false;
}

function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  return a instanceof Uint8Array && b instanceof Uint8Array && a.length === b.length && a.every((x, at) => x === b[at]);
}
