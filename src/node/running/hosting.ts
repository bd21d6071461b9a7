/** The option `server`: which values count, and what a node knows of the program whose web server it runs in. */
import type { Server } from "node:http";
import { MaceKenError } from "../../base/error.ts";
import { setImmediate } from "../../base/timers-node.ts";
import type { Submit } from "../handover/conversation.ts";
import type { ProgramServer } from "../server/program-server.ts";

export interface Host {
  readonly server: ProgramServer;
  /**
   * Stops the node and starts it again from its log, which this version of the app has written last. Resolves with the
   * way to the new start. Errors: those of a start.
   */
  restart(storedVersion: number): Promise<Submit>;
}

/** The key of the `Host` among the options of a start. It is a symbol, because programs pass options of their own. */
export const hostKey: unique symbol = Symbol("host");

/** Whether this is a server of `node:http` or `node:https` that does not listen. */
export function isUnboundServer(given: unknown): given is Server {
  return (given as Partial<Server> | null | undefined)?.listening === false && isHttpServer(given);
}

function isHttpServer(given: unknown): boolean {
  return (
    given instanceof process.getBuiltinModule("node:http").Server ||
    given instanceof process.getBuiltinModule("node:https").Server
  );
}

/** Call it before the node opens `http` with its own server. Errors: MK_USAGE. */
export function refuseUnusedServer(given: unknown): void {
  if (!given) return;
  const what = isHttpServer(given) ? "is listening already" : "is not a server of node:http or node:https";
  const remedy =
    "Pass createServer(app) for Express, app.server for Fastify, or createAdaptorServer(app) for Hono, and do not call `listen`.";
  throw new MaceKenError("MK_USAGE", `\`server\` ${what}`, { remedy });
}

/** The servers on which a node has called `listen`. A program may pass one again after a start has failed. */
const adopted = new WeakSet<Server>();

/** Returns undefined if the value does not count as the option `server`. */
export async function adoptServer(given: unknown): Promise<ProgramServer | undefined> {
  if (!isUnboundServer(given)) return undefined;
  const [{ ProgramServer }, { isAboutToListen }] = await Promise.all([
    import("../server/program-server.ts"),
    import("../server/socket-internals.ts"),
    // The program may have just called `listen` with an address, which takes effect a moment later.
    new Promise((next) => setImmediate(next)),
  ]);
  if (given.listening || (isAboutToListen(given) && !adopted.has(given))) return undefined;
  adopted.add(given);
  return new ProgramServer(given);
}
