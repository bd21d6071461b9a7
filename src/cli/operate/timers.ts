/** `maceken timers`: lists the durable timers of a node. */
import { formatNames } from "../../observe/format/format-names.ts";
import { rhythmOf } from "../../observe/state/timers.ts";
import { type AskedNode, idText, onNode } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printJson, table } from "../command/output.ts";

export const command: CommandSpec = {
  name: "timers",
  summary: "list durable timers",
  description:
    "Lists what `this.turn.schedule` and `this.turn.every` have set, the next one first. Also works when the node is not running.",
  arguments: [
    { name: "ACTION", choices: ["ls"], help: "ls" },
    { name: "DIR", help: "the data directory" },
  ],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken timers ls ./bank-data",
  run: onNode(run),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const { answer } = await node.read("timers ls", {});
  const timers = answer.timers.toSorted((a, b) => (a.dueAt < b.dueAt ? -1 : a.dueAt > b.dueAt ? 1 : a.id - b.id));
  if (input.flags["json"] === true) await printJson(timers);
  else if (timers.length === 0) await print("no timers\n");
  else
    await print(
      table(
        ["ID", "DUE", "WHAT", "NAME", "AGAIN"],
        timers.map((timer) => [
          idText(timer),
          timer.dueAt,
          formatNames(timer.what),
          timer.name ?? "-",
          rhythmOf(timer) || "-",
        ]),
      ),
    );
}
