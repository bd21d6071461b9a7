/** bench/published/results.md as text, from the results that are committed beside it. Draws and measures nothing. */
import { readFileSync } from "node:fs";
import { flushesOf, leadsOf, ordersOf, ratesOf, workflowCostsOf, type PeerResults } from "../peers/results.ts";
import { isKept } from "./figure.ts";
import type { Machine } from "./machine.ts";
import { mostCost, type PartsResults, partsTable } from "./parts-table.ts";
import { mustOf, round, type Results } from "./report.ts";

export const benchmarks = new URL("../published/", import.meta.url);
/** Of each workload, the load that shows most. */
export const compared = { counter: "64 clients", messages: "100 in flight" } as const;

export interface Committed {
  readonly suite: Results;
  readonly peers: PeerResults;
  readonly orders: PeerResults;
  readonly workflows: PeerResults;
  readonly parts: PartsResults;
}

export function readResult(name: string): unknown {
  return JSON.parse(readFileSync(new URL(`${name}.json`, benchmarks), "utf8"));
}

export function readCommitted(): Committed {
  return {
    suite: readResult("suite"),
    peers: readResult("peers"),
    orders: readResult("peers-orders"),
    workflows: readResult("peers-workflows"),
    parts: readResult("parts"),
  } as Committed;
}

export function resultsPage({ suite, peers, orders, workflows, parts }: Committed): string {
  const figures = suite.figures.map((each) => {
    const { name, median, unit, min, max, floor, ratio, note } = each;
    const kept = isKept(each);
    const must = kept === undefined ? "" : `${mustOf(each)}${kept ? "" : " **missed**"}`;
    return [
      `\`${name}\``,
      `${round(median)} ${unit}`,
      `${round(min)} to ${round(max)}`,
      floor === undefined ? "" : `${ratio!.toFixed(2)}x of ${round(floor.value)}, ${floor.what}`,
      must,
      note ?? "",
    ];
  });
  return `${[
    "# Benchmark results",
    "`npm run bench -- page` writes this page from the JSON files in this folder. [What the figures mean](README.md) and [how each is measured](../README.md#how-it-is-measured) are on pages of their own.",
    "## Compared with other systems",
    "[What is compared, and what is not equal](../peers/README.md).",
    "### Workflows of three steps",
    "[When to use it](../../docs/guide/when-to-use.md#speed) has the rates and the method. This table shows what one workflow costs in the same run, with 100 under way. Processor time is that of all the system's processes, without the client. More than three steps mean that the system has repeated some. Data: [peers-workflows.json](peers-workflows.json)",
    markdown(workflowCostsOf(workflows)),
    ...failuresOf(workflows),
    "### Counters and messages",
    `${peersRun(peers, "runs")} Data: [peers.json](peers.json)`,
    "MaceKen is measured again here, with the comparison's own program and in the same minutes as the other systems. Its row serves for the ratios; [the suite](#the-suite) has the figures to quote for MaceKen alone.",
    `Requests a second to a durable counter over HTTP, ${compared.counter}:\n\n![Requests a second, by system](peers-counter.svg)`,
    `Durable messages a second between two entities, ${compared.messages}:\n\n![Messages a second, by system](peers-messages.svg)`,
    "All workloads:",
    markdown(ratesOf(peers)),
    "How many times as many requests or messages MaceKen handles, from the medians:",
    markdown(leadsOf(peers)),
    "How often each system flushed the disk for one request or message:",
    markdown(flushesOf(peers)),
    ...failuresOf(peers),
    "### Writes to many keys",
    `Each client writes to orders that it chooses at random. ${peersRun(orders, "periods")} Data: [peers-orders.json](peers-orders.json)`,
    markdown(ordersOf(orders)),
    ...failuresOf(orders),
    ...partsSection(parts, where(parts.machine)),
    "## The suite",
    `Measured on ${suite.at.slice(0, 10)}. Machine: ${where(suite.machine)}. Data: [suite.json](suite.json)`,
    "The *floor* of a figure is the best that it could be, such as the disk or the network alone; a ratio of 1 is the floor itself. The *limit* is what the project has set itself.",
    markdown([["figure", "median", "range", "ratio to its floor", "limit", "note"], ...figures]),
    ...suite.failed.map(({ name, error }) => `${name} could not be measured: ${error}`),
  ].join("\n\n")}\n`;
}

export function where({ processor, cores, node }: Machine): string {
  return `${cores} x ${processor}, Node ${node}`;
}

function peersRun({ at, runs, measureMs, machine }: PeerResults, repetitions: string): string {
  return `Each figure is the median of ${runs} ${repetitions} of ${measureMs / 1_000} s, with the least and the greatest in brackets. Measured on ${at.slice(0, 10)}. Machine: ${where(machine)}.`;
}

/** The method, the machine and the software of a run with `--workflows`. */
export function workflowsRun(workflows: PeerResults): string {
  return `${peersRun(workflows, "rounds")} Software: ${workflows.software!.join("; ")}.`;
}

function failuresOf({ failures }: PeerResults): string[] {
  return failures.map((failure) => `Not measured: ${failure}`);
}

function partsSection(parts: PartsResults, machine: string): string[] {
  return [
    "## A node in parts",
    `\`maceken run --parts\` with 1,024 keys: 1,024 messages under way, or 512 connections to the one port. The processor time is that of all the node's processes, the parent included; the HTTP client shares the cores with them. Ratios are to one part, and the limit for that of the processor time is ${mostCost}.`,
    markdown(partsTable(parts)),
    `Measured on ${parts.at.slice(0, 10)} with \`npm run bench -- parts\`: median of ${parts.rows[0]!.runs.length} runs of ${parts.measureMs / 1_000} s. Machine: ${machine}. Data: [parts.json](parts.json)`,
  ];
}

export function markdown([head, ...rows]: readonly (readonly string[])[]): string {
  return [head!, head!.map((_, column) => (column === 0 ? "---" : "--:")), ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}
