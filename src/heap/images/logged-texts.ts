/**
 * Remembers which long strings the log has in the fields, keys and elements that turns have changed, so that a patch
 * only needs what was appended to them. This table mirrors what was written, and not what the objects held before a
 * turn: a write that bypassed the barrier would make the two differ. A *slot* is one such field, key or element.
 */
import { tag } from "../../codec/tags.ts";
import type { Writer } from "../../codec/writer.ts";
import type { Shape } from "../objects/shapes.ts";

/** Shorter strings are written whole. */
const minLength = 256;
/** Longer strings are also written whole, so that no string grows beyond what one record can hold. */
const maxLength = 16 * 1024 * 1024;

/** The long strings of one object, by the number of the field, by key or by index. */
interface Texts {
  readonly id: number;
  readonly shape: Shape;
  readonly bySlot: Map<unknown, string>;
}

export class LoggedTexts {
  #ofObjects: WeakMap<object, Texts> | undefined;
  /** The object whose changes are being written. */
  #object: object | undefined;
  #id = 0;
  #shape: Shape | undefined;
  #texts: Map<unknown, string> | undefined;

  /** Call it before the changes of an object are written, and `leave` afterwards. */
  enter(object: object, id: number, shape: Shape): void {
    const known = this.#ofObjects?.get(object);
    this.#object = object;
    this.#id = id;
    this.#shape = shape;
    this.#texts = known?.id === id && known.shape === shape ? known.bySlot : undefined;
    if (known !== undefined && this.#texts === undefined) this.forget(object);
  }

  leave(): void {
    this.#object = this.#texts = undefined;
  }

  /** Call it when the object is written whole, or when the log may not have what was noted. */
  forget(object: object): void {
    this.#ofObjects?.delete(object);
  }

  /** Call it when the slots of the current object have moved or are gone. */
  forgetSlots(): void {
    this.#texts?.clear();
  }

  /** Call it when the slot no longer exists, or gets a value that is written whole. */
  forgetSlot(slot: unknown): void {
    this.#texts?.delete(slot);
  }

  /**
   * Notes the new value of a field, key or element. If the value begins with the string that the log has there, writes
   * the rest as a slot and returns its length. Otherwise the caller must write the slot.
   */
  append(writer: Writer, slot: unknown, value: unknown): number | undefined {
    if (typeof value !== "string" || value.length < minLength || value.length > maxLength) {
      this.forgetSlot(slot);
      return undefined;
    }
    const texts = this.#texts ?? this.#begin();
    const before = texts?.get(slot);
    texts?.set(slot, value);
    // `startsWith` compares character by character, which takes ten times as long.
    if (before === undefined || value.slice(0, before.length) !== before) return undefined;
    writer.u8(tag.appended);
    writer.uint(before.length);
    writer.string(value.slice(before.length));
    return value.length - before.length;
  }

  #begin(): Map<unknown, string> | undefined {
    if (this.#object === undefined) return undefined;
    this.#texts = new Map();
    this.#ofObjects ??= new WeakMap();
    this.#ofObjects.set(this.#object, { id: this.#id, shape: this.#shape!, bySlot: this.#texts });
    return this.#texts;
  }
}
