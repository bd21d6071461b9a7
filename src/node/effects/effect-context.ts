/**
 * Knows which effects wait for the call that is being made: a node that is called by an effect, and needs another
 * one for its answer, can then give it the place of the first (effect-slots.ts). The keys of the effects are in the
 * context of the running function, and travel in a header, also over further nodes.
 *
 * In older versions of Node.js, such a context makes every promise of the process slower. So only the first tries of each
 * effect have one, and all tries of an effect that has called a node.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";

/** The keys of the effects that wait, the latest first. */
export const effectsHeader = "maceken-effects";

/** A circle that is longer than this is not recognised. */
const maxKeys = 32;
const maxHeaderLength = 4_000;

interface EffectContext {
  readonly keys: readonly string[];
  /** A node was called. */
  hasAsked: boolean;
}

const effectContext = new AsyncLocalStorage<EffectContext>();
let running = 0;

/** Calls the function of an effect. `above`: the effects that wait for it. Also returns whether it has called a node. */
export async function runInEffectContext<T>(
  key: string,
  above: readonly string[],
  call: () => Promise<T>,
  asked: () => void,
): Promise<T> {
  const context = { keys: [key, ...above].slice(0, maxKeys), hasAsked: false };
  listenToFetch();
  running++;
  try {
    return await effectContext.run(context, call);
  } finally {
    if (context.hasAsked) asked();
    if (--running === 0) effectContext.disable();
  }
}

/** The effects that wait for what is called now, as in the header; undefined if there are none. */
export function callingEffects(): string | undefined {
  const context = effectContext.getStore();
  if (context === undefined) return undefined;
  context.hasAsked = true;
  return context.keys.join();
}

/** Reads the header. Anybody may send it: a key that is not known means nothing. */
export function effectsIn(header: unknown): string | undefined {
  return typeof header === "string" && header.length <= maxHeaderLength ? header : undefined;
}

interface FetchRequest {
  readonly origin?: unknown;
  addHeader?(name: string, value: string): unknown;
}

const ownPorts = new Set<number>();
let listens = false;

/** Effects may call the node at this port with `fetch`. */
export function callsArriveAt(port: number): () => void {
  ownPorts.add(port);
  return () => void ownPorts.delete(port);
}

/** Nobody else is told: only a request to a node of this process gets the header. */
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
