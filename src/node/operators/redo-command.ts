/** Redoes many calls, each in a system turn of its own (executor/redo-turn.ts). It waits a while for a running try to end. */
import { performance } from "node:perf_hooks";
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import type { RedoneStep, RedoVerdict } from "../../executor/redo-turn.ts";
import { longTokenOf } from "../../keys/sleep/sleeper-operations.ts";
import type { RedoneStepText } from "../../observe/format/phrase.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { printView } from "../../observe/format/print-view.ts";
import { argumentBounds, viewOf } from "../../observe/format/view.ts";
import { callIdSeparator } from "../../observe/state/key-reports.ts";
import { answerAfterMs, type CancelAnswer, forEachCall, callId, callFilter } from "./cancel-commands.ts";
import { type CheckedArgs, flag, listOf, type NodeWriter, optional, text } from "./command-row.ts";

export const redoArguments = {
  ids: listOf(callId),
  filter: callFilter,
  /** The call is meant only while it waits for the steps that an earlier report was about. */
  token: optional(text),
  dryRun: flag,
  force: flag,
};

export type RedoChoice = CheckedArgs<typeof redoArguments>;

export interface RedoReport extends Pick<RedoVerdict, "result" | "reason"> {
  readonly steps: readonly RedoneStepText[];
  /** Chooses the same steps in a later request. */
  readonly again: Pick<RedoChoice, "ids" | "token">;
}

/** Errors: MK_USAGE if the node does not run. */
export async function redoCalls(node: NodeWriter, choice: RedoChoice): Promise<CancelAnswer<RedoReport | false>> {
  if (node.isStopped)
    throw new MaceKenError("MK_USAGE", "a redo runs the code of the app, and the node is not running", {
      remedy: "Start the node. `maceken effects pause` keeps the old effects from being tried until then.",
    });
  const { dryRun, force } = choice;
  const endMs = performance.now() + answerAfterMs;
  return forEachCall(node, choice.ids, choice.filter, async (found, id) => {
    let { name, token } =
      "key" in found ? { name: found.key.name, token: found.token } : { name: undefined, token: choice.token };
    const find = () => {
      const waiting = "find" in found ? found.find() : undefined;
      return waiting && (token === undefined || token === longTokenOf(waiting)) ? waiting : undefined;
    };
    for (let waitMs = 5; ; waitMs += 5) {
      const verdicts: RedoVerdict[] = [];
      const call = name === undefined ? { find } : { name, token: token! };
      await node.operate({ kind: "redoCall", call, dryRun, force, onVerdict: (verdict) => verdicts.push(verdict) });
      const verdict = verdicts.at(-1);
      if (verdict === undefined) return false;
      ({ name, token } = verdict);
      const { result, reason, steps } = verdict;
      if (result !== "busy" || performance.now() > endMs) {
        const again = { ids: [name === undefined ? id : name + callIdSeparator + token], token };
        return { result, ...(reason !== undefined && { reason }), steps: steps.map(reportOf), again };
      }
      await delay(waitMs);
    }
  });
}

function reportOf({ before, after, mayHaveRun }: RedoneStep): RedoneStepText {
  const textOf = ({ what, args }: RedoneStep["before"]): string =>
    formatNames(`${what}(${args.map((value) => printView(viewOf(value, argumentBounds), "", Infinity)).join(", ")})`);
  return { before: textOf(before), after: textOf(after), mayHaveRun, keepsKey: after.keepsKey };
}
