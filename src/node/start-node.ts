/**
 * The public way to start a node; node.ts has the steps. The published declarations import this file, so it must not
 * need the types of Node.
 */
import { MaceKenError } from "../base/error.ts";
import type { MaceNode } from "./clients/mace-node.ts";
import { KeptNode } from "./kept-node.ts";
import { isInDevelopment } from "./running/edited-apps.ts";
import { isUnboundServer } from "./running/hosting.ts";
import { type GivenNodeOptions, validateNodeOptions } from "./running/node-options.ts";
import { appOf, startOnce } from "./start-once.ts";

/**
 * Starts a node in this process: with the state in its data directory, or a new one if the directory is empty. Resolves when the node accepts
 * messages and requests. Throws MaceKenError if the directory is in use or damaged, an address is taken, or the app does not fit the stored
 * data; then nothing has changed. MK_START_FAILED and MK_UPGRADE_FAILED have the error of the program as `cause`.
 *
 * In development, the node starts again with the new code when the app's module is edited and loaded again: see `followEdits` in `NodeOptions`.
 * @example
 * await using node = await startNode({
 *   app,
 *   name: "shop",
 *   data: "./data",
 *   http: "127.0.0.1:8080",
 * });
 */
export async function startNode<S>(options: GivenNodeOptions<S>): Promise<MaceNode<S>> {
  try {
    validateNodeOptions(options);
    const follows = options?.followEdits ?? isInDevelopment(appOf(options));
    if (follows === true) return await KeptNode.following(options);
    return await (isUnboundServer(options.server) ? new KeptNode(options).started() : startOnce(options));
  } catch (error) {
    // The stack shows the program's call, which helps its author more than MaceKen's own frames.
    if (error instanceof MaceKenError) Error.captureStackTrace(error, startNode);
    throw error;
  }
}
