/**
 * `maceken query`: evaluates an expression over a node's last durable state, in a process of its own. The node may be running and
 * is not disturbed.
 */
import { installRuntime } from "../../async/install.ts";
import { MaceKenError } from "../../base/error.ts";
import { visibleLine } from "../../base/visible-text.ts";
import { stopTracking } from "../../heap/changes/tracked-collections.ts";
import { printView } from "../../observe/format/print-view.ts";
import { plainOf } from "../../observe/format/plain-value.ts";
import { csvLine, itemsOf, rowsOf } from "./query-rows.ts";
import { viewOf } from "../../observe/format/view.ts";
import { allServices } from "../../turn/state/service-table.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart, type NodeLogs, onlyForOnePart } from "../command/each-part.ts";
import { withDirectory, withNode } from "../command/log-option.ts";
import { exitCode } from "../command/exit-codes.ts";
import { loadApp } from "../command/load-app.ts";
import { parseMoment, type TurnOrTime } from "../command/moment-option.ts";
import { print, printJson, table } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { evaluate } from "./query-expression.ts";
import { readDirectory, turnAt, whileRunning } from "../../observe/log/read-directory.ts";

export const command: CommandSpec = {
  name: "query",
  summary: "ask a node's state a question, also while it is running",
  description: [
    "EXPRESSION is TypeScript. Each service is a variable, and `services` is a Map of all, keyed ones too. A list, Map or iterator is",
    "printed as a table with a column for each field. Reads the last durable state from disk; changes are not kept.",
    "Private fields can be read. The command needs as much memory as the node, and delays none of its turns.",
    "Of a node with parts it reads all, one after the other, and evaluates the expression once.",
    'Each part counts its own turns, so give --at a time then, such as "2026-12-01 14:00" or one that `maceken log` shows.',
    "It takes about 4 s for a million objects.",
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
    at: {
      type: "string",
      value: "TURN|TIME",
      help: "ask the state after this turn, or at this time, as long as `maceken log` shows it",
    },
    skip: { type: "number", value: "N", min: 0, help: "leave out the first N items" },
    limit: { type: "number", value: "N", help: "show at most N items; default 100 for a table, otherwise all" },
    csv: { type: "boolean", help: "print CSV; texts that a spreadsheet would run begin with an apostrophe" },
    json: { type: "boolean", help: "print JSON: dates, bigints and refs as texts" },
  },
  example: "maceken query ./bank-data 'bank.accounts.values().filter(({ balance }) => balance < 0)'",
  run: (input) => withNode(input, (node) => run(input, node)),
};

const tableRows = 100;
const cellWidth = 60;
/** Output is printed in batches, so that the text of a million items is never in memory as a whole. */
const printedAtOnce = 1_000;

type Services = Map<string, object>;

async function servicesIn(directory: string, at: TurnOrTime | undefined): Promise<Services> {
  const { kernel } = await whileRunning(directory, () =>
    readDirectory(directory, at && ("turn" in at ? at.turn : turnAt(directory, at.ms))),
  );
  return new Map(allServices(kernel.view.state));
}

/** Fails if a part cannot be read, because a count or a sum would be wrong without it. */
async function servicesOf({ parts, log, whole }: NodeLogs, at: TurnOrTime | undefined): Promise<Services> {
  if (whole !== undefined && at !== undefined && "turn" in at) {
    const { message, remedy } = onlyForOnePart(whole, "--at TURN");
    throw new MaceKenError("MK_USAGE", message, {
      remedy: `${remedy} For the whole node, give --at a time, as \`maceken log\` shows it.`,
    });
  }
  const all: Services = new Map();
  for (const { index, place } of parts) {
    const services = await withDirectory(place, log, (directory) => servicesIn(directory, at)).catch((error: unknown) =>
      Promise.reject(inPart(index, error)),
    );
    for (const [name, service] of services) all.set(name, service);
  }
  return all;
}

async function run({ arguments: given, values, numbers, flags }: CommandInput, node: NodeLogs): Promise<number> {
  if (flags["csv"] === true && flags["json"] === true) throw usage(command, "use either --csv or --json");
  const at = parseMoment(command, values["at"]);
  if (values["app"] !== undefined) await loadApp(values["app"]);
  installRuntime();
  stopTracking();
  const result = evaluate(given["EXPRESSION"]!, await servicesOf(node, at));
  const found = itemsOf(result);
  if (found === undefined) {
    if (flags["csv"] === true) await print(csvLine([result]));
    else if (flags["json"] === true) await printJson(plainOf(result) ?? null);
    else await print(`${printView(viewOf(result))}\n`);
    return exitCode.ok;
  }
  const all = [...found];
  const isTable = flags["csv"] !== true && flags["json"] !== true;
  const skip = numbers["skip"] ?? 0;
  const items = all.slice(skip, skip + (numbers["limit"] ?? (isTable ? tableRows : Infinity)));
  if (flags["json"] === true) return printItems(items);
  const { columns, rows } = rowsOf(items, result instanceof Map);
  if (!isTable) {
    await print(csvLine(columns));
    for (let first = 0; first < rows.length; first += printedAtOnce)
      await print(
        rows
          .slice(first, first + printedAtOnce)
          .map(csvLine)
          .join(""),
      );
    return exitCode.ok;
  }
  if (rows.length > 0)
    await print(
      table(
        columns,
        rows.map((row) => row.map(cellText)),
      ),
    );
  const next = skip + rows.length;
  const more = next < all.length ? `; --skip ${next} shows the next` : "";
  const count = rows.length === all.length ? "" : `${rows.length.toLocaleString("en")} of `;
  await print(`${count}${all.length.toLocaleString("en")} ${all.length === 1 ? "item" : "items"}${more}\n`);
  return exitCode.ok;
}

async function printItems(items: readonly unknown[]): Promise<number> {
  for (let at = 0; at < items.length; at += printedAtOnce) {
    const texts = items.slice(at, at + printedAtOnce).map((item) => JSON.stringify(plainOf(item)) ?? "null");
    await print(`${at === 0 ? "[\n" : ",\n"}${texts.join(",\n")}`);
  }
  await print(items.length === 0 ? "[]\n" : "\n]\n");
  return exitCode.ok;
}

function cellText(value: unknown): string | number {
  if (value === undefined) return "";
  if (typeof value === "number") return value;
  const text =
    typeof value === "string" ? value : printView(viewOf(value, { depth: 1, items: 5, stringUnits: 40, total: 50 }));
  const line = visibleLine(text).replace(/ {2,}/g, " ");
  return line.length > cellWidth ? `${line.slice(0, cellWidth - 1)}…` : line;
}
