/** The public way to start a node; node.ts has the steps. Published types lead here, so these need none of Node's. */
import { enterEmptyContext } from "../base/async-context.ts";
import { MaceKenError } from "../base/error.ts";
import { AppDefinition, notAnApp } from "../service/app.ts";
import { checkedOptions } from "./running/checked-options.ts";
import type { MaceNode } from "./clients/mace-node.ts";
import { start } from "./node.ts";
import type { NodeOptions } from "./running/node-options.ts";
import { OpenedParts } from "./running/opened-parts.ts";
import { StartAgain } from "./moving/new-process.ts";
import { loadRetired } from "./running/retired-modules.ts";

/**
 * Starts a node in this process: with the state in its data directory, or a new one if the directory is empty. Resolves when the node accepts
 * messages and requests. Throws MaceKenError if the directory is in use or damaged, an address is taken, or the app does not fit the stored
 * data; then nothing has changed. MK_START_FAILED and MK_UPGRADE_FAILED have the error of the program as `cause`.
 * @example
 * await using node = await startNode({ app, name: "shop", data: "./data", http: "127.0.0.1:8080" });
 */
export async function startNode<S>(options: NodeOptions<S>): Promise<MaceNode<S>> {
  const app = options.app as unknown;
  if (!(app instanceof AppDefinition)) throw notAnApp(app, "the app");
  await enterEmptyContext(() => loadRetired(app));
  const opened = new OpenedParts();
  try {
    return await enterEmptyContext(() => start(checkedOptions(options, app), opened));
  } catch (error) {
    await enterEmptyContext(() => opened.close());
    if (error instanceof StartAgain) return startNode({ ...options, ...error.options });
    // The program's own line helps its author; where MaceKen noticed the mistake does not.
    if (error instanceof MaceKenError) Error.captureStackTrace(error, startNode);
    throw error;
  }
}
