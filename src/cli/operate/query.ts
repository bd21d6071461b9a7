/**
 * `maceken query`: evaluates an expression over a node's last durable state, in a process of its own. The node may be running and
 * is not disturbed.
 */
import { printView } from "../../observe/format/print-view.ts";
import { plainOf } from "../../observe/format/plain-value.ts";
import { CountProgress } from "../command/progress-line.ts";
import { csvCell, itemsOf, rowOfItem, rowsOf, shortCell } from "./query-rows.ts";
import { viewOf, fieldsOf } from "../../observe/format/view.ts";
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
import { isName } from "../../base/address.ts";
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { visibleLine } from "../../base/visible-text.ts";
import { stripTypes } from "../../compile/text/strip-types.ts";
import { classOfInstance, StandInRecord } from "../../heap/classes/class-registry.ts";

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

/**
 * Evaluates TypeScript in which each service and each kind is a variable, and private fields can be read from outside
 * of their class. Errors: MK_QUERY_FAILED.
 */
export function evaluate(given: string, services: ReadonlyMap<string, object>, kinds: object = {}): unknown {
  const expression = given.replace(/[;\s]+$/, "");
  const words = new Set(expression.match(/[\p{ID_Start}$_][\p{ID_Continue}$]*/gu));
  const variables = new Map<string, unknown>();
  for (const word of words) {
    const value = canBeVariable(word) ? variableOf(word, services, kinds, expression) : undefined;
    if (value !== undefined) variables.set(word, value);
  }
  try {
    const code = compiled(withPrivates(expression));
    const run = new Function("services", ...variables.keys(), `${code}\nreturn $result;`);
    return run(services, ...variables.values());
  } catch (error) {
    throw asQueryError(error);
  }
}

/** A service hides a global, and both hide a kind. Undefined if the word names no variable of the query. */
function variableOf(word: string, services: ReadonlyMap<string, object>, kinds: object, expression: string): unknown {
  // `services` would also find a key by a text that is not its stored name, such as `_`.
  const service = isName(word) ? services.get(word) : undefined;
  if (word === "kinds") return service === undefined ? kinds : withKinds(service, kinds, expression);
  if (service !== undefined || word in globalThis) return service;
  return Object.getOwnPropertyDescriptor(kinds, word)?.value;
}

/** A service that is called `kinds` keeps its variable. If the expression names a kind, the service seems to have it as a property. */
function withKinds(service: object, kinds: object, expression: string): object {
  const named = Object.getOwnPropertyNames(kinds).filter((name) => expression.includes(name) && !(name in service));
  if (named.length === 0) return service;
  return new Proxy(service, {
    get(_, name) {
      const value: unknown = Reflect.get(named.includes(name as string) ? kinds : service, name);
      return typeof value === "function" && name !== "constructor" ? value.bind(service) : value;
    },
  });
}

/** Iterators are lazy, so the expression may also fail while its result is read. Errors: MK_QUERY_FAILED. */
function* evaluateItems(items: Iterable<unknown>): Generator<unknown, void> {
  try {
    yield* items;
  } catch (error) {
    throw asQueryError(error);
  }
}

/**
 * The errors from reading keys from disk, which are not the fault of the expression. MK_USAGE says that the files of an
 * earlier turn are gone.
 */
const codesOfFiles: ReadonlySet<string> = new Set([
  "MK_LOG_DAMAGED",
  "MK_LOG_READ_FAILED",
  "MK_DIRECTORY_FORMAT",
  "MK_USAGE",
]);

function asQueryError(error: unknown): unknown {
  if (error instanceof MaceKenError && codesOfFiles.has(error.code)) return error;
  const [message = ""] = (error instanceof Error ? error.message : String(error)).split("\n");
  return new MaceKenError("MK_QUERY_FAILED", message.replace(/^query\.ts:\d+:\d+: /, ""), { cause: error });
}

/** Returns a statement that declares `$result`. */
function compiled(expression: string): string {
  try {
    return stripTypes(`const $result = (${expression}\n);`, "query.ts", "commonjs").code;
  } catch {
    // That error would name the brackets that were added here. Without them, the parser finds the user's own mistake, if there is one.
    stripTypes(/^\s*\{/.test(expression) ? `$result = ${expression}` : expression, "query.ts", "commonjs");
    throw new Error("a query is one expression; to run statements, write (() => { …; return result; })()");
  }
}

function canBeVariable(name: string): boolean {
  // A reserved word cannot be a parameter.
  return name !== "services" && unlessThrown(SyntaxError, () => new Function(name, '"use strict"')) !== undefined;
}

/** Matches `.#name`. It also matches string literals, so that their content is skipped. */
const privateField =
  /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`(?:\\.|[^`\\])*`|\.(#[\p{ID_Start}$_][\p{ID_Continue}$]*)/gsu;
const readers = new Set<string>();

/** Rewrites `bank.#total` to `bank["#total"]`, and defines a getter of that name on `Object.prototype`. */
function withPrivates(expression: string): string {
  return expression.replace(privateField, (text: string, name: string | undefined) => {
    if (name === undefined) return text;
    if (!readers.has(name))
      Object.defineProperty(Object.prototype, name, {
        get(this: object) {
          return fieldsOf(this).find(([field]) => field === name)?.[1];
        },
      });
    readers.add(name);
    return `[${JSON.stringify(name)}]`;
  });
}

/**
 * Without the app, an object has no `valueOf` or `toString` of its class, so `balance > 10` is false for every decimal. JavaScript looks
 * for `Symbol.toPrimitive` before each conversion, so a getter of that name notices them all, and changes none.
 */
function warnOfConvertedStandIns(): void {
  const warned = new Set<string>();
  Object.defineProperty(Object.prototype, Symbol.toPrimitive, {
    configurable: true,
    get(this: object): undefined {
      const record = classOfInstance(this);
      if (!(record instanceof StandInRecord) || warned.has(record.name)) return undefined;
      warned.add(record.name);
      const cause = `the query converts an instance of ${visibleLine(record.type.name)} to a number or a text without its class`;
      process.stderr.write(`${cause}, so the result may be wrong; add --app FILE\n`);
      return undefined;
    },
    set(this: object, value: unknown) {
      Object.defineProperty(this, Symbol.toPrimitive, { value, configurable: true, enumerable: true, writable: true });
    },
  });
}
