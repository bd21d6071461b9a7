/**
 * `maceken query`: evaluates an expression over a node's last durable state, in a process of its own. The node may be running and
 * is not disturbed.
 */
import { printView } from "../../observe/format/print-view.ts";
import { plainOf } from "../../observe/format/plain-value.ts";
import { CountProgress } from "../command/progress-line.ts";
import { csvCell, itemsOf, rowOfItem, rowsOf, shortCell } from "./query-rows.ts";
import { viewOf } from "../../observe/format/view.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { csvLine, csvStyles, printCsv } from "../command/csv.ts";
import type { NodeLogs } from "../command/each-part.ts";
import { withNode } from "../command/log-option.ts";
import { loadApp } from "../command/load-app.ts";
import { parseMoment } from "../command/moment-option.ts";
import { atOption, statesOf, warnOfOutdated } from "../command/node-states.ts";
import { print, printJson, table } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { batchesOf, printJsonItems } from "./long-output.ts";
import { kindsOfParts, servicesOfParts } from "./query-services.ts";
import { Spool } from "./spool.ts";
import { warnOfConvertedStandIns, evaluate, evaluateItems } from "./query-expression.ts";

export const command: CommandSpec = {
  name: "query",
  summary: "query a node's state, also while it is running",
  description: [
    "EXPRESSION is TypeScript. Each service is a variable, and `services` is a Map of all services, including the keyed ones. A",
    "list, Map or iterator is printed as a table with a column for each field. Private fields can be read.",
    'Each kind is a variable too, and is also in `kinds`: a Map by path, as in `tickets.get("orgs/acme/tickets/17")`. It reads',
    "only the keys of that kind, and has none that are being erased. `services.get` takes paths as well.",
    "The command reads the last durable state from disk, and discards any changes that the expression makes. It needs as much",
    "memory as the node, and delays none of the node's turns. It takes about 4 s for a million objects.",
    "`services` reads sleeping keys one at a time, after the awake ones. Iterate over it: `[...services]` needs memory for all of them.",
    "For a node with parts, the command reads all parts, one after the other, and evaluates the expression once. Each part",
    'counts its own turns, so --at then needs a time, such as "2026-12-01 14:00" or a time that `maceken log` shows.',
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory, or a backup" },
    { name: "EXPRESSION", help: "such as 'orders.orders.values().filter((order) => order.state === \"packing\")'" },
  ],
  options: {
    app: {
      type: "string",
      value: "FILE",
      help: "the app's module, so that methods and getters of its classes can be used",
    },
    at: atOption,
    skip: { type: "number", value: "N", min: 0, help: "leave out the first N items" },
    limit: { type: "number", value: "N", help: "show at most N items; default 100 for a table, otherwise all" },
    csv: { type: "boolean", help: "print CSV; strings that a spreadsheet would run get a leading apostrophe" },
    "quote-empty": {
      type: "boolean",
      help: 'with --csv, write a row of one empty cell as "", and not as an empty line',
    },
    json: { type: "boolean", help: "print JSON: dates, bigints and refs as strings" },
  },
  example: "maceken query ./bank-data 'bank.accounts.values().filter(({ balance }) => balance < 0)'",
  run: (input) => withNode(input, (node) => run(input, node), { fetchesOnDemand: true }),
};

const tableRows = 100;
const csvRowsInMemory = 5_000;

async function run({ arguments: given, values, numbers, flags }: CommandInput, node: NodeLogs): Promise<void> {
  if (flags["csv"] === true && flags["json"] === true) throw usage(command, "use either --csv or --json");
  const emptyLine = flags["quote-empty"] === true ? '""' : "";
  const at = parseMoment(command, values["at"]);
  if (values["app"] !== undefined) await loadApp(values["app"]);
  const states: KernelView[] = [];
  for await (const { kernel } of statesOf(node, at)) states.push(kernel.view);
  warnOfOutdated(states.reduce((sum, { keys }) => sum + keys.asleep.countOutdated(), 0));
  const progress = new CountProgress("sleeping keys read");
  const onProgress = (count: number, total: number): void =>
    count < total ? progress.set(count, total) : progress.clear();
  if (values["app"] === undefined) warnOfConvertedStandIns();
  const result = evaluate(given["EXPRESSION"]!, servicesOfParts(states, onProgress), kindsOfParts(states, onProgress));
  const found = itemsOf(result);
  if (found === undefined) {
    if (flags["csv"] === true) return printCsv(`${csvCell(result) || emptyLine}\n`);
    return flags["json"] === true ? printJson(plainOf(result) ?? null) : print(`${printView(viewOf(result))}\n`);
  }
  const all = evaluateItems(found);
  const { skip = 0, limit } = numbers;
  const areEntries = result instanceof Map;
  const page = all.drop(skip).take(limit ?? Infinity);
  if (flags["json"] === true) await printJsonItems(page, (item) => JSON.stringify(plainOf(item)) ?? "null");
  else if (flags["csv"] === true) await printItemsAsCsv(page, areEntries, emptyLine);
  else await printTable(all, skip, limit ?? tableRows, areEntries);
}

/** The first line needs the columns of all items, so the rows wait in a spool. */
async function printItemsAsCsv(items: Iterable<unknown>, areEntries: boolean, emptyLine: string): Promise<void> {
  const columns = new Map<string, number>();
  const rows = new Spool<string[]>(undefined, csvRowsInMemory);
  for (const item of items) rows.add(Array.from(rowOfItem(item, areEntries, columns), csvCell));
  await printCsv(csvLine([...columns.keys()], csvStyles.untyped));
  const lineOf = (cells: readonly string[]): string =>
    `${Array.from(columns.values(), (i) => cells[i] ?? "").join(",") || emptyLine}\n`;
  let hasEmptyLine = false;
  for (const batch of batchesOf(rows.drain())) {
    const lines = batch.map(lineOf);
    hasEmptyLine ||= lines.includes("\n");
    await printCsv(lines.join(""));
  }
  if (hasEmptyLine)
    process.stderr.write(
      'some rows are empty lines, which many readers of CSV skip; --quote-empty writes them as ""\n',
    );
}

/** Counts all items, and keeps only those of the page. */
async function printTable(all: Iterable<unknown>, skip: number, limit: number, areEntries: boolean): Promise<void> {
  const items: unknown[] = [];
  let total = 0;
  for (const item of all) {
    if (total >= skip && items.length < limit) items.push(item);
    total++;
  }
  const { columns, rows } = rowsOf(items, areEntries);
  const cells = rows.map((row) => row.map(cellText));
  if (rows.length > 0) await print(table(columns, cells));
  const next = skip + rows.length;
  const more = next < total ? `; --skip ${next} shows the next` : "";
  const count = rows.length === total ? "" : `${rows.length.toLocaleString("en")} of `;
  await print(`${count}${total.toLocaleString("en")} ${total === 1 ? "item" : "items"}${more}\n`);
}

function cellText(value: unknown): string | number {
  if (value === undefined) return "";
  if (typeof value === "number") return value;
  const text =
    typeof value === "string" ? value : printView(viewOf(value, { depth: 1, items: 5, stringUnits: 40, total: 50 }));
  return shortCell(text);
}
