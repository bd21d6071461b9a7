/**
 * The singleton node of a process whose framework loads a module more than once. Finds the node for a module, and
 * decides when it starts; kept-node.ts starts it. The published declarations import this file, so it must not need the
 * types of Node.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { MaceKenError } from "../base/error.ts";
import type { AppDefinition } from "../service/app.ts";
import { clientOrKeys } from "./clients/client-target.ts";
import type { MaceNode } from "./clients/mace-node.ts";
import { methodProxy } from "./clients/method-proxy.ts";
import { KeptNode } from "./kept-node.ts";
import { type GivenNodeOptions, validateNodeOptions } from "./running/node-options.ts";
import { appOf } from "./start-once.ts";

/**
 * A node that starts when it is first used. If the start fails, the call gets the error, and the next one tries again.
 * @example
 * const node: SharedNode<unknown> = sharedNode({
 *   app,
 *   name: "shop",
 *   data: "./data",
 * });
 * await node.stop();
 */
export interface SharedNode<S> extends Pick<MaceNode<S>, "client" | "fetch" | "middleware" | "admin" | "stop"> {
  /** Starts the node unless it runs, and resolves when it does. Throws what `startNode` throws. */
  started(): Promise<MaceNode<S>>;
}

const nodes = new Map<string, KeptNode<unknown>>();

/**
 * Returns this process's node of this name, however often the module that calls it is loaded: for Next.js, Vite and other servers with hot
 * reloading. Unless `NODE_ENV` is "production" or `followEdits` is false, each further call starts the node again with its app and options, on the same state.
 *
 * The node starts when it is first used, and never during `next build`. Call `started` as the server starts, so that timers do not wait for a request.
 * Without `onFatal`, a node that cannot continue ends the process, also where a framework catches all errors. Throws MK_APP_INVALID.
 *
 * While the node starts again, calls wait. Suspended calls continue in the new code, and their callers in this process get the answers.
 * Effects that were running are tried again. If a file does not compile, the node keeps its code.
 * @example
 * const node = sharedNode({ app, name: "shop", data: "./data" });
 * await node.started();
 * await node.stop();
 */
export function sharedNode<S>(options: GivenNodeOptions<S>): SharedNode<S> {
  validateNodeOptions(options);
  const app = appOf(options);
  if (process.env["NEXT_PHASE"] === "phase-production-build") return duringBuild(app);
  const given = { ...options, onFatal: options.onFatal || endProcess };
  let kept = nodes.get(options.name) as KeptNode<S> | undefined;
  if (kept === undefined || kept.isStopped) {
    kept = new KeptNode(given);
    nodes.set(options.name, kept as KeptNode<unknown>);
  } else if (options.followEdits ?? process.env["NODE_ENV"]?.trim() !== "production") kept.replace(given);
  return { ...kept.calls, started: kept.started.bind(kept) };
}

function endProcess(error: unknown): void {
  console.error(error);
  process.exit(1);
}

/** `next build` renders pages to find out whether they are the same for each request. One that uses the node is not. */
function duringBuild<S>(app: AppDefinition): SharedNode<S> {
  const refuse = async (): Promise<never> => {
    const next = createRequire(join(process.cwd(), "_"))("next/server") as { connection(): Promise<void> };
    // In a page or route, this does not return.
    await next.connection();
    throw new MaceKenError("MK_USAGE", "a node was used during `next build`, where it does not run", {
      remedy: 'Use it in pages, routes and actions that run for a request: not with `dynamic = "force-static"`.',
    });
  };
  const client = (target: string): never => clientOrKeys(app, target, () => methodProxy(refuse)) as never;
  return { client, fetch: refuse, middleware: refuse, admin: refuse, started: refuse, stop: async () => {} };
}
