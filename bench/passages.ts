/**
 * The passages with measured figures in pages that are otherwise written by hand. A passage stands between two comments, and
 * `npm run bench -- page` writes it from the committed results. So a new measurement cannot leave an old figure behind.
 */
import type { Figure } from "./lib/figure.ts";
import { peerTable, transactionRate } from "./lib/peer-table.ts";
import { publishedRuns, type RunName } from "./lib/published.ts";
import { cellsOf, type SavedReadings } from "./lib/readings.ts";
import { roughly, round } from "./lib/report.ts";
import { markdown, readResult, where, workflowsRun, type Committed } from "./lib/results-page.ts";
import { medianOf, workflowsOf } from "./peers/results.ts";

const opening = "<!-- `npm run bench -- page` writes the figures from here on. -->";
const closing = "<!-- End of the figures. -->";

export interface Passage {
  /** The page's path in the repository. */
  readonly path: string;
  /** The line of the heading under which the passage stands. */
  readonly heading: string;
  readonly text: string;
}

const overview = "bench/published/README.md";

/** The sections of the overview that have a table, and the runs whose figures it has. */
const tables: Readonly<Record<string, readonly RunName[]>> = {
  "## Transactions": ["tpcc"],
  "## Lists and erasing": ["lists", "lists-million"],
  "## Filters, sums and search": ["select"],
  "## Sleeping keys": ["sleep"],
  "## Changing a list": ["rebuild"],
  "## Pauses": ["pause"],
  "## Logins": ["login"],
  "## A backlog": ["backlog"],
  "## Export and SQL": ["export"],
  "## Import": ["import"],
  "## Tokens that stream to pages": ["streams"],
  "## The start of a server": ["servers"],
  "## The first page of Next.js": ["next"],
};

export function passagesOf(committed: Committed): Passage[] {
  const workflows = `${markdown(workflowsOf(committed.workflows))}\n\n${workflowsRun(committed.workflows)}`;
  return [
    { path: "README.md", heading: "## How fast", text: headline(committed) },
    { path: "docs/guide/when-to-use.md", heading: "## Speed", text: workflows },
    { path: "docs/guide/sleep.md", heading: "## A budget for awake keys", text: restartAgainstSpeed() },
    { path: "docs/guide/select.md", heading: "## Keep it fast", text: scanTimes() },
    { path: "docs/benchmarks/README.md", heading: "# How fast it is", text: peerTable(committed) },
    { path: overview, heading: "# Measurements and targets", text: summary(committed) },
    ...Object.entries(tables).map(([heading, runs]) => ({ path: overview, heading, text: tableOf(runs) })),
  ];
}

export function withPassage(page: string, { heading, text }: Omit<Passage, "path">): string {
  const section = `\n${page}`.indexOf(`\n${heading}\n`);
  const [from, to] = [page.indexOf(opening, section), page.indexOf(closing, section)];
  if (section === -1 || from === -1 || to < from || page.slice(section, from).includes("\n## "))
    throw new Error(`the page must have "${heading}", and below it ${opening} and then ${closing}`);
  return `${page.slice(0, from)}${opening}\n\n${text}\n\n${page.slice(to)}`;
}

function tableOf(names: readonly RunName[]): string {
  const runs = names.map((name) => readResult(name) as SavedReadings);
  const table = markdown(cellsOf(runs.flatMap(({ readings }) => readings)));
  return `${table}\n\n${captionOf(names, runs[0]!)}`;
}

function restartAgainstSpeed(): string {
  const { readings } = readResult("pause") as SavedReadings;
  const shown = ["keys that sleep", "requests a second", "processor time of a request", "`kill -9`"];
  return markdown(cellsOf(readings.filter(({ what }) => shown.includes(what))));
}

function scanTimes(): string {
  const { readings } = readResult("select") as SavedReadings;
  return markdown(cellsOf(readings.filter(({ what, unit }) => unit === "ms" && /awake|asleep/.test(what))));
}

function captionOf(names: readonly RunName[], { at, machine }: Pick<SavedReadings, "at" | "machine">): string {
  const commands = names.map((name) => `[\`npm run bench -- ${publishedRuns[name].args}\`](${name}.json)`);
  return `Measured on ${at.slice(0, 10)} with ${commands.join(", ")}. Machine: ${where(machine)}.`;
}

function figureOf({ suite }: Committed, name: string): Figure {
  const figure = suite.figures.find((each) => each.name === name);
  if (figure === undefined) throw new Error(`suite.json has no figure ${name}`);
  return figure;
}

function headline({ workflows }: Committed): string {
  const rateOf = (system: string): string => roughly(medianOf(workflows, system, workflows.workloads[0]!));
  const transactionsOf = (system: string): string => roughly(transactionRate(system));
  return [
    `On two shared cores, MaceKen finishes ${rateOf("maceken")} workflows of three steps each second, with every step synced to disk.`,
    `In the same run, Restate finished ${rateOf("restate")}, DBOS ${rateOf("dbos")}, and Temporal's tuned development server on SQLite ${rateOf("temporal")}.`,
    `It runs ${transactionsOf("awake")} transactions derived from TPC-C a second with all keys in memory, and ${transactionsOf("asleep")} with most of them asleep on disk.`,
    `Stored procedures in PostgreSQL run ${transactionsOf("procedures")}.`,
    "All these figures are medians.",
  ].join(" ");
}

/** What is measured, the name of the figure in the suite, and its unit. */
const summarised = [
  ["one message at a time, from node to node", "hop.p50", "µs"],
  ["a hundred messages in flight", "bounce-100.turns", "durable turns a second"],
  ["a thousand messages in flight", "bounce-1000.turns", "durable turns a second"],
  ["HTTP, 64 clients that each wait for a durable answer", "counter-http.requests", "requests a second"],
  ["a restart, from the moment Node is up to the first answer", "restart.from-up", "ms"],
  ["a restart with `--spare`, from `kill -9` to the first answer", "restart.spare", "ms"],
  [
    "1,000 pages that listen to one query, at 1,000 writes a second",
    "live-same.updates",
    "updates a second for each page",
  ],
  ["the same with a different query for each page", "live-different.updates", "updates a second for each page"],
] as const;

function summary(committed: Committed): string {
  const rows = summarised.map(([what, name, unit]) => {
    const { median, min, max } = figureOf(committed, name);
    return [what, `${round(median)} ${unit}`, `${round(min)} to ${round(max)}`];
  });
  return markdown([["what is measured", "median", "least and greatest"], ...rows]);
}
