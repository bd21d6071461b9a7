/**
 * `maceken list`: shows the lists of a node or the rows of one, or has lists rebuilt. A *list* is a secondary index
 * over the instances of a keyed service.
 */
import { formatName } from "../../base/service-key.ts";
import { formatListState } from "../../observe/format/list-state.ts";
import type { ListFigures } from "../../observe/state/key-figures.ts";
import type { Sortable } from "../../service/list.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printReport, table } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { runningField } from "./ask.ts";
import { type AskedNode, onNode } from "./asked-node.ts";
import { formatFooter, limitOption, readUpToLimit } from "./paging.ts";
import { unlessThrown } from "../../base/error.ts";

export const command: CommandSpec = {
  name: "list",
  summary: "show a node's lists or the rows of one list, or rebuild lists",
  description: [
    "Without LIST, shows each list with its number of rows and its state. Rows are sorted by owner, group and `order`.",
    "--rebuild computes the rows of every keyed service again, in the background. Use it after you change a setting that a list's",
    "function reads. Readers of an owner's list wait until that owner's rows are rebuilt; readers of a global list wait for all rows.",
    "All this also works when the node is not running: a rebuild then begins when the node starts.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    { name: "LIST", optional: true, help: "a kind and the name of one of its lists, such as tickets.byStatus" },
  ],
  options: {
    owner: { type: "string", value: "KEY", help: "only the rows of this owner, such as acme or orgs/acme" },
    group: {
      type: "string",
      value: "VALUE",
      multiple: true,
      help: "only groups that begin with these values; numbers, true, false, null and quoted texts are read as JSON",
    },
    search: { type: "string", value: "TEXT", help: "only rows whose `text` has words that begin with these terms" },
    reverse: { type: "boolean", help: "begin with the last row" },
    limit: limitOption,
    after: { type: "string", value: "CURSOR", help: "begin after this row" },
    rebuild: { type: "boolean", help: "rebuild LIST, or all lists" },
    json: { type: "boolean", help: "print JSON: `lists`, or `rows` and in `next` the value of --after" },
  },
  example: "maceken list ./desk-data tickets.byStatus --owner acme --group open",
  run: onNode(run),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const { values, flags, lists } = input;
  const list = input.arguments["LIST"];
  const isRebuild = flags["rebuild"] === true;
  if (list !== undefined && !isRebuild) return showRows(input, node, list);
  const hasChoice = ["owner", "search", "limit", "after"].some((name) => values[name] !== undefined);
  if (hasChoice || flags["reverse"] === true || lists["group"]!.length > 0)
    throw usage(command, isRebuild ? "--rebuild takes a whole list, and no choice of rows" : "LIST is missing");
  if (isRebuild) return rebuild(node, list, flags["json"] === true);
  const { answer } = await node.read("lists ls", {});
  await (flags["json"] === true ? printReport(answer) : print(formatLists(answer.lists)));
}

function formatLists(lists: readonly ListFigures[]): string {
  if (lists.length === 0) return "no lists\n";
  return table(
    ["LIST", "SCOPE", "ROWS", "STATE"],
    lists.map((list) => [list.name, list.global ? "global" : "owner", list.rows, formatListState(list) ?? "complete"]),
  );
}

async function rebuild(node: AskedNode, list: string | undefined, isJson: boolean): Promise<void> {
  const { result, running } = await node.write("list rebuild", (order) => order({ command: "list rebuild", list }));
  if (isJson) return printReport({ rebuilding: result.lists, ...runningField(running) });
  if (result.lists.length === 0) return print("no lists\n");
  const when = running ? "in the background; `maceken list DIR` shows when it is done" : "when the node starts";
  await print(`rebuilding ${result.lists.join(", ")} ${when}\n`);
}

async function showRows(input: CommandInput, node: AskedNode, list: string): Promise<void> {
  const query = {
    list,
    owner: input.values["owner"],
    group: input.lists["group"]!.map(parseGroupValue),
    search: input.values["search"],
    reverse: input.flags["reverse"] === true || undefined,
  } as const;
  let figures: ListFigures | undefined;
  const listed = await readUpToLimit(input, async (after, limit) => {
    const { answer } = await node.read("list rows", { ...query, after, limit });
    figures = answer.list;
    return { entries: answer.rows, next: answer.more ? (answer.rows.at(-1)?.cursor ?? null) : null };
  });
  const { entries, next } = listed;
  if (entries.length === 0 && query.owner?.includes("/")) await node.warnOfPath(query.owner);
  if (input.flags["json"] === true) return printReport({ list: figures, rows: entries, next });
  const rows = entries.map(({ service, group, order, row }) => [
    formatName(service),
    JSON.stringify(group).slice(1, -1) || "-",
    typeof order === "number" ? order : order === null ? "-" : JSON.stringify(order),
    JSON.stringify(row),
  ]);
  const state = formatListState(figures!);
  await print(
    (rows.length === 0 ? "" : table(["KEY", "GROUP", "ORDER", "ROW"], rows)) +
      formatFooter(listed, "row") +
      (state === undefined ? "" : `the list is ${state}\n`),
  );
}

function parseGroupValue(text: string): Sortable {
  const value: unknown = unlessThrown(SyntaxError, () => JSON.parse(text));
  return value === undefined || (typeof value === "object" && value !== null) ? text : (value as Sortable);
}
