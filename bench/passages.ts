/**
 * The passages with measured figures in pages that are otherwise written by hand. A page has one passage, between two comments, and
 * `npm run bench -- page` writes it from the committed results. So a new measurement cannot leave an old figure behind.
 */
import type { Figure } from "./lib/figure.ts";
import { roughly, round } from "./lib/report.ts";
import { markdown, workflowsRun, type Committed } from "./lib/results-page.ts";
import { medianOf, workflowsOf } from "./peers/results.ts";

const opening = "<!-- `npm run bench -- page` writes the figures from here on. -->";
const closing = "<!-- End of the figures. -->";

/** By the page's path in the repository. */
export function passagesOf(committed: Committed): Record<string, string> {
  return {
    "README.md": headline(committed),
    "docs/guide/when-to-use.md": `${markdown(workflowsOf(committed.workflows))}\n\n${workflowsRun(committed.workflows)}`,
    "docs/benchmarks/README.md": summary(committed),
  };
}

export function withPassage(page: string, passage: string): string {
  const [from, to] = [page.indexOf(opening), page.indexOf(closing)];
  if (from === -1 || to < from) throw new Error(`the page must have ${opening} and then ${closing}`);
  return `${page.slice(0, from)}${opening}\n\n${passage}\n\n${page.slice(to)}`;
}

function figureOf({ suite }: Committed, name: string): Figure {
  const figure = suite.figures.find((each) => each.name === name);
  if (figure === undefined) throw new Error(`suite.json has no figure ${name}`);
  return figure;
}

function headline(committed: Committed): string {
  const { workflows } = committed;
  const rateOf = (system: string): string => roughly(medianOf(workflows, system, workflows.workloads[0]!));
  return [
    `On two shared cores, MaceKen finishes ${rateOf("maceken")} workflows of three steps each second, with every step synced to disk.`,
    `In the same run, Restate finished ${rateOf("restate")}, DBOS ${rateOf("dbos")}, and Temporal's tuned development server on SQLite ${rateOf("temporal")}.`,
    `Two MaceKen processes exchange ${round(figureOf(committed, "bounce-100.turns").median)} durable messages a second, with a hundred in flight.`,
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
    "1,000 pages that listen to one question, at 1,000 writes a second",
    "live-same.updates",
    "updates a second for each page",
  ],
  ["the same with a different question for each page", "live-different.updates", "updates a second for each page"],
] as const;

function summary(committed: Committed): string {
  const rows = summarised.map(([what, name, unit]) => {
    const { median, min, max } = figureOf(committed, name);
    return [what, `${round(median)} ${unit}`, `${round(min)} to ${round(max)}`];
  });
  return markdown([["what is measured", "median", "least and greatest"], ...rows]);
}
