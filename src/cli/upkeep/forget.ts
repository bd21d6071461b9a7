/** `maceken forget`: deletes sleeping keys whose data are damaged or lost, so that they can be created again. */
import { MaceKenError } from "../../base/error.ts";
import { visibleLine } from "../../base/visible-text.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printJson } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { runningField } from "../operate/ask.ts";
import { type AskedNode, onNode } from "../operate/asked-node.ts";
import { runJob } from "./sorted-job.ts";

export const command: CommandSpec = {
  name: "forget",
  summary: "delete damaged keys, so that they can be created again",
  description: [
    "Every request to a sleeping key whose data are damaged or lost fails with MK_LOG_DAMAGED. This command deletes such a key,",
    "with its timers, the calls that it waits for, and its rows in lists. The next message finds no key, and may create one.",
    "No code of the key runs, and the keys below it stay. A key that can be read is never deleted.",
    "The node's totals of keys, timers and calls may still include it, because only its lost data say what it has added to them.",
    "The command reads the timers and rows of all sleeping keys, so name several keys at once. It also works on a stopped node.",
    "",
    "--all forgets everything that --skip-damaged has given up, including idempotency keys, whose requests can then run again.",
    "It merges all sorted files, so the node must be running.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    { name: "KEY", optional: true, multiple: true, help: "such as orgs/acme/tickets/17" },
  ],
  options: {
    all: { type: "boolean", help: "all that `maceken verify` lists as lost" },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken forget ./shop-data orders/17",
  run: onNode(run, { skipsSorted: true }),
};

const totalsNote =
  "note: the totals of keys, timers and calls in `maceken status` and in the metrics may still include forgotten keys\n";

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const keys = input.lists["KEY"]!;
  const isAll = input.flags["all"] === true;
  if (isAll === keys.length > 0) throw usage(command, "forget needs either keys or --all");
  const names = isAll ? undefined : keys;
  const { result, running, lost } = await runJob(node, { command: "forget", names }, "reading");
  const { forgotten = [] } = result;
  const others = keys.filter((key) => !forgotten.includes(key));
  if (others.length > 0 && forgotten.length === 0)
    throw new MaceKenError("MK_USAGE", `${others.join(", ")}: no such key is damaged; nothing was done`, {
      remedy: "`maceken verify DIR` shows what is damaged or lost. A key that can be read is deleted by its own code.",
    });
  if (forgotten.length > 0 || lost.length > 0) process.stderr.write(totalsNote);
  if (input.flags["json"] === true)
    return printJson({ forgotten, ...(isAll ? { lost } : { notDamaged: others }), ...runningField(running) });
  const lines = [
    ...(isAll ? lost.map(({ what }) => what) : forgotten).map((what) => `forgotten: ${visibleLine(what)}\n`),
    ...others.map((key) => `not damaged, and left as it is: ${visibleLine(key)}\n`),
  ];
  await print(lines.join("") || "nothing is lost\n");
}
