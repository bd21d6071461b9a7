/**
 * Reaches the parts of a node whose logs are in a database. A part that runs on this machine is asked directly, and forwards commands to
 * the parts on other machines. A part that cannot be reached in either way is treated like a node that does not run.
 */
import { ignoring, MaceKenError } from "../../base/error.ts";
import { ownersOfLogs } from "../../database/read-copy.ts";
import type { ControlRequest } from "../../node/operators/command-table.ts";
import { callControl } from "../../node/operators/control-socket.ts";
import { sendChecked } from "../../node/operators/release-check.ts";
import { type CopyNeeds, withDirectory } from "../command/log-option.ts";
import { ask, type NodeAnswer, type Done, operate, type SendOrder, withUnknownOutcome } from "./ask.ts";
import type { AskedPart } from "./asked-node.ts";

/** `names` are those of the parts' logs. Errors: those of reading the database. */
export async function partsWithLog(
  log: string,
  names: readonly string[],
  { skipsSorted, fetchesOnDemand }: CopyNeeds = {},
): Promise<AskedPart[]> {
  const owners = await ownersOfLogs(log, names);
  const local = [...owners.values()].flatMap(({ directory }) => directory ?? []);
  const needs = { skipsSorted, fetchesOnDemand };
  let relay: Promise<string | undefined> | undefined;
  return names.map((name, index): AskedPart => {
    const owner = owners.get(name);
    const isElsewhere = owner !== undefined && !owner.hasStopped && owner.directory === undefined;
    const unsent = ignoring("MK_NODE_NOT_RUNNING", "MK_HELD_BACK");
    /** Returns undefined if the request was not sent. */
    const forward = async (request: ControlRequest): Promise<unknown> => {
      const through = isElsewhere ? await (relay ??= firstToAnswer(local)) : undefined;
      if (through === undefined) return undefined;
      const send = (asked: object): Promise<unknown> =>
        callControl(through, { command: "of part", part: index, request: asked }).catch(unsent);
      return sendChecked(name, request, send);
    };
    return {
      index,
      async ask<T>(request: ControlRequest, app?: string, timeoutMs?: number): Promise<NodeAnswer<T>> {
        const answer = await forward(request).catch(ignoring("MK_NODE_SILENT"));
        if (answer !== undefined) return { answer: answer as T, running: true, unknownClasses: [] };
        return withDirectory(name, log, (directory) => ask<T>(directory, request, app, timeoutMs), needs);
      },
      async operate<T>(action: (order: SendOrder) => Promise<T>): Promise<Done<T>> {
        if ((await forward({ command: "status" })) === undefined)
          return withDirectory(name, log, (directory) => operate(directory, action), { skipsSorted: true });
        const order = async (request: ControlRequest): Promise<unknown> => {
          const answer = await forward(request).catch(withUnknownOutcome(request));
          if (answer !== undefined) return answer;
          throw new MaceKenError("MK_NODE_NOT_RUNNING", `${name} went away during the command`, {
            remedy: "Check the result with the command's `ls`, and repeat it for what is left.",
          });
        };
        return { result: await action(order as SendOrder), running: true };
      },
    };
  });
}

/** All local parts are asked, because any one of them may be suspended, or busy with a long turn. */
function firstToAnswer(directories: readonly string[]): Promise<string | undefined> {
  const tries = directories.map(async (directory) =>
    (await callControl(directory, { command: "status" })) === undefined ? Promise.reject() : directory,
  );
  return Promise.any(tries).catch(() => undefined);
}
