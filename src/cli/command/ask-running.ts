/** Sends a command of the table (node/operators/command-table.ts) to the node that runs in a directory. */
import type { LockOwner } from "../../log/disk/data-directory.ts";
import { callControl, untilReached } from "../../node/operators/control-socket.ts";
import type { CommandAnswer, CommandName, ControlRequest } from "../../node/operators/command-table.ts";

/** Returns undefined if no node runs in the directory. Errors: those of `callControl`. */
export function askRunning<N extends CommandName>(
  directory: string,
  request: ControlRequest & { readonly command: N },
  timeoutMs?: number,
): Promise<CommandAnswer<N> | undefined> {
  return callControl(directory, request, timeoutMs) as Promise<CommandAnswer<N> | undefined>;
}

/** The answer of the node, or the process that uses the directory and cannot be asked, or neither. */
export function reach<N extends CommandName>(
  directory: string,
  request: ControlRequest & { readonly command: N },
  timeoutMs?: number,
): ReturnType<typeof untilReached<CommandAnswer<N>>> {
  // An owner without a process ID is in another container, which cannot be reached from here.
  const isReachable = ({ pid }: LockOwner): boolean => pid !== null;
  return untilReached(directory, () => askRunning<N>(directory, request, timeoutMs), isReachable);
}
