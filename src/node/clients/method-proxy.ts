/**
 * An object that has every method: each call is passed to `call` with the method's name. Clients inside and outside of
 * the process are such objects.
 */
export function methodProxy(call: (method: string, args: readonly unknown[]) => Promise<unknown>): object {
  const methods = new Map<string, (...args: unknown[]) => Promise<unknown>>();
  return new Proxy(
    {},
    {
      get(_, name) {
        // A client is not a promise and cannot be converted to another value.
        if (typeof name === "symbol" || name === "then" || name === "toJSON") return undefined;
        let method = methods.get(name);
        if (method === undefined) {
          method = (...args) => call(name, args);
          methods.set(name, method);
        }
        return method;
      },
    },
  );
}
