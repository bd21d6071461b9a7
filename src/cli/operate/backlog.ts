/** `maceken backlog`: shows how much work waits, for how long, for what, and whose it is. */
import { span } from "../../base/span.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import { formatWaitReasons } from "../../observe/format/wait-reasons.ts";
import type { BacklogReport } from "../../observe/state/backlog.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printReport, table } from "../command/output.ts";
import { runningField } from "./ask.ts";
import { type AskedNode, onNode } from "./asked-node.ts";

export const command: CommandSpec = {
  name: "backlog",
  summary: "show how much work waits, for what, and whose it is",
  description: [
    "The inputs are requests, the node's messages to itself, messages of peers, due timers, outcomes of effects, and deferred messages.",
    "The queues are each effect, the timers that are due, the node's messages to itself, and the calls that are held for a repair.",
    "Effects that are running do not count. An owner is the top of a key's path, such as orgs/acme, or a named service.",
    "PINNED estimates the memory that an owner's waiting work takes. Also works when the node is not running, and wakes no key.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: {
    limit: { type: "number", max: 1_000, value: "N", help: "how many of the largest owners to show; default 20" },
    json: { type: "boolean", help: "print JSON: `inputs`, `queues`, `owners` and `isPartial`" },
  },
  example: "maceken backlog ./shop-data",
  run: onNode(run),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const limit = input.numbers["limit"];
  const { answer, running } = await node.read("backlog", { limit: limit && Math.ceil(limit) });
  if (input.flags["json"] === true) await printReport({ ...answer, ...runningField(running) });
  else await print(backlogText(answer));
}

function backlogText(report: BacklogReport): string {
  const rows = report.inputs.map(({ input, count, reason }) => [input, count, formatWaitReasons([reason])]);
  const sections: string[] = [];
  if (rows.length > 0) sections.push(table(["INPUT", "COUNT", "WAIT FOR"], rows));
  if (report.queues.length > 0) sections.push(queuesText(report));
  if (sections.length === 0) sections.push("nothing waits\n");
  return sections.join("\n");
}

function queuesText({ queues, owners, isPartial }: BacklogReport): string {
  const age = (ms: number | null): string => (ms === null ? "-" : span(ms));
  const byQueue = table(
    ["QUEUE", "COUNT", "OLDEST", "WAIT FOR"],
    queues.map(({ queue, count, oldestMs, waitsFor }) => [queue, count, age(oldestMs), formatWaitReasons(waitsFor)]),
  );
  const byOwner = table(
    ["OWNER", "COUNT", "OLDEST", "PINNED", "IN", "WAIT FOR"],
    owners.map(({ owner, count, oldestMs, pinnedBytes, queues: own, waitsFor }) => [
      owner || "-",
      count,
      age(oldestMs),
      pinnedBytes === null ? "-" : readableBytes(pinnedBytes),
      Object.keys(own).join(", "),
      formatWaitReasons(waitsFor),
    ]),
  );
  const partial = "\ntoo much waits to count it all: the figures of the owners and the timers are lower bounds\n";
  return `${byQueue}\n${byOwner}${isPartial ? partial : ""}`;
}
