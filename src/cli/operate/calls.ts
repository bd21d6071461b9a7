/**
 * `maceken calls`: lists, cancels or redoes calls that are suspended in async functions. `ls` also shows deferred calls, which
 * have not begun because a guard or an exclusive group holds them back.
 */
import type { EntryId, InPart } from "../../node/operators/listing.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { type DeferredReport, deferredText } from "../../observe/state/deferred.ts";
import { suspendedCallText, type SuspendedCallReport } from "../../observe/state/suspended.ts";
import { type AskedNode, type AskedPart, type ChosenIds, idText, onNode } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { countText, print, printReport } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { compareTexts } from "../../base/first-items.ts";
import { callIdSeparator } from "../../observe/state/key-reports.ts";
import { printJsonItems, printEach } from "./long-output.ts";
import { Spool } from "./spool.ts";
import { noSuchCall } from "../../node/operators/cancel-commands.ts";
import type { WorkFilter } from "../../observe/state/work-filter.ts";
import {
  cancelAll,
  type CancelTarget,
  filterOf,
  filterOptions,
  idsOfCall,
  idsText,
  noteDryRun,
  printCancelled,
  endedText,
} from "./by-filter.ts";
import { MaceKenError } from "../../base/error.ts";
import { visibleLine } from "../../base/visible-text.ts";
import type { RedoChoice, RedoReport } from "../../node/operators/redo-command.ts";
import { formatRedoneStep } from "../../observe/format/phrase.ts";

export const command: CommandSpec = {
  name: "calls",
  summary: "list, cancel or redo calls that are suspended at an await",
  description: [
    "`ls` also shows deferred calls, which wait behind a guard or an exclusive group. With --json, it shows",
    "them only if you add --deferred.",
    "`ls` also works when the node is not running; give --app then to see the source lines.",
    "`cancel` throws MK_CANCELLED at the `await`, so catch and finally blocks run. If the node is",
    "not running, this happens when it starts. It takes IDs or filters, and goes on past calls that have ended",
    "(`ended` in JSON). If such a call was named by its ID, the exit code is 2.",
    "A message that such a call waited for goes on, and `cancel` names it (`leftRunning` in JSON).",
    "`redo` evaluates the awaited expression again with the deployed code, and replaces the effect or the refused message that",
    "the call waits for. It takes IDs or filters, and needs a running node. --dry-run shows the old and the new arguments.",
    "Equal arguments keep the idempotency key. A running try ends first. The exit code is 2 if a call is refused: its step may",
    "have run (see --force), it has not kept a variable, or its expression changes state or sends more than the step.",
    "The method of a call is its handler, or the method that was started with `void`.",
    "--older-than never takes deferred calls, or waits that began under a release before 0.8.0: they have no age.",
    "A call of a sleeping key has an ID such as orders/17@k3x9ab, which stays valid when the key wakes. `ls` does not wake the key.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "cancel", "redo"], help: "ls, cancel or redo" },
    { name: "DIR", help: "the data directory" },
    {
      name: "ID",
      optional: true,
      multiple: true,
      help: "IDs of calls, as shown by ls; in a node with parts, such as 3/17",
    },
  ],
  options: {
    app: { type: "string", value: "FILE", help: "the app's module; only needed when the node is not running" },
    "older-than": {
      type: "number",
      unit: "s",
      min: 0,
      value: "TIME",
      help: "only calls with a present wait at least this old, such as 90s or 30d",
    },
    ...filterOptions,
    force: { type: "boolean", help: "with redo: also replace a step that may have run" },
    deferred: { type: "boolean", help: "list only the deferred calls" },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken calls cancel ./bank-data 17",
  run: onNode(run),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const ids = node.ids<EntryId>(command, input.lists["ID"]!, 1, (id) => id.includes(callIdSeparator));
  const isJson = input.flags["json"] === true;
  const filter = filterOf(command, input);
  const action = input.arguments["ACTION"];
  const isCancel = action === "cancel";
  const dryRun = input.flags["dry-run"] || undefined;
  const force = input.flags["force"] || undefined;
  if (force && action !== "redo") throw usage(command, "--force belongs to `calls redo`");
  if (action !== "ls") {
    if (input.flags["deferred"] === true)
      throw usage(command, `a deferred call has not begun, and cannot be ${isCancel ? "cancelled" : "redone"}`);
    if (ids.all.length === 0 && filter === undefined)
      throw usage(command, `calls ${action} needs the ID of a call, or --older-than, --service or --method`);
    if (!isCancel || !dryRun) {
      const targets = filter === undefined ? ids.all : await matchingCalls(node, filter);
      if (targets.length === 0) await node.warnOfPath(filter?.service);
      const ended = await (isCancel
        ? cancel(node, targets, filter, isJson)
        : runRedo(node, targets, { filter, dryRun, force }, isJson));
      if (filter === undefined && ended.length > 0) throw noSuchCall(ended.map(idText).join(", "));
      return;
    }
  }
  const { app } = input.values;
  if (input.flags["deferred"] === true) {
    const deferred = await deferredCalls(node, app, filter);
    if (deferred.length === 0) await node.warnOfPath(filter?.service);
    if (isJson) await printReport(deferred);
    else await print(formatNames(deferred.map(deferredText).join("")) || "no deferred calls\n");
    return;
  }
  const calls = new Spool<Call>(compareCalls);
  if (ids.all.length === 0) await node.list<Call>("frames ls", (call) => calls.add(call), { app, filter });
  else for (const call of await chosenCalls(node, ids, app)) calls.add(call);
  if (calls.count === 0) await node.warnOfPath(filter?.service);
  if (isCancel) noteDryRun(calls.count, "call", "cancelled");
  // Scripts pass the IDs in this list to `cancel`, so it has only suspended calls.
  if (isJson) return printJsonItems(calls.drain());
  const deferred = ids.all.length > 0 || isCancel ? [] : await deferredCalls(node, app, filter);
  const textOf = (call: Call): string => `${call.part === undefined ? "" : `${call.part}/`}${suspendedCallText(call)}`;
  await printEach(calls.drain(), (call) => formatNames(textOf(call)));
  if (deferred.length > 0) await print(formatNames(deferred.map(deferredText).join("")));
  else if (calls.count === 0) await print(`no suspended calls${filter === undefined ? "" : " match"}\n`);
}

async function cancel(
  node: AskedNode,
  targets: readonly CancelTarget[],
  filter: WorkFilter | undefined,
  isJson: boolean,
): Promise<readonly CancelTarget[]> {
  const result = await cancelAll(node, targets, idsOfCall, (order, ids) =>
    order({ command: "calls cancel", ids, filter }),
  );
  const { cancelled, ended, running } = result;
  const what = filter === undefined ? idsText(cancelled) : countText(cancelled.length, "call");
  if (filter !== undefined || cancelled.length > 0)
    await printCancelled(node, result, `cancelled ${what}${running ? "" : "; they end when the node starts"}`, isJson);
  return ended;
}

/**
 * A call whose key wakes or falls asleep during the listing comes with both sorts of ID, and must be taken once.
 */
async function matchingCalls(node: AskedNode, filter: WorkFilter): Promise<CancelTarget[]> {
  const calls: CancelTarget[] = [];
  const asleep = new Set<string | undefined>();
  const add = ({ id, part, idInKey }: Call): void => {
    calls.push({ id, idInKey, ...(part !== undefined && { part }) });
    if (typeof id === "string") asleep.add(idInKey);
  };
  await node.list<Call>("frames ls", add, { filter });
  return calls.filter(({ id, idInKey }) => typeof id === "string" || !asleep.has(idInKey));
}

type Call = InPart<SuspendedCallReport<EntryId>>;

/** Within a part, the calls of sleeping keys come last. */
function compareCalls({ part: partA = 0, id: a }: Call, { part: partB = 0, id: b }: Call): number {
  if (partA !== partB) return partA - partB;
  if (typeof a === "number") return typeof b === "number" ? a - b : -1;
  return typeof b === "number" ? 1 : compareTexts(a, b);
}

/**
 * Returns the calls with these IDs. A call in the heap has a number as its ID. A call of a sleeping key, which is on
 * disk, has a text that names the key, so only those keys are read.
 */
async function chosenCalls(node: AskedNode, ids: ChosenIds<EntryId>, app: string | undefined): Promise<Call[]> {
  const textsOf = (part: AskedPart): string[] => ids.of(part).filter((id) => typeof id === "string");
  const withNumbers = ids.parts.filter((part) => textsOf(part).length < ids.of(part).length);
  const withTexts = ids.parts.filter((part) => textsOf(part).length > 0);
  const calls: Call[] = [];
  if (withNumbers.length > 0) {
    const { answer } = await node.read("frames ls", { awake: true }, { app, parts: withNumbers });
    calls.push(...answer.calls.filter(ids.has));
  }
  if (withTexts.length > 0) {
    const { answer } = await node.read("frames of keys", (part) => ({ ids: textsOf(part) }), { app, parts: withTexts });
    calls.push(...answer);
  }
  return calls;
}

async function deferredCalls(
  node: AskedNode,
  app: string | undefined,
  filter: WorkFilter | undefined,
): Promise<readonly DeferredReport[]> {
  return (await node.read("deferred ls", { filter }, { app })).answer.deferred;
}

/**
 * Has the node redo the calls, asks again for those whose try still runs, and prints the verdicts. Returns the calls that had ended or
 * gone on. Errors: MK_USAGE if a call was refused, after the others were redone.
 */
async function runRedo(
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
