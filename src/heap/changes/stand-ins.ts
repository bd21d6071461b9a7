/**
 * The barrier runs before the arguments of `list.splice(at + 1, 1)` or the value of `list.length = n` are evaluated, so
 * it would have to assume that every element changes. It therefore returns a *stand-in*, which receives the actual values:
 * for a write to the length of a stored array, and, in a turn with savepoints, for any large array or view.
 * Compiled code uses a stand-in for one call or write, and the program never sees it.
 */
import { NativeProxy } from "../objects/own-properties.ts";

const { apply } = Reflect;

export function standInForCall<T extends object>(
  receiver: T,
  announce: (name: string, args: readonly unknown[]) => void,
): T {
  const get = (_: object, name: string): unknown => {
    const method: unknown = Reflect.get(receiver, name);
    if (typeof method !== "function") return method;
    return (...args: unknown[]): unknown => {
      announce(name, args);
      return apply(method, receiver, args);
    };
  };
  return new NativeProxy({}, { get }) as T;
}

export class LengthStandIn {
  readonly #array: unknown[];
  readonly #announce: (array: unknown[], length: unknown) => void;

  constructor(array: unknown[], announce: (array: unknown[], length: unknown) => void) {
    this.#array = array;
    this.#announce = announce;
  }

  get length(): number {
    return this.#array.length;
  }

  set length(length: number) {
    this.#announce(this.#array, length);
    this.#array.length = length;
  }
}
