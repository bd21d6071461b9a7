/**
 * `npm run bench -- select`: the processor time of searches and sums over the documents of one tenant, beside SQLite's FTS5 and PostgreSQL.
 * The systems take turns query by query, so a change in the machine's speed affects them alike, and their answers must agree.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { campaignOptions } from "../../test/lib/campaign-command.ts";
import { Readings, saveOption, type Limit } from "../lib/readings.ts";
import { meanNdcg } from "./cranfield.ts";
import { openNode, openPostgres, openSqlite, type RankingSystem } from "./systems.ts";
import { docOf, roundsOf, type Round, type SearchSystem, type Timed } from "./workload.ts";

const { docs, cranfield, save } = campaignOptions({
  command: "npm run bench -- select",
  about:
    "Measures searches and sums with `select`, beside SQLite's FTS5 and PostgreSQL. Needs Linux, sqlite3 and PostgreSQL.",
  options: {
    docs: { default: "2000,20000,100000", help: "the numbers of documents", value: "N,N" },
    cranfield: {
      default: process.env["CRANFIELD"] ?? "",
      help: "also measures the ranking, with the files cran.all.1400, cran.qry and cranqrel in this folder, or in $CRANFIELD",
      value: "DIR",
    },
    save: saveOption,
  },
  again: "Each run takes the same documents and queries.",
});

const warmUpQueries = 10;
const measuredQueries = 40;
const writesBetweenQueries = 10;
const docsPerLoad = 1_000;
const editBatches = 20;
/** The limits are set for this number of documents. */
const judgedDocs = 20_000;
const mebibyte = 1024 * 1024;
const modes = ["awake", "asleep"] as const;

type Systems = Map<string, SearchSystem>;

interface Query {
  readonly name: string;
  /** The least ratio of SQLite's time to ours. */
  readonly minRatio: number;
  /** The systems are prepared before its series, so it begins in a new process. */
  readonly isFirst?: true;
  ask(system: SearchSystem, round: Round, at: number): Promise<Timed<number[]>>;
  /** What all systems must agree on. They rank and round in their own ways. */
  essenceOf(answer: readonly number[]): unknown;
}

const foundIds: Query["essenceOf"] = (ids) => (ids.length === 20 ? "a full page" : ids.toSorted());
const cents: Query["essenceOf"] = (sums) => sums.map((sum) => sum.toFixed(2));

function searchFor(name: string, field: Exclude<keyof Round, "writes">, minRatio: number): Query {
  return {
    name: `\`best\` of ${name}`,
    minRatio,
    ask: (system, round) => system.best(round[field]),
    essenceOf: foundIds,
  };
}

/** The place of a query here is the seed of its rounds. */
const queries: readonly Query[] = [
  { ...searchFor("two words", "search", 0.4), isFirst: true },
  { name: "`sumBy` over all rows", minRatio: 4, isFirst: true, ask: (system) => system.sums(), essenceOf: cents },
  { name: "`sumBy` with a captured number", minRatio: 4, ask: (system) => system.sums(100), essenceOf: cents },
  {
    name: "`sumBy` with a new number each time",
    minRatio: 0.2,
    ask: (system, _, at) => system.sums(at),
    essenceOf: cents,
  },
  searchFor("a prefix", "prefix", 1),
  searchFor("a common word", "common", 3),
  searchFor("a phrase", "phrase", 0.4),
];

const readings = new Readings();
const scratch = mkdtempSync(fileURLToPath(new URL("../../.maceken-select-", import.meta.url)));
const newFolder = (): string => mkdtempSync(join(scratch, "data-"));

/** Asleep, the budget is too small for most of the documents. */
function nodeFor(mode: (typeof modes)[number], docCount: number, hasText: boolean): Promise<RankingSystem> {
  const awakeMebibytes = mode === "awake" ? 1_024 : docCount < judgedDocs ? 1 : 8;
  return openNode({ data: newFolder(), awakeMemoryBytes: awakeMebibytes * mebibyte, hasText });
}

/** Returns the processor time that each system has needed, in ms. */
async function load(systems: Systems, docCount: number): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for (let first = 0; first < docCount; first += docsPerLoad) {
    const batch = Array.from({ length: Math.min(docsPerLoad, docCount - first) }, (_, at) => docOf(first + at));
    for (const [name, system] of systems) times.set(name, (times.get(name) ?? 0) + (await system.put(batch)).ms);
  }
  return times;
}

async function measureLoad(systems: Systems, docCount: number): Promise<void> {
  const withoutText: Systems = new Map();
  for (const mode of modes) withoutText.set(`${mode} without text`, await nodeFor(mode, docCount, false));
  const times = await load(new Map([...systems, ...withoutText]), docCount);
  for (const system of withoutText.values()) await system.close();
  for (const mode of modes) {
    const ratio = times.get(mode)! / times.get(`${mode} without text`)!;
    const note = `${Math.round((times.get(mode)! * 1_000) / docCount)} µs`;
    readings.add(`creating a key with \`text\`, ${mode}, to one without`, ratio, "", { limit: { max: 1.75 }, note });
  }
}

async function measureQuery(systems: Systems, docCount: number, query: Query): Promise<void> {
  if (query.isFirst) await Promise.all(Array.from(systems.values(), (system) => system.prepare()));
  const times = new Map(Array.from(systems.keys(), (name): [string, number[]] => [name, []]));
  const rounds = roundsOf(docCount, warmUpQueries + measuredQueries, writesBetweenQueries, queries.indexOf(query) + 1);
  for (const [at, round] of rounds.entries()) {
    let expected: unknown;
    for (const [name, system] of systems) {
      const { value, ms } = await query.ask(system, round, at);
      times.get(name)!.push(ms);
      expected ??= query.essenceOf(value);
      assert.deepEqual(query.essenceOf(value), expected, `${name} has another answer for ${query.name} in round ${at}`);
      await system.put(round.writes);
    }
  }
  const meanMs = (name: string): number => {
    const measured = times.get(name)!.slice(warmUpQueries);
    return measured.reduce((sum, ms) => sum + ms) / measured.length;
  };
  const limit: Limit | undefined = docCount === judgedDocs ? { min: query.minRatio } : undefined;
  for (const mode of query.isFirst ? modes : [])
    readings.add(`${query.name}, ${mode}, the first in a process`, times.get(mode)![0]!, "ms");
  for (const name of systems.keys()) readings.add(`${query.name}, ${name}`, meanMs(name), "ms");
  for (const mode of modes)
    readings.add(`${query.name}, SQLite to ${mode}`, meanMs("SQLite") / meanMs(mode), "", { limit });
}

/** A search after each batch makes the index take up all edits, and its time counts for them. */
async function measureEdits(docCount: number): Promise<void> {
  for (const mode of modes) {
    const [plain, indexed] = [await nodeFor(mode, docCount, true), await nodeFor(mode, docCount, true)];
    await load(new Map(Object.entries({ plain, indexed })), docCount);
    await indexed.best("first");
    let [plainMs, indexedMs] = [0, 0];
    for (const { writes, search } of roundsOf(docCount, editBatches, Math.min(docCount, docsPerLoad), 0)) {
      plainMs += (await plain.put(writes)).ms;
      indexedMs += (await indexed.put(writes)).ms + (await indexed.best(search)).ms;
    }
    await Promise.all([plain.close(), indexed.close()]);
    readings.add(`editing a text in an indexed group, ${mode}, to another`, indexedMs / plainMs, "", {
      limit: { max: 1.6 },
    });
  }
}

async function measureSize(docCount: number): Promise<void> {
  readings.column = `${docCount.toLocaleString("en-US")} documents`;
  console.log(readings.column);
  const systems: Systems = new Map();
  try {
    for (const mode of modes) systems.set(mode, await nodeFor(mode, docCount, true));
    systems.set("SQLite", await openSqlite(join(newFolder(), "docs.db")));
    systems.set("PostgreSQL", await openPostgres());
    if (docCount === judgedDocs) await measureLoad(systems, docCount);
    else await load(systems, docCount);
    for (const query of queries) await measureQuery(systems, docCount, query);
    if (docCount === judgedDocs) await measureEdits(docCount);
  } finally {
    for (const system of systems.values()) await system.close();
  }
}

async function measureRanking(): Promise<void> {
  const ndcgOf = (system: RankingSystem): Promise<number> => meanNdcg(system, cranfield).finally(() => system.close());
  const ours = await ndcgOf(await nodeFor("awake", 0, true));
  const theirs = await ndcgOf(await openSqlite(":memory:"));
  const note = `${ours.toFixed(3)} and ${theirs.toFixed(3)}`;
  readings.add("nDCG@10, less that of SQLite", ours - theirs, "", { column: "Cranfield", limit: { min: 0 }, note });
}

try {
  for (const docCount of docs.split(",")) await measureSize(Number(docCount));
  if (cranfield === "") console.log("Without --cranfield, the quality of the ranking is not measured.");
  else await measureRanking();
  process.exitCode = readings.finish(save);
} finally {
  rmSync(scratch, { recursive: true });
}
