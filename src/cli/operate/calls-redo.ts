/** `maceken calls redo`: has the node redo the chosen calls, asks again for those whose try still runs, and prints the verdicts. */
import { MaceKenError } from "../../base/error.ts";
import { visibleLine } from "../../base/visible-text.ts";
import type { RedoChoice, RedoReport } from "../../node/operators/redo-command.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { formatRedoneStep } from "../../observe/format/phrase.ts";
import { countText, print, printReport } from "../command/output.ts";
import type { AskedNode } from "./asked-node.ts";
import { cancelAll, type CancelTarget, endedText, idsOfCall, idsText, noteDryRun } from "./by-filter.ts";

/** Returns the calls that had ended or gone on. Errors: MK_USAGE if a call was refused, after the others were redone. */
export async function runRedo(
  node: AskedNode,
  targets: readonly CancelTarget[],
  choice: Omit<RedoChoice, "ids">,
  isJson: boolean,
): Promise<readonly CancelTarget[]> {
  const reports = new Map<CancelTarget, RedoReport>();
  const { cancelled, ended } = await cancelAll(node, targets, idsOfCall, async (order, ids, targetAt) => {
    const ask = (chosen: RedoReport["again"]) => order({ command: "calls redo", ...choice, ...chosen });
    const results = [...(await ask({ ids })).results];
    for (let [at, report] of results.entries()) {
      if (report && report.result === "busy")
        process.stderr.write(`waiting for the running try of ${idsText([targetAt(at)])}\n`);
      while (report && report.result === "busy") report = (await ask(report.again)).results[0]!;
      if (report) reports.set(targetAt(at), report);
      results[at] = report;
    }
    return { results: results.map(Boolean) };
  });
  const calls = cancelled.map((target) => {
    const { again: _, ...report } = reports.get(target)!;
    return { id: target.id, ...(target.part !== undefined && { part: target.part }), ...report };
  });
  const refused = calls.filter(({ result }) => result === "refused");
  const count = calls.length - refused.length;
  if (isJson) await printReport({ calls, ended: ended.map((target) => idsText([target])) });
  else {
    for (const call of calls) {
      const head = `${idsText([call])}  ${call.result}${call.reason === undefined ? "" : `: ${formatNames(call.reason)}`}`;
      const lines = [head, ...call.steps.flatMap(formatRedoneStep).map((line) => `    ${line}`)];
      await print(lines.map((line) => `${visibleLine(line)}\n`).join(""));
    }
    if (choice.dryRun !== true) await print(`redid ${countText(count, "call")}${endedText(ended.length)}\n`);
  }
  if (choice.dryRun === true) noteDryRun(count, "call", "redone");
  if (refused.length === 0) return ended;
  throw new MaceKenError(
    "MK_USAGE",
    `${countText(refused.length, "call")} cannot be redone, and nothing has changed there`,
    {
      remedy: "The output gives each reason. Before --force, find out whether the old step has taken effect.",
    },
  );
}
