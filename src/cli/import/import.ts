/**
 * `maceken import`: sends each row of a file as a message over HTTP, exactly once (K10). It is an ordinary client, so the app's rights and
 * rules apply. The file is read twice: once to check all of it (plan.ts), and once to send it (sender.ts).
 */
import { dirname, join } from "node:path";
import { TextDecoder } from "@exodus/bytes/encoding.js";
import { type Duration, millisecondsOf, unitRemedy } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";
import { span } from "../../base/span.ts";
import { clearInterval, setInterval, wallMs } from "../../base/timers-node.ts";
import { visibleLine } from "../../base/visible-text.ts";
import { findChangedNumber } from "../../node/http/json-arguments.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { ProgressLine } from "../command/progress-line.ts";
import type { CsvOptions } from "./csv-layout.ts";
import { csvRecords } from "./csv-records.ts";
import { csvSource } from "./csv-rows.ts";
import { firstCharacter, jsonSource } from "./json-rows.ts";
import { defaultProgressPath, type ImportPlan, planImport, type ImportOptions } from "./plan.ts";
import { type RefusedRow, RefusedRows, unusedRefusedName } from "./refused-rows.ts";
import { importHeaders } from "./request-headers.ts";
import type { SourceRow } from "./row-source.ts";
import { continueRemedy, refusalOfRow, RowSender } from "./sender.ts";
import { SourceText } from "./source-text.ts";
import { UrlTemplate } from "./url-template.ts";

export const command: CommandSpec = {
  name: "import",
  summary: "send each row of a CSV, JSON or JSON Lines file as a message",
  description: [
    "Each row is the one argument of a message, with all its columns. The cells of a CSV file arrive as text.",
    "Rows for one URL keep their order. If either side is killed, repeat the command: each row runs once.",
    "A broken or ambiguous file sends nothing. Refused rows are written to a file that you can correct and import.",
  ].join("\n"),
  arguments: [
    { name: "FILE", help: "a CSV file, a JSON array of objects, or JSON Lines" },
    { name: "URL", help: "the URL of the message, in which {column} stands for the row's value" },
  ],
  options: {
    header: {
      type: "string",
      value: "HEADER",
      multiple: true,
      help: "send this header, such as 'authorization: Bearer TOKEN'; @FILE reads headers from a file",
    },
    "dry-run": { type: "boolean", help: "check the file and show the first calls, but send and write nothing" },
    again: { type: "boolean", help: "send all rows anew, although they were imported before" },
    "keep-answers": {
      type: "string",
      value: "TIME",
      help: 'how long the node keeps answers to idempotency keys, such as "7 d"; default "24 h"',
    },
    "skip-uncertain": {
      type: "boolean",
      help: "continue although answers have expired, and put the rows that may have run with the refused ones",
    },
    progress: {
      type: "string",
      value: "FILE",
      help: "keep the progress here, and refused rows beside it; default: beside FILE",
    },
    concurrency: { type: "number", value: "N", max: 1_000, help: "send to this many URLs at once; default 64" },
    timeout: {
      type: "number",
      unit: "s",
      value: "TIME",
      help: 'stop if the node takes no row for this long, besides the pause that a 429 asks for; default "30 s"',
    },
    format: {
      type: "string",
      value: "FORMAT",
      choices: ["csv", "json", "jsonl"],
      help: "the format, if it is not recognised",
    },
    encoding: {
      type: "string",
      value: "NAME",
      help: "the encoding of a file without a byte order mark, if it is not UTF-8, such as windows-1252",
    },
    delimiter: {
      type: "string",
      value: "CHARACTER",
      help: "the delimiter of a CSV file, or `tab`, if it is not recognised",
    },
    "header-line": { type: "number", value: "N", help: "the line of a CSV file's header, if it is not recognised" },
    columns: {
      type: "string",
      value: "NAMES",
      help: "name the columns of a CSV file, as in id,title; if it has a header, add --header-line or --first-row",
    },
    "first-row": { type: "number", value: "N", help: "the line of a CSV file's first row; rows above it are left out" },
    "skip-last": {
      type: "number",
      value: "N",
      max: 100,
      help: "leave out the last N rows of a CSV file, such as totals",
    },
    "skip-repeated-headers": { type: "boolean", help: "leave out the rows of a CSV file that repeat its header" },
    quote: {
      type: "string",
      value: "STYLE",
      choices: ["double", "none", "backslash"],
      help: 'whether a quote within a cell is written as `""`, as an ordinary character, or as `\\"`; default double',
    },
    null: {
      type: "string",
      value: "TEXT",
      help: "send a cell with this text, such as `\\N`, as null, unless it is in quotes",
    },
    escapes: {
      type: "boolean",
      help: "decode `\\N` as null, and other backslash escapes, as in the text format of PostgreSQL's COPY",
    },
    "strip-apostrophes": { type: "boolean", help: "remove the apostrophe that a CSV export puts before +, -, = and @" },
    "skip-unnamed": { type: "boolean", help: "leave out all columns without a name, and not only the first" },
    "fill-rows": { type: "boolean", help: "fill rows that are too short with empty cells" },
    json: { type: "boolean", help: "print JSON: `rows`, `accepted`, `refused`, `refusedFile` and `wasFinished`" },
  },
  example: "maceken import tickets.csv 'http://localhost:8080/orgs/{org}/add'",
  run,
};

const shownCalls = 5;
const minNotedPauseMs = 5_000;
const barWidth = 20;

async function run(input: CommandInput): Promise<number> {
  const { values, flags } = input;
  const file = input.arguments["FILE"]!;
  const url = new UrlTemplate(input.arguments["URL"]!);
  const headers = importHeaders(input.lists["header"]!, url.origin);
  const csvOptions = csvOptionsIn(input, url);
  const keepMs = keepMsIn(values["keep-answers"]);
  using text = new SourceText(file, encodingIn(values["encoding"]));
  try {
    const source = isJson(text, values["format"])
      ? jsonSource(text, url.columns)
      : csvSource(text, url.columns, csvOptions);
    const options = {
      text,
      source,
      url,
      progressPath: values["progress"] ?? defaultProgressPath(file, url),
      keepMs,
      isAgain: flags["again"] === true,
      skipsUncertain: flags["skip-uncertain"] === true,
    };
    return await (flags["dry-run"] === true ? dryRun(input, options) : importRows(input, options, headers));
  } catch (error) {
    if (!isFileError(error)) throw error;
    throw new MaceKenError("MK_IMPORT_STOPPED", `a file of the import cannot be used: ${error.message}`, {
      cause: error,
      remedy: `Check the disk's space and the permissions, or name a place for a new import with --progress FILE. Then ${continueRemedy}`,
    });
  }
}

/** As in `maceken run`, a number without a unit is refused. */
function keepMsIn(given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  const ms = Math.ceil(millisecondsOf(given as Duration));
  if (ms > 0 && Number.isSafeInteger(ms)) return ms;
  const message = `--keep-answers is a time such as "7 d", not ${JSON.stringify(given)}`;
  throw new MaceKenError("MK_USAGE", message, { remedy: unitRemedy });
}

function csvOptionsIn({ values, flags, numbers }: CommandInput, url: UrlTemplate): CsvOptions {
  return {
    delimiter: delimiterIn(values["delimiter"]),
    headerLine: numbers["header-line"],
    columns: columnsIn(values["columns"], url),
    firstRow: numbers["first-row"],
    skipLast: numbers["skip-last"],
    skipsRepeatedHeaders: flags["skip-repeated-headers"],
    nullText: values["null"],
    quote: values["quote"] as CsvOptions["quote"],
    hasEscapes: flags["escapes"],
    stripsApostrophes: flags["strip-apostrophes"],
    skipsUnnamed: flags["skip-unnamed"],
    fillsRows: flags["fill-rows"],
  };
}

function columnsIn(given: string | undefined, url: UrlTemplate): string[] | undefined {
  if (given === undefined) return undefined;
  const [record, further] = csvRecords([given], ",", {});
  const names = record?.cells.map((cell) => cell.trim()) ?? [];
  if (names.length === 0 || further !== undefined)
    throw usage(command, "--columns takes names with commas between them");
  const twice = names.find((name, i) => name !== "" && names.indexOf(name) < i);
  if (twice !== undefined) throw usage(command, `--columns has ${JSON.stringify(twice)} twice`);
  const missing = url.columns.find((name) => !names.includes(name));
  if (missing !== undefined) throw usage(command, `the URL has {${missing}}, but --columns has no such name`);
  return names;
}

function delimiterIn(given: string | undefined): string | undefined {
  if (given === "tab" || given === "\\t") return "\t";
  if (given === undefined || /^[^"\r\n]$/.test(given)) return given;
  throw usage(command, "--delimiter must be one character, or `tab`");
}

function encodingIn(given: string | undefined): string | undefined {
  try {
    return given && new TextDecoder(given).encoding;
  } catch {
    throw usage(command, `--encoding knows no ${JSON.stringify(given)}; it takes names such as windows-1252`);
  }
}

function isJson(text: SourceText, format: string | undefined): boolean {
  if (format !== undefined) return format !== "csv";
  if (/\.(?:jsonl?|ndjson)$/i.test(text.path)) return true;
  const first = firstCharacter(text);
  return first === "{" || (first === "[" && !/\.[ct]sv$/i.test(text.path));
}

function isFileError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && "syscall" in error;
}

function barText(share: number, text: string): string {
  return `[${"#".repeat(Math.round(share * barWidth)).padEnd(barWidth, "-")}] ${Math.floor(100 * share)} %  ${text}`;
}

/** The warnings are about rows that can be sent, but may not arrive as they were meant. */
function checkFile(
  options: ImportOptions,
  visit?: (row: SourceRow) => void,
): ImportPlan & { readonly warnings: string[] } {
  const { text, url } = options;
  using bar = new ProgressLine();
  let shownAt = 0;
  let firstPadded: string | undefined;
  let paddedCount = 0;
  const plan = planImport(options, (row) => {
    visit?.(row);
    const padded = url.paddedColumn(row.placeholders);
    if (padded !== undefined) {
      firstPadded ??= `{${padded}} in line ${row.line}`;
      paddedCount++;
    }
    if (text.bytesRead === shownAt) return;
    shownAt = text.bytesRead;
    bar.show(() => barText(shownAt / text.bytes, "checking the file"));
  });
  const warnings = [...(options.source.warnings?.() ?? [])];
  if (firstPadded !== undefined)
    warnings.push(
      `${firstPadded} begins or ends with a space, which becomes part of the key (${formatRows(paddedCount)} in all)`,
    );
  return { ...plan, warnings };
}

function printNote(text: string): Promise<void> {
  return new Promise((resolve) => process.stderr.write(`${visibleLine(text)}\n`, () => resolve()));
}

function printRefusal(file: string, { line, reason }: Pick<RefusedRow, "line" | "reason">): Promise<void> {
  return printNote(`${file}, line ${line}: ${reason}`);
}

function formatRows(count: number): string {
  return `${count} ${count === 1 ? "row" : "rows"}`;
}

async function dryRun(input: CommandInput, options: ImportOptions): Promise<number> {
  const { text, source, url } = options;
  const calls: { readonly line: number; readonly url: string; readonly argument: unknown }[] = [];
  let refused = 0;
  let firstRounded: string | undefined;
  let roundedCount = 0;
  const { rows, isFinished, note, warnings } = checkFile(options, (row) => {
    const rounded = findChangedNumber(row.json);
    if (rounded !== undefined) {
      firstRounded ??= `${rounded.text.slice(0, 50)} in line ${row.line} (${rounded.path.join(".")})`;
      roundedCount++;
    }
    if (refusalOfRow(row, url) !== undefined) refused++;
    else if (calls.length < shownCalls)
      calls.push({
        line: row.line,
        url: url.origin.origin + url.fill(row.placeholders),
        argument: JSON.parse(row.json),
      });
  });
  for (const row of refused === 0 ? [] : source.rows()) {
    const reason = refusalOfRow(row, url);
    if (reason !== undefined) await printRefusal(text.path, { line: row.line, reason });
  }
  for (const warning of warnings) await printNote(`${text.path}: ${warning}`);
  if (firstRounded !== undefined)
    await printNote(
      `${text.path}: ${firstRounded} has too many digits for a number, so the node will refuse the row; write it as a string (${formatRows(roundedCount)} in all)`,
    );
  const lines = [
    `${text.path} is ${source.description}, in ${text.encoding.toUpperCase()}`,
    ...calls.map((call) => `line ${call.line}: POST ${call.url} ${JSON.stringify([call.argument]).slice(0, 500)}`),
    ...(note === undefined ? [] : [note]),
    ...(isFinished ? ["this import is already finished; --again would send it anew"] : []),
    `dry run: ${formatRows(rows)}, of which ${refused} cannot be sent; the app has not been asked, and may refuse more`,
  ];
  if (input.flags["json"] === true) await printJson({ rows, refused, wasFinished: isFinished, calls });
  else await print(lines.map((line) => `${visibleLine(line)}\n`).join(""));
  return refused > 0 ? exitCode.rowsRefused : exitCode.ok;
}

async function importRows(input: CommandInput, options: ImportOptions, headers: readonly string[]): Promise<number> {
  const { text, source } = options;
  // An import must not end because nobody reads its messages any more.
  process.stderr.on("error", () => {});
  const plan = checkFile(options);
  const { progress, isFinished, rows } = plan;
  const { facts, counts } = progress;
  const refused = new RefusedRows(progress);
  if (!isFinished) {
    for (const note of [source.note, plan.note, ...plan.warnings])
      if (note !== undefined) await printNote(`${text.path}: ${note}`);
    await sendRows(input, options, headers, plan, refused);
  }
  await refused.publish(source, (each) => printRefusal(text.path, each));
  const refusedFile = facts.refusedFile === undefined ? null : join(dirname(progress.path), facts.refusedFile);
  const lines = [
    isFinished
      ? `this import is already finished (${new Date(facts.finishedAtMs!).toISOString()}), so nothing was sent; --again sends it anew`
      : `the import is finished: ${formatRows(counts.accepted)} accepted, ${counts.refused} refused`,
    ...(refusedFile === null
      ? []
      : [`correct the ${formatRows(counts.refused)} in ${refusedFile}, and import that file`]),
  ];
  const summary = { rows, accepted: counts.accepted, refused: counts.refused, refusedFile, wasFinished: isFinished };
  await (input.flags["json"] === true ? printJson(summary) : print(`${lines.join("\n")}\n`));
  return counts.refused > 0 ? exitCode.rowsRefused : exitCode.ok;
}

async function sendRows(
  { numbers }: CommandInput,
  { text, source, url, skipsUncertain }: ImportOptions,
  headers: readonly string[],
  { progress, rows }: ImportPlan,
  refused: RefusedRows,
): Promise<void> {
  const { facts, counts } = progress;
  facts.pid = process.pid;
  progress.save();
  if (!refused.recover())
    await printNote(`the ${formatRows(counts.refused)} that were refused earlier are no longer listed`);
  const concurrency = numbers["concurrency"] ?? 64;
  const timeoutMs = 1_000 * (numbers["timeout"] ?? 30);
  const bar = new ProgressLine();
  const onRateLimit = (pauseMs: number): void => {
    if (pauseMs < minNotedPauseMs) return;
    bar.clear();
    void printNote(`${url.origin.origin} has answered 429, and asks to wait ${span(pauseMs)}`);
  };
  const onForeignAnswer = (line: number): void => {
    bar.clear();
    void printNote(
      `${text.path}: the answer to line ${line} lacks the header maceken-turn, so it may not be from a node; such rows count as accepted, so check the URL and whether they are stored`,
    );
  };
  const settings = { url, headers, concurrency, timeoutMs, skipsUncertain, onRateLimit, onForeignAnswer };
  const sender = new RowSender({ ...settings, rows: source.rows(), progress, refused });
  const interrupt = (): void =>
    sender.stop(
      new MaceKenError("MK_IMPORT_STOPPED", "the import was interrupted", { remedy: `To go on, ${continueRemedy}` }),
    );
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, interrupt);
  const showProgress = (): void => {
    const settled = Math.max(progress.done, counts.accepted + counts.refused);
    const counted = `${settled} of ${formatRows(rows)}, ${counts.refused} refused`;
    bar.show(() => barText(settled / Math.max(1, rows), counted));
  };
  const timer = setInterval(showProgress, 100);
  const failure = await sender.run().then(
    () => undefined,
    (error: unknown) => ({ error }),
  );
  clearInterval(timer);
  bar.clear();
  for (const signal of ["SIGINT", "SIGTERM"]) process.off(signal, interrupt);
  // After a failed write the files may end in a torn line, which the next run drops.
  if (isFileError(failure?.error)) throw failure.error;
  refused.flush();
  facts.pid = undefined;
  if (failure === undefined) {
    facts.finishedAtMs = wallMs();
    if (counts.refusedBytes > 0) facts.refusedFile = unusedRefusedName(text.path, source.extension, progress.path);
  }
  progress.save();
  progress.close();
  if (failure === undefined) return;
  for await (const each of refused.inOrder()) await printRefusal(text.path, each);
  await printNote(
    `the import is incomplete: ${counts.accepted} of ${formatRows(rows)} accepted, ${counts.refused} refused`,
  );
  throw failure.error;
}
