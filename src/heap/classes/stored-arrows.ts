/**
 * Remembers arrow functions that do nothing but call one method, such as `(outcome) => this.onReply(outcome, id)`. The
 * compiler passes the method and the extra arguments of each, so that the arrow can be stored as a continuation. In all
 * other respects it is an ordinary function.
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
