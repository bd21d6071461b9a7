/**
 * Aspects: code that runs in the same turn when a watched value changed. Declared in `static readonly aspects`; run by turn/.
 */

/**
 * What `watch` returns, for `static readonly aspects`.
 * @group Supporting types
 */
export interface Watch<T> {
  /** Returns the watched value. It may only read. */
  readonly select: (service: T) => unknown;
  /** Called with the old value when the value is another one. */
  run(service: T, old: unknown): void;
}

/**
 * Runs code when a value changes. At the end of each turn in which the selected value is another one than before (`Object.is`), `run` is called with
 * the old value, still in the same turn. For several values, select an array: `(s) => [s.phase, s.leader]`. An object whose content has changed is
 * still the same object, so select the part that changes, such as `(s) => s.members.size`. Selectors may only read: otherwise the turn fails with
 * MK_GUARD_WROTE.
 * @example
 * class Door extends Service {
 *   static readonly aspects = [
 *     watch(
 *       (door: Door) => door.open,
 *       (door, old) => door.changes.push(old),
 *     ),
 *   ];
 *   open = false;
 *   changes: boolean[] = [];
 *   move() {
 *     this.open = !this.open;
 *   }
 * }
 */
export function watch<T, const V>(select: (service: T) => V, run: (service: T, old: NoInfer<V>) => void): Watch<T> {
  return { select, run: run as (service: T, old: unknown) => void };
}
