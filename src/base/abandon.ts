/**
 * Silences a promise that a program returned where none is allowed. An error already reports that mistake, so a
 * rejection of the promise must not also end the process.
 */

/**
 * Ignores the outcome of `value`. Also works for promises of other realms (`vm`, Jest). Objects that only have a method
 * `then` are left alone, because calling it may start their work, as with database queries.
 */
export function abandon(value: object): void {
  if (isPromise(value)) value.then(undefined, () => {});
}

/** `instanceof Promise` is false for promises of another realm. */
function isPromise(value: object): value is PromiseLike<unknown> {
  return (
    value instanceof Promise ||
    (Object.prototype.toString.call(value) === "[object Promise]" &&
      typeof (value as { then?: unknown }).then === "function")
  );
}
