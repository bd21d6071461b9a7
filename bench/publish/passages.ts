/**
 * The passages with measured figures, in pages that are otherwise written by hand. A passage stands between two
 * comments, and comes from the results alone, so a new measurement cannot leave an old figure behind.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repository, writeFiles } from "../../test/lib/consumer-project.ts";
import type { SavedReadings } from "../lib/readings.ts";
import {
  callRows,
  cellsOf,
  dataRows,
  pauseRows,
  scanRows,
  searchRows,
  sleepRows,
  startRows,
  workflowRows,
} from "./rows.ts";
import { publishedRuns, type Results, runNames } from "./runs.ts";
import { figureOf, notMeasured, tableOf, whereOthersLead } from "./tables.ts";

const opening = "<!-- `npm run bench -- page` writes the figures from here on. -->";
const closing = "<!-- End of the figures. -->";

/** The passages of each page in their order, by the page's path in the repository. */
export function passagesOf(results: Results): Record<string, string[]> {
  const compared = [workflowRows, callRows, dataRows, searchRows].map((rowsOf) => rowsOf(results));
  const alone = [sleepRows, pauseRows, startRows].map((rowsOf) => rowsOf(results));
  const leads = whereOthersLead(compared.flat()).join("\n") || "No measured figure of another system is better.";
  const hasResults = Object.keys(results).length > 0;
  const workflowCaption = results.realistic === undefined ? "" : `\n\n${captionOf([results.realistic])}`;
  return {
    "README.md": [headline(results)],
    "docs/guide/when-to-use.md": [tableOf(workflowRows(results)) + workflowCaption],
    "docs/guide/sleep.md": [tableOf(pauseRows(results))],
    "docs/guide/select.md": [tableOf(scanRows(results))],
    "docs/benchmarks/README.md": [
      ...compared.map(tableOf),
      hasResults ? leads : notMeasured,
      ...alone.map(tableOf),
      hasResults ? `${captionOf(Object.values(results))}\n\n${commandsOf(results)}` : notMeasured,
    ],
  };
}

export function withPassages(page: string, passages: readonly string[]): string {
  const [head, ...parts] = page.split(opening);
  if (parts.length !== passages.length || !parts.every((part) => part.includes(closing)))
    throw new Error(`the page must have ${passages.length} passages between ${opening} and ${closing}`);
  const written = parts.map((part, at) => `\n\n${passages[at]}\n\n${part.slice(part.indexOf(closing))}`);
  return [head, ...written].join(opening);
}

/** Reads the repository's pages, and writes them below `root` with these results. */
export function writePages(results: Results, root: string): void {
  for (const [path, passages] of Object.entries(passagesOf(results)))
    writeFiles(root, { [path]: withPassages(readFileSync(join(repository, path), "utf8"), passages) });
}

function headline({ realistic, empty, tpcc }: Results): string {
  const rate = (run: SavedReadings, system: string): string => figureOf(cellsOf(run, "each second")[system]!);
  const transactions = (system: string): string => figureOf(cellsOf(tpcc, system)["transactions a second"]!);
  const sentences: string[] = [];
  if (realistic !== undefined)
    sentences.push(
      `On ${realistic.machine.cores} shared cores, MaceKen finishes ${rate(realistic, "MaceKen")} workflows a second,`,
      "each with three synced steps, a row in a list and a history.",
      `Restate finishes ${rate(realistic, "Restate")}, DBOS ${rate(realistic, "DBOS")},`,
      `and Temporal's development server on SQLite ${rate(realistic, "Temporal")}.`,
    );
  if (empty !== undefined)
    sentences.push(
      `Of empty workflows, MaceKen finishes ${rate(empty, "MaceKen")} and Restate ${rate(empty, "Restate")}.`,
    );
  if (tpcc !== undefined)
    sentences.push(
      `MaceKen runs ${transactions("awake")} transactions derived from TPC-C a second with all keys in memory,`,
      `and ${transactions("asleep")} with most on disk. Stored procedures in PostgreSQL run ${transactions("procedures")}.`,
    );
  return sentences.join(" ") || notMeasured;
}

function captionOf(runs: readonly SavedReadings[]): string {
  const distinct = (of: (run: SavedReadings) => string | readonly string[]): string =>
    [...new Set(runs.flatMap(of))].join("; ");
  return [
    "Brackets have the least and the greatest round beside the median.",
    `Measured on ${distinct(({ at }) => at.slice(0, 10))}.`,
    `Machine: ${distinct(({ machine }) => `${machine.cores} x ${machine.processor}, Node ${machine.node}`)}.`,
    `Software: ${distinct(({ software }) => software)}.`,
  ].join(" ");
}

function commandsOf(results: Results): string {
  const lineOf = (name: keyof Results): string =>
    `- \`npm run bench -- ${publishedRuns[name].args}\`${results[name] === undefined ? " was not measured" : ""}`;
  return runNames.map(lineOf).join("\n");
}
