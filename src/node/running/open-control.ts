/** Opens the socket on which a running node takes commands, from operators and from a process that takes it over. */
import type { RunningNode } from "./running-node.ts";
import { loadedSoon } from "./loaded-soon.ts";

export type Commands = (request: unknown) => Promise<unknown>;

/**
 * Opens the socket through which an operator's commands reach the node. The start does not wait for it, and a failure
 * is only noted: a node without this socket is better than none.
 */
export async function openControl(node: RunningNode): Promise<() => Promise<void>> {
  try {
    // Files are read for this, which fails where there are no descriptors left.
    const [{ startControlSocket }, handle] = await Promise.all([
      import("../operators/control-socket.ts"),
      node.commands(),
    ]);
    const handOver = loadedSoon(
      () => import("../moving/old-same-machine.ts"),
      () => node.isReady,
    );
    const control = await startControlSocket(node.directory, async (request) =>
      (request as { command?: unknown } | null)?.command === "take over"
        ? (await handOver()).beginHandOver(node)
        : handle(request),
    );
    return () => control.close();
  } catch (error) {
    const { code, message, remedy } = error as NodeJS.ErrnoException & { readonly remedy?: string };
    if (code === undefined) throw error;
    node.options.onNote({
      level: "warn",
      code,
      message: `an operator's commands cannot reach this node while it runs: ${message}`,
      fields: { remedy },
    });
    return async () => {};
  }
}
