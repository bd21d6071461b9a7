/** `maceken find`: asks all nodes at once, over the network, where a word is and what waits for it. */
import { visibleLine } from "../../base/visible-text.ts";
import {
  DashboardLine,
  defaultFindMs,
  findAt,
  hitTitle,
  hitTitles,
  notSearched,
  unlistedPeers,
  type NodeDashboard,
  type NodeResult,
} from "../../node/operators/find-client.ts";
import { formatHitLine, formatNames, formatPaths } from "../../observe/format/format-names.ts";
import { validateWord } from "../../observe/format/word-match.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { dashboardsFileOf, missingAddress, nodesOption, readDashboards } from "../command/dashboards-file.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printReport } from "../command/output.ts";
import { CountProgress } from "../command/progress-line.ts";
import { merged } from "../../observe/state/merged.ts";

export const command: CommandSpec = {
  name: "find",
  summary: "find a key or value on all nodes, and what waits for it",
  description: [
    "Asks each node's dashboard (--admin) for WORD: in the state, suspended calls, deferred messages, timers, effects,",
    "outboxes, dead letters and recent turns. Changes nothing.",
    '4005 is found in "order-4005", but not in 14005. Unless the state is large, the search covers the last 1,000 turns. Each',
    "node shows up to 20 hits of each kind.",
    "Sleeping keys are searched on disk and stay asleep. That search has no overall time limit; --timeout applies to each of its steps.",
    `The exit code is 0 whether or not something was found, and ${exitCode.incomplete} if a node was not searched, or only in part.`,
    "",
    "FILE has a line `NAME ADDRESS TOKEN` for each node; leave TOKEN out if the node has none. ADDRESS is HOST:PORT or a URL.",
    "Peers of these nodes that are missing from FILE are listed as not searched.",
    "To keep the tokens out of a file, pass a pipe: --nodes <(pass show shop/nodes).",
    "",
    "The dashboard has the same search. It asks you for each peer's address and token, and the browser then queries that node",
    "directly. The browser keeps the address, and forgets the token when the tab is closed. Other nodes answer the browser only",
    "if they have a token or run under `maceken dev`. A dashboard that was loaded over https needs https addresses.",
  ].join("\n"),
  arguments: [{ name: "WORD", help: "a number, or a substring to find; case is ignored" }],
  options: {
    nodes: nodesOption,
    timeout: {
      type: "number",
      unit: "s",
      value: "TIME",
      max: 600,
      help: `how long each node may take, such as 30s; default ${defaultFindMs / 1000} seconds`,
    },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken find 4005 --nodes nodes.txt",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const word = validateWord(input.arguments["WORD"], "MK_USAGE");
  const file = dashboardsFileOf(input);
  const timeoutMs = Math.ceil((input.numbers["timeout"] ?? defaultFindMs / 1000) * 1000);
  const dashboards = await readDashboards(file);
  const asked = await findAtAll(dashboards, word, timeoutMs);
  const noAddress = missingAddress(file);
  const unlisted = unlistedPeers(asked).map((node) => notSearched(node, null, noAddress));
  const nodes = [...asked, ...unlisted];
  const isComplete = nodes.every(({ status }) => status === "searched");
  if (input.flags["json"] === true) await printReport({ word, complete: isComplete, nodes });
  else {
    const lines = [...asked, ...mergeUnlisted(unlisted)].flatMap(linesOf);
    await print(`${lines.map(visibleLine).join("\n")}\n`);
  }
  return isComplete ? exitCode.ok : exitCode.incomplete;
}

/**
 * A node searches its sleeping keys (those on disk) for some seconds at a time, so it is asked again until it has
 * searched all of them.
 */
async function findAtAll(dashboards: readonly NodeDashboard[], word: string, timeoutMs: number): Promise<NodeResult[]> {
  const progress = new CountProgress("sleeping keys read");
  const searches = new Map<NodeDashboard, NonNullable<NodeResult["sleepers"]>>();
  const findAtOne = async (dashboard: NodeDashboard): Promise<NodeResult> => {
    for (;;) {
      const result = await findAt(new DashboardLine(dashboard, timeoutMs), word);
      const { sleepers } = result;
      const hasProgressed = sleepers !== undefined && sleepers.searched > (searches.get(dashboard)?.searched ?? 0);
      if (!hasProgressed) return result;
      searches.set(dashboard, sleepers);
      const { searched, total } = merged([...searches.values()]);
      progress.set(searched, total);
    }
  };
  return Promise.all(dashboards.map(findAtOne)).finally(progress.clear);
}

const maxNames = 20;

/** Merges the results into one that names several nodes, because a node may have thousands of peers. */
function mergeUnlisted(results: readonly NodeResult[]): NodeResult[] {
  const names = results.slice(0, maxNames).map(({ node }) => node);
  const rest = results.length > maxNames ? ` and ${results.length - maxNames} more` : "";
  return results.slice(0, 1).map((first) => ({ ...first, node: names.join(", ") + rest }));
}

function linesOf({ node, address, problem, remedy, hits, more, gaps }: NodeResult): string[] {
  if (problem !== undefined)
    return [`${node}: not searched${address === null ? "" : ` at ${address}`}: ${problem}`, `  remedy: ${remedy}`];
  const titles = hits.map((hit) => formatNames(hitTitle(hit)));
  const width = Math.max(0, ...titles.map(({ length }) => length));
  return [
    hits.length === 0 ? `${node}: nothing found` : node,
    ...hits.flatMap(({ kind, what, about }, i) => [
      `  ${titles[i]!.padEnd(width)}  ${kind === "state" ? formatPaths(what) : formatNames(what)}`,
      ...about.map((line) => `  ${"".padEnd(width)}    ${formatHitLine(kind, line)}`),
    ]),
    ...(more.length === 0 ? [] : [`  There are more hits: ${more.map((kind) => hitTitles[kind]).join(", ")}.`]),
    ...gaps.map((gap) => `  ${gap}`),
  ];
}
