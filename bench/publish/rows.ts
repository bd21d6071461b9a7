/** Which readings are published, and under which titles. */
import type { Reading, SavedReadings } from "../lib/readings.ts";
import type { Results } from "./runs.ts";
import type { Row } from "./tables.ts";

type Run = SavedReadings | undefined;

/** The readings of one figure, by column. A run that was measured must have the figure. */
export function cellsOf(run: Run, what: string): Row["cells"] {
  const found = run?.readings.filter((reading) => reading.what === what);
  if (found?.length === 0) throw new Error(`the results have no figure "${what}"`);
  return Object.fromEntries((found ?? []).map((reading): [string, Reading] => [reading.column, reading]));
}

/** Each figure is a row, with the run's own names and columns. */
function rowsOf(run: Run, figures: readonly string[]): Row[] {
  return figures.map((title) => ({ title, cells: cellsOf(run, title) }));
}

export function workflowRows({ realistic, empty }: Results): Row[] {
  const { "MaceKen asleep": asleep, ...rates } = cellsOf(realistic, "each second");
  const { "MaceKen asleep": _, ...alone } = cellsOf(realistic, "time alone");
  return [
    { title: "realistic workflows a second", cells: rates },
    { title: "realistic workflows a second, with 16 MB for awake keys", cells: { ...rates, MaceKen: asleep } },
    { title: "one realistic workflow alone", cells: alone },
    { title: "empty workflows a second", cells: cellsOf(empty, "each second") },
  ];
}

export function callRows({ counter, messages, hop }: Results): Row[] {
  return [
    { title: "writes a second to one counter, 64 clients", cells: cellsOf(counter, "each second") },
    { title: "one write to a counter alone", cells: cellsOf(counter, "time alone") },
    { title: "messages a second, 100 in flight", cells: cellsOf(messages, "each second") },
    { title: "messages a second, one at a time", cells: cellsOf(hop, "each second") },
  ];
}

export function dataRows({ tpcc, orders, lists }: Results): Row[] {
  const ofTpcc = (title: string, node: string, figure: string): Row => ({
    title,
    cells: { MaceKen: cellsOf(tpcc, node)[figure], PostgreSQL: cellsOf(tpcc, "procedures")[figure] },
  });
  const ofLists = (what: string): Row => ({ title: `${what}, among a million keys`, cells: cellsOf(lists, what) });
  return [
    ofTpcc("TPC-C transactions a second, all keys awake", "awake", "transactions a second"),
    ofTpcc("TPC-C transactions a second, with 32 MB for awake keys", "asleep", "transactions a second"),
    ofTpcc("processor time to load TPC-C, all keys awake", "awake", "processor time of loading"),
    ofTpcc("processor time to restart TPC-C, all keys awake", "awake", "processor time of a restart"),
    ofTpcc("the same with `--spare`, after a kill of the node's process", "spare", "processor time of a restart"),
    { title: "writes a second to 100,000 orders", cells: cellsOf(orders, "each second") },
    { title: "99th percentile of the writes to orders", cells: cellsOf(orders, "99th percentile") },
    ...["a page of 25", "a page of 25 with its count", "one write at a time"].map(ofLists),
  ];
}

const firstScans = ["`best` of two words", "`sumBy` over all rows"];
const scans = [
  ...["two words", "a prefix", "a common word", "a phrase"].map((search) => `\`best\` of ${search}`),
  ...["over all rows", "with a captured number", "with a new number each time"].map((sum) => `\`sumBy\` ${sum}`),
];

export function searchRows({ select }: Results): Row[] {
  return scans.flatMap((scan) =>
    Object.entries(cellsOf(select, `${scan}, asleep`)).map(([size, own]) => ({
      title: `${scan}, ${size}`,
      cells: {
        MaceKen: own,
        SQLite: cellsOf(select, `${scan}, SQLite`)[size],
        PostgreSQL: cellsOf(select, `${scan}, PostgreSQL`)[size],
      },
    })),
  );
}

export function scanRows({ select }: Results): Row[] {
  return rowsOf(select, [
    ...firstScans.map((scan) => `${scan}, asleep, the first in a process`),
    ...["awake", "asleep"].map((mode) => `editing a text in an indexed group, ${mode}, to another`),
  ]);
}

export function pauseRows({ pause }: Results): Row[] {
  return rowsOf(pause, [
    "keys that sleep",
    "requests a second",
    "take-over, same code",
    "`kill -9`",
    "`kill -9` with `--spare`",
  ]);
}

export function sleepRows({ sleep }: Results): Row[] {
  return [
    { title: "processor time of a write", cells: cellsOf(sleep, "a write to an order chosen at random") },
    ...rowsOf(sleep, [
      "`kill -9` to the first answer",
      "longest stall",
      "peak memory of the process",
      "the data directory",
    ]),
  ];
}

export function startRows({ start, login }: Results): Row[] {
  const rowOf = (title: string, run: Run, column: string): Row => ({
    title,
    cells: { restart: cellsOf(run, "a restart")[column], memory: cellsOf(run, "memory")[column] },
  });
  const sites = Object.keys(cellsOf(login, "a restart"));
  return [
    rowOf("a bare `node:http` server", start, "node:http"),
    rowOf("a small node", start, "MaceKen"),
    { title: "a small node with `--spare`", cells: { restart: cellsOf(start, "a restart with a spare")["MaceKen"] } },
    ...sites.map((users) => rowOf(`the product template with ${users}`, login, users)),
  ];
}
