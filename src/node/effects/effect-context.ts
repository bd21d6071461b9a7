/**
 * Tracks which effects wait for the call that is being made. If an effect calls a node, and the answer needs another
 * effect, that effect can borrow the slot of the first, which avoids a deadlock (kernel/effects/slot-lending.ts). The
 * keys of the waiting effects are in the async context of the running function, and travel in a header, also through further nodes.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";

/** The keys of the effects that wait, the latest first. */
export const effectsHeader = "maceken-effects";

/** A cycle of more effects than this is not detected. */
const maxKeys = 32;
const maxHeaderLength = 4_000;

const effectContext = new AsyncLocalStorage<readonly string[]>();

/** Calls the function of the effect with this key. `above`: the effects that wait for it. */
export function runTracked<T>(key: string, above: readonly string[], call: () => T): T {
  listenToFetch();
  return effectContext.run([key, ...above].slice(0, maxKeys), call);
}

/** The value of the header for a call that is made now: the effects that wait for it. Undefined if there are none. */
export function callingEffects(): string | undefined {
  return effectContext.getStore()?.join();
}

/** Reads the header. Any client may send it, so unknown keys are ignored later. */
export function effectsIn(header: unknown): string | undefined {
  return typeof header === "string" && header.length <= maxHeaderLength ? header : undefined;
}

interface FetchRequest {
  readonly origin?: unknown;
  addHeader?(name: string, value: string): unknown;
}

const ownPorts = new Set<number>();
let listens = false;

/** Registers a port of this process at which effects may call a node with `fetch`. Returns the function that removes it. */
export function callsArriveAt(port: number): () => void {
  ownPorts.add(port);
  return () => void ownPorts.delete(port);
}

/** Adds the header to `fetch` requests for a node of this process. Other servers never get it. */
function listenToFetch(): void {
  if (listens) return;
  listens = true;
  subscribe("undici:request:create", (message) => {
    if (effectContext.getStore() === undefined) return;
    const { request } = message as { readonly request: FetchRequest };
    if (isOwn(String(request.origin))) request.addHeader?.(effectsHeader, callingEffects()!);
  });
}

function isOwn(origin: string): boolean {
  const { hostname, port } = URL.canParse(origin) ? new URL(origin) : { hostname: "", port: "" };
  return /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(hostname) && ownPorts.has(Number(port));
}
