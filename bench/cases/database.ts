/**
 * The durable counter with its log in PostgreSQL, where each commit is on a primary and its replica, beside the same with a directory. Usually the
 * servers have machines of their own; here, the nodes have one half of the processors and the servers the other.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { createPair, findPostgres, type PostgresPair } from "../../test/lib/postgres.ts";
import type { Case, CaseContext } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure, type Figure } from "../lib/figure.ts";
import { ownInstallation } from "../lib/installation.ts";
import type { LoadResult } from "../lib/load.ts";
import { onProcessors } from "../lib/processors.ts";
import { summarise } from "../lib/statistics.ts";

const counter = new URL("../nodes/counter.ts", import.meta.url);
const sync = "two PostgreSQL servers";
/** How many calls are in flight, and how many times fewer requests a second than with a directory there may be. */
const loads = [
  { inFlight: 1, bound: 8 },
  { inFlight: 100, bound: 3.5 },
  { inFlight: 1000, bound: 1.75 },
];

const reservedFiles = 8;

const slices = 6;

/** Before that, much of what a commit needs is not compiled: a node reaches this in seconds, even with one caller. */
const warmCommits = 4_000;

const drive = (node: Child, inFlight: number, ms: number): Promise<LoadResult> => node.call("drive", { inFlight, ms });

export const databaseCase: Case = {
  name: "database",
  title: "durable counter with its log in PostgreSQL, beside a directory; a standby takes over",
  async run(context) {
    if (findPostgres() === undefined) return [];
    context.progress("starts two servers");
    const pair = await onProcessors("second", () => createPair());
    try {
      await fillReserve(pair);
      const figures = await onProcessors("first", () => throughput(context, pair.url));
      // The two nodes of a take-over would be on two machines, so they have all processors.
      return [...figures, await takeOver(context, pair.url)];
    } finally {
      await Promise.all([pair.primary.remove(), pair.replica.remove()]);
    }
  },
};

/** A server that has run for a while uses the files of its log again. A new one stops for each new file, until it is full of zeros. */
async function fillReserve({ primary, replica }: PostgresPair): Promise<void> {
  for (let file = 0; file < reservedFiles; file++)
    await primary.run("SELECT pg_logical_emit_message(true, 'bench', '')", "SELECT pg_switch_wal()");
  for (const server of [primary, replica]) await server.run("CHECKPOINT");
}

async function throughput(context: CaseContext, url: string): Promise<Figure[]> {
  const found = loads.map(() => ({ local: [] as number[], database: [] as number[] }));
  // Two processes of the same program differ by up to a tenth, because it is not compiled alike.
  const pairs = 2 * context.runs;
  for (let pair = 1; pair <= pairs; pair++) {
    context.progress(`nodes ${pair} of ${pairs}`);
    const directory = mkdtempSync(join(context.directory, "counter-"));
    const nodes = {
      local: await Child.start({ module: counter, installation: ownInstallation(), args: [directory] }),
      database: await Child.start({ module: counter, installation: ownInstallation(), args: [url] }),
    };
    try {
      for (const node of [nodes.local, nodes.database]) {
        await drive(node, 1000, 2 * context.warmUpMs);
        await node.call("drive", { inFlight: 1, requests: warmCommits }, 60_000);
      }
      for (const [at, { inFlight }] of loads.entries()) {
        for (const node of [nodes.local, nodes.database]) await drive(node, inFlight, context.warmUpMs / 2);
        // They take turns, because the speed of a machine changes from second to second.
        for (let slice = 0; slice < slices; slice++)
          for (const where of ["local", "database"] as const)
            found[at]![where].push((await drive(nodes[where], inFlight, context.measureMs / (2 * slices))).perSecond);
      }
    } finally {
      await Promise.all([nodes.local.stop(), nodes.database.stop()]);
    }
  }
  return loads.map(({ inFlight, bound }, at) =>
    figure(found[at]!.database, {
      name: `database-${inFlight}.requests`,
      unit: "requests/s",
      better: "higher",
      sync,
      floor: { what: "a directory", value: summarise(found[at]!.local).median },
      must: { of: "ratio", bound },
    }),
  );
}

/** From the kill of a busy owner until its standby is ready. */
async function takeOver(context: CaseContext, url: string): Promise<Figure> {
  const machine = (): Readonly<Record<string, string>> => {
    return { TMPDIR: mkdtempSync(join(context.directory, "machine-")) };
  };
  const start = (): Promise<Child> =>
    Child.start({ module: counter, installation: ownInstallation(), args: [url], environment: machine() });
  const times: number[] = [];
  let owner = await start();
  for (let run = 1; run <= context.runs; run++) {
    context.progress(`take-over ${run} of ${context.runs}`);
    const next = start();
    void owner.call("drive", { inFlight: 100, ms: 60_000 }, 5_000).catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    const killedMs = performance.now();
    await owner.kill();
    owner = await next;
    times.push(performance.now() - killedMs);
  }
  await owner.stop();
  return figure(times, {
    name: "database.take-over",
    unit: "ms",
    better: "lower",
    sync,
    must: { of: "value", bound: 3_500 },
  });
}
