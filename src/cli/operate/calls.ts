/** `maceken calls`: lists or cancels calls that are suspended in async functions. `ls` also shows deferred calls. */
import { MaceKenError } from "../../base/error.ts";
import type { InPart } from "../../node/operators/listing.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { type DeferredReport, deferredText } from "../../observe/state/deferred.ts";
import { suspendedCallText, type SuspendedCallReport } from "../../observe/state/suspended.ts";
import { type Order, runningField } from "./ask.ts";
import { type AskedNode, type AskedPart, type ChosenIds, idText, onNode } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printJson } from "../command/output.ts";
import { usage } from "../command/parse.ts";

export const command: CommandSpec = {
  name: "calls",
  summary: "list or cancel calls that are suspended at an await",
  description: [
    "`ls` also shows deferred calls, which wait behind a guard or an exclusive group; as JSON only with --deferred.",
    "It also works when the node is not running; give --app then to see the lines of the source.",
    "`cancel` throws MK_CANCELLED at the `await`, so catch and finally blocks run; if the node is not running, when it starts.",
    "`maceken frames` is the same command.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "cancel"], help: "ls or cancel" },
    { name: "DIR", help: "the data directory" },
    {
      name: "ID",
      optional: true,
      multiple: true,
      help: "numbers of calls, as shown by ls; in a node with parts, such as 3/17",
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
  const ids = node.ids(command, input.lists["ID"]!, 1);
  const isJson = input.flags["json"] === true;
  if (input.arguments["ACTION"] === "cancel") {
    if (input.flags["deferred"] === true)
      throw usage(command, "a deferred call has not begun, and cannot be cancelled");
    if (ids.all.length === 0) throw usage(command, "calls cancel needs the ID of a call");
    if (ids.parts.length > 1) node.assertListed(ids, await suspendedCalls(node, ids, undefined), "suspended call");
    const cancel = async (order: Order, part: AskedPart): Promise<void> => {
      for (const id of ids.of(part)) await order({ command: "frames cancel", id });
    };
    const { running } = await node.operate(cancel, ids.parts);
    const done = node.inAnswered(ids.all);
    const parts = node.whole === undefined ? {} : { parts: done.map(({ part }) => part) };
    if (isJson) await printJson({ cancelled: done.map(({ id }) => id), ...parts, ...runningField(running) });
    else await print(`cancelled ${done.map(idText).join(", ")}${running ? "" : "; they end when the node starts"}\n`);
    return;
  }
  const { app } = input.values;
  if (input.flags["deferred"] === true) {
    const deferred = await deferredCalls(node, app);
    if (isJson) await printJson(deferred);
    else await print(formatNames(deferred.map(deferredText).join("")) || "no deferred calls\n");
    return;
  }
  const shown = await suspendedCalls(node, ids, app);
  // Scripts pass the IDs in this list to `cancel`, so it has only suspended calls.
  if (isJson) await printJson(shown);
  else {
    const deferred = ids.all.length > 0 ? [] : await deferredCalls(node, app).catch(noneIfUnknown);
    const texts = shown.map((call) => `${call.part === undefined ? "" : `${call.part}/`}${suspendedCallText(call)}`);
    await print(formatNames([...texts, ...deferred.map(deferredText)].join("")) || "no suspended calls\n");
  }
}

async function suspendedCalls(
  node: AskedNode,
  ids: ChosenIds,
  app: string | undefined,
): Promise<InPart<SuspendedCallReport>[]> {
  const { answer } = await node.read("frames ls", {}, { app, parts: ids.parts });
  return answer.calls.filter(ids.has);
}

async function deferredCalls(node: AskedNode, app: string | undefined): Promise<readonly DeferredReport[]> {
  return (await node.read("deferred ls", {}, { app })).answer.deferred;
}

/** A node of an earlier version does not know the command. */
function noneIfUnknown(error: unknown): DeferredReport[] {
  if (error instanceof MaceKenError && error.code === "MK_USAGE") return [];
  throw error;
}
