/**
 * Lets a search start with a node as it is in its data directory: with its state, and with the messages that it has
 * sent and its peers have not consumed. Time stands still in a search, so timers only keep how long they still have to
 * wait.
 */
import type { Kernel } from "../../kernel/kernel.ts";
import { invalidWorld } from "../../sim/world/world-mistakes.ts";
import { LoadedNode } from "./loaded-node.ts";
import type { NodeMoment, NodePorts } from "./node-moment.ts";

export interface StoredNode {
  /** The kernel that was loaded from the node's data directory. It is only read and never run. */
  readonly kernel: Kernel;
  /** The node time of the last stored turn, in milliseconds. */
  readonly nowMs: number;
}

/**
 * Makes the node in its stored state. Errors: MK_WORLD_INVALID when the data belong to another node or to another
 * version of the app.
 */
export function loadStoredNode(ports: NodePorts, { kernel, nowMs }: StoredNode): NodeMoment {
  const { name, app, part } = ports;
  const { state, options } = kernel.view;
  if (options.name !== name) throw invalidWorld(`the data directory given for ${name} belongs to ${options.name}`);
  const stored = state.part?.count ?? 1;
  const declared = part?.count ?? 1;
  if (stored !== declared)
    throw invalidWorld(`the data of ${name} were written with \`parts: ${stored}\`, but the world has ${declared}`, {
      remedy: `Declare the node as { app, parts: ${stored} }.`,
    });
  if (state.version !== app.version)
    throw invalidWorld(
      `the data of ${name} were written by version ${state.version} of its app, but the world has version ${app.version}`,
      { remedy: "Upgrade a copy of the data first, or use the version of the app that wrote them." },
    );
  return LoadedNode.stored(ports, kernel.releaseHeap(), nowMs);
}

/**
 * The payloads of the messages that `from` has sent and `to` has not consumed, in order. Errors: MK_WORLD_INVALID when
 * there were too many to be kept in memory.
 */
export function underWay(from: Kernel, to: Kernel): Uint8Array[] {
  const channel = from.view.channels.get(to.view.options.name);
  if (channel === undefined) return [];
  const consumed = to.view.channels.get(from.view.options.name)?.executed ?? 0;
  const payloads: Uint8Array[] = [];
  for (let number = Math.max(channel.acknowledged, consumed) + 1; number <= channel.sent; number++) {
    const payload = channel.outbox.peek(number);
    if (payload === undefined)
      throw invalidWorld(
        `too many messages from ${from.view.options.name} to ${to.view.options.name} are waiting to start a check with them`,
      );
    payloads.push(payload);
  }
  return payloads;
}
