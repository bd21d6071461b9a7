/**
 * A short-lived DNS cache, and the text for a failed connection. An unreachable peer is dialled many times a second, so
 * each result is cached for a moment to protect the name service.
 */
import { performance } from "node:perf_hooks";
import type { LookupAddress, LookupOptions } from "node:dns";
import type { LookupFunction } from "node:net";

/** How long an address is kept. A host that comes back under another address is found up to this much later. */
const addressKeptMs = 5_000;
/** How long a failed lookup is kept. Short, because the name of a container exists only while it runs. */
const absenceKeptMs = 1_000;

type Found = (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void;
type Ask = (name: string, options: LookupOptions & { readonly all: true }, callback: Found) => void;

interface Known {
  readonly answer: Promise<Parameters<Found>>;
  /** Infinity while the name service is being asked. */
  readonly untilMs: number;
}

/**
 * Replaces Node's own lookup for connections. It keeps one result for each name, so it grows no larger than the
 * configuration. `ask` queries the name service; by default that of the machine.
 */
export function rememberingLookup(ask?: Ask, nowMs: () => number = () => performance.now()): LookupFunction {
  const names = new Map<string, Known>();
  const find = (name: string, options: LookupOptions): Known => {
    const { promise, resolve } = Promise.withResolvers<Parameters<Found>>();
    const known = { answer: promise, untilMs: Infinity };
    // Loaded on first use: most nodes dial IP addresses and never need it.
    const service = ask ?? process.getBuiltinModule("node:dns").lookup;
    service(name, { ...options, all: true }, (error, addresses) => {
      known.untilMs = nowMs() + (error === null ? addressKeptMs : absenceKeptMs);
      resolve([error, addresses]);
    });
    return known;
  };
  return (name, options, callback) => {
    if (nowMs() >= (names.get(name)?.untilMs ?? -Infinity)) names.set(name, find(name, options));
    void names.get(name)!.answer.then(([error, addresses]) => {
      const first = addresses?.[0];
      if (error !== null || first === undefined) callback(error ?? notFound(name), "");
      else if (options.all === true) callback(null, [...addresses]);
      else callback(null, first.address, first.family);
    });
  };
}

function notFound(name: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${name} has no address`), { code: "ENOTFOUND" });
}

/**
 * Says in words why a connection failed. For a host with several addresses, Node's own error has no message; the reason
 * for each address is in its `errors`.
 */
export function failureText(error: Error): string {
  const { code, errors } = error as Error & { readonly code?: string; readonly errors?: readonly Error[] };
  const pieces = [...new Set(errors?.map(({ message }) => message))].filter((message) => message !== "");
  return error.message || pieces.join(", ") || code || "the connection failed";
}
