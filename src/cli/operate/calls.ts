/**
 * `maceken calls`: lists or cancels calls that are suspended in async functions. `ls` also shows deferred calls, which
 * have not begun because a guard or an exclusive group holds them back.
 */
import { MaceKenError } from "../../base/error.ts";
import type { EntryId, InPart } from "../../node/operators/listing.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { type DeferredReport, deferredText } from "../../observe/state/deferred.ts";
import { suspendedCallText, type SuspendedCallReport } from "../../observe/state/suspended.ts";
import { type SendOrder, runningField } from "./ask.ts";
import { type AskedNode, type AskedPart, type ChosenIds, idText, onNode } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printJson } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { compareTexts } from "../../base/first-items.ts";
import { callIdSeparator } from "../../observe/state/key-reports.ts";
import { batchesOf, printJsonItems } from "./long-output.ts";
import { Spool } from "./spool.ts";

export const command: CommandSpec = {
  name: "calls",
  summary: "list or cancel calls that are suspended at an await",
  description: [
    "`ls` also shows deferred calls, which wait behind a guard or an exclusive group. With --json, it shows",
    "them only if you add --deferred.",
    "`ls` also works when the node is not running; give --app then to see the source lines.",
    "`cancel` throws MK_CANCELLED at the `await`, so catch and finally blocks run. If the node is",
    "not running, this happens when it starts.",
    "A call of a sleeping key has an ID such as orders/17@k3x9ab, which stays valid when the key wakes. Only `cancel` wakes the key.",
    "`maceken frames` is the same command.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "cancel"], help: "ls or cancel" },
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
    deferred: { type: "boolean", help: "list only the deferred calls" },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken calls cancel ./bank-data 17",
  run: onNode(run),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const ids = node.ids<EntryId>(command, input.lists["ID"]!, 1, (id) => id.includes(callIdSeparator));
  const isJson = input.flags["json"] === true;
  if (input.arguments["ACTION"] === "cancel") {
    if (input.flags["deferred"] === true)
      throw usage(command, "a deferred call has not begun, and cannot be cancelled");
    if (ids.all.length === 0) throw usage(command, "calls cancel needs the ID of a call");
    if (ids.parts.length > 1) node.assertListed(ids, await chosenCalls(node, ids, undefined), "suspended call");
    const cancel = async (order: SendOrder, part: AskedPart): Promise<void> => {
      for (const id of ids.of(part)) await order({ command: "frames cancel", id });
    };
    const { running } = await node.operate(cancel, ids.parts);
    const done = node.inAnswered(ids.all);
    const parts = node.whole === undefined ? {} : { parts: done.map(({ part }) => part) };
    if (isJson) await printJson({ cancelled: done.map(({ id }) => id), ...parts, ...runningField(running) });
    else
      await print(
        `cancelled ${formatNames(done.map(idText).join(", "))}${running ? "" : "; they end when the node starts"}\n`,
      );
    return;
  }
  const { app } = input.values;
  if (input.flags["deferred"] === true) {
    const deferred = await deferredCalls(node, app);
    if (isJson) await printJson(deferred);
    else await print(formatNames(deferred.map(deferredText).join("")) || "no deferred calls\n");
    return;
  }
  const calls = new Spool<Call>(compareCalls);
  if (ids.all.length === 0) await node.list<Call>("frames ls", (call) => calls.add(call), { app });
  else for (const call of await chosenCalls(node, ids, app)) calls.add(call);
  // Scripts pass the IDs in this list to `cancel`, so it has only suspended calls.
  if (isJson) return printJsonItems(calls.drain());
  const deferred = ids.all.length > 0 ? [] : await deferredCalls(node, app).catch(noneIfUnknown);
  for (const batch of batchesOf(calls.drain())) await print(formatNames(batch.map(callText).join("")));
  if (deferred.length > 0) await print(formatNames(deferred.map(deferredText).join("")));
  else if (calls.count === 0) await print("no suspended calls\n");
}

type Call = InPart<SuspendedCallReport<EntryId>>;

function callText(call: Call): string {
  return `${call.part === undefined ? "" : `${call.part}/`}${suspendedCallText(call)}`;
}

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

async function deferredCalls(node: AskedNode, app: string | undefined): Promise<readonly DeferredReport[]> {
  return (await node.read("deferred ls", {}, { app })).answer.deferred;
}

/** A node of an earlier version does not know the command. */
function noneIfUnknown(error: unknown): DeferredReport[] {
  if (error instanceof MaceKenError && error.code === "MK_USAGE") return [];
  throw error;
}
