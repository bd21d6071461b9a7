/** `maceken frames`: lists or cancels calls that are suspended in async functions. `ls` also shows deferred calls. */
import { MaceKenError } from "../../base/error.ts";
import { type DeferredReport, type DeferredReports, deferredText } from "../../observe/state/deferred.ts";
import {
  suspendedCallText,
  type SuspendedCallReport,
  type SuspendedCallReports,
} from "../../observe/state/suspended.ts";
import { ask, operate, whether } from "./ask.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson } from "../command/output.ts";
import { usage, wholeNumber } from "../command/parse.ts";

export const command: CommandSpec = {
  name: "frames",
  summary: "list or cancel calls that are suspended at an await",
  description: [
    "`ls` also shows deferred calls, which wait behind a guard or an exclusive group; as JSON only with --deferred.",
    "It also works when the node is not running; give --app then to see the lines of the source.",
    "`cancel` throws MK_CANCELLED at the `await`, so catch and finally blocks run; if the node is not running, when it starts.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "cancel"], help: "ls or cancel" },
    { name: "DIR", help: "the data directory" },
    { name: "ID", optional: true, multiple: true, help: "numbers of calls, as shown by ls" },
  ],
  options: {
    app: { type: "string", value: "FILE", help: "the app's module; only needed when the node is not running" },
    deferred: { type: "boolean", help: "list only the deferred calls" },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken frames cancel ./bank-data 17",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const directory = input.arguments["DIR"]!;
  const ids = input.lists["ID"]!.map((text) => wholeNumber(command, "ID", text, { least: 1 }));
  const isJson = input.flags["json"] === true;
  if (input.arguments["ACTION"] === "cancel") {
    if (input.flags["deferred"] === true)
      throw usage(command, "a deferred call has not begun, and cannot be cancelled");
    if (ids.length === 0) throw usage(command, "frames cancel needs the ID of a call");
    const { running } = await operate(directory, async (order) => {
      for (const id of ids) await order({ command: "frames cancel", id });
    });
    if (isJson) await printJson({ cancelled: ids, ...whether(running) });
    else await print(`cancelled ${ids.join(", ")}${running ? "" : "; they end when the node starts"}\n`);
    return exitCode.ok;
  }
  const { app } = input.values;
  if (input.flags["deferred"] === true) {
    const deferred = await deferredCalls(directory, app);
    if (isJson) await printJson(deferred);
    else await print(deferred.map(deferredText).join("") || "no deferred calls\n");
    return exitCode.ok;
  }
  const calls: SuspendedCallReport[] = [];
  for (let more = true, after = 0; more; after = calls.at(-1)?.id ?? 0) {
    const { answer } = await ask<SuspendedCallReports>(directory, { command: "frames ls", after }, app);
    calls.push(...answer.calls);
    more = answer.more;
  }
  const shown = ids.length === 0 ? calls : calls.filter(({ id }) => ids.includes(id));
  // Scripts pass the IDs in this list to `cancel`, so it has only suspended calls.
  if (isJson) await printJson(shown);
  else {
    const deferred = ids.length > 0 ? [] : await deferredCalls(directory, app).catch(noneIfUnknown);
    await print([...shown.map(suspendedCallText), ...deferred.map(deferredText)].join("") || "no suspended calls\n");
  }
  return exitCode.ok;
}

async function deferredCalls(directory: string, app: string | undefined): Promise<DeferredReport[]> {
  const calls: DeferredReport[] = [];
  for (let more = true, after = 0; more; after = calls.at(-1)?.id ?? 0) {
    const { answer } = await ask<DeferredReports>(directory, { command: "deferred ls", after }, app);
    calls.push(...answer.deferred);
    more = answer.more;
  }
  return calls;
}

/** A node of an earlier version does not know the command. */
function noneIfUnknown(error: unknown): DeferredReport[] {
  if (error instanceof MaceKenError && error.code === "MK_USAGE") return [];
  throw error;
}
