/**
 * Arrows that do nothing but call one method, such as `(outcome) => this.onReply(outcome, id)`. The compiler says of
 * each which method that is and what it adds, so that it can be stored as a continuation. Otherwise it behaves like any
 * arrow function.
 */
export interface StoredArrow {
  readonly method: unknown;
  /** The arguments that follow the arrow's own. */
  readonly added: readonly unknown[];
}

const arrows = new WeakMap<object, StoredArrow>();

/** Called by compiled code with the new arrow; returns it. */
export function noteArrow<T extends object>(arrow: T, method: unknown, added: readonly unknown[]): T {
  arrows.set(arrow, { method, added });
  return arrow;
}

export function storedArrow(value: unknown): StoredArrow | undefined {
  return typeof value === "function" ? arrows.get(value) : undefined;
}
