/**
 * Lists that mostly stay empty or get one element. An empty list costs nothing, and a list that is made with its first
 * element has room for only that one; the engine's first `push` makes room for seventeen. To the engine, `[]` would be a list of
 * integers, and all code that reads such lists would have to know two kinds.
 */
export const none = [{}].slice(1) as readonly unknown[] as readonly never[];

/**
 * Returns the list with this element at its end. Use the result in place of the list, because the first element makes a
 * new one.
 */
export function appended<T>(list: readonly T[], element: T): readonly T[] {
  if (list.length === 0) return [element];
  (list as T[]).push(element);
  return list;
}
