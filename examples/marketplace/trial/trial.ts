/**
 * One trial from start to verdict: start the nodes, trade and kill, stop killing, wait until everything is done, repeat
 * requests, audit. Every wait is bounded, so the trial ends whatever the nodes do. No bound depends on how much there is to do.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { audit, type Finding } from "./audit.ts";
import type { Cluster } from "./cluster.ts";
import { Customers } from "./customers.ts";
import { Dice } from "../../lib/dice.ts";
import { pending, readBooks, readLabels, type Books } from "./evidence.ts";
import { type Figures, readMetric } from "./figures.ts";
import { HttpClient } from "./http-client.ts";
import { Killer } from "./killer.ts";
import type { Ledger } from "./ledger.ts";
import type { TrialOptions } from "./options.ts";
import type { Progress } from "./progress.ts";
import { chooseRepeats, repeat } from "./repeat.ts";

const startWithinMs = 120_000;
/** The bounds below are for a machine on which a node starts within this time. Where a start takes longer, they are longer too. */
const usualStartMs = 1_000;
const settleWithinMs = 40_000;
/** When all nodes run and nothing has moved for so long, nothing will: lots close within three seconds. */
const stillForMs = 4_000;
const answerWithinMs = 15_000;

export interface Verdict {
  readonly findings: readonly Finding[];
  readonly books: Books | undefined;
  /** How many requests were repeated. */
  readonly repeated: number;
}

export interface TrialParts {
  readonly cluster: Cluster;
  readonly ledger: Ledger;
  readonly figures: Figures;
  readonly progress: Progress;
}

/** `meanwhile`: what happens while customers trade, instead of just time. */
export async function runTrial(
  options: TrialOptions,
  { cluster, ledger, figures, progress }: TrialParts,
  meanwhile: () => Promise<unknown> = () => sleep(options.seconds * 1_000),
): Promise<Verdict> {
  if (!(await cluster.start(startWithinMs)))
    return failed("every node starts", "not all nodes were ready in time", ...incidents(cluster, figures, options));
  const dice = new Dice(options.seed);
  const killer = new Killer(cluster, dice.fork(), options.killsPerSecond);
  const giveUp = new AbortController();
  const http = new HttpClient(cluster.urls, ledger, giveUp.signal);
  const customers = new Customers(http, dice.fork());

  progress.phase = "trading and killing";
  const trading = customers.trade();
  killer.start();
  await Promise.all([meanwhile(), cluster.deploy(options.seconds, (what) => (progress.phase = what))]);
  killer.stop();
  if (options.withBug) {
    progress.phase = "deploying the repaired auction house";
    progress.repaired = await cluster.repair();
  }
  customers.close();

  const books = await settle(http, cluster, customers, progress);
  giveUp.abort();
  await trading;
  if (books === undefined)
    return failed(
      "every node answers",
      "the state of a node could not be read",
      ...incidents(cluster, figures, options),
    );

  const entries = chooseRepeats(ledger.entries, dice.fork());
  const count = (requests: number): string => requests.toLocaleString("en");
  const repeated = await repeat({
    urls: cluster.urls,
    ledger,
    entries,
    stillForMs: answerWithinMs * slowness(cluster),
    onProgress: (answered) => (progress.phase = `repeating requests: ${count(answered)} of ${count(entries.length)}`),
  });
  if (repeated < entries.length)
    return failed(
      "every node answers",
      `of ${count(entries.length)} repeated requests ${count(entries.length - repeated)} were not answered`,
      ...incidents(cluster, figures, options),
    );
  progress.phase = "reading the books again";
  const booksAfterRepeats = await readBooks(new HttpClient(cluster.urls, ledger, new AbortController().signal));
  if (booksAfterRepeats === undefined)
    return failed(
      "every node answers",
      "the state of a node could not be read again",
      ...incidents(cluster, figures, options),
    );
  await figures.look();
  const evidence = {
    books,
    booksAfterRepeats,
    labels: readLabels(cluster.labels),
    ledger: ledger.entries,
    incidents: [
      ...incidents(cluster, figures, options),
      ...(options.withDeployments ? await deadLetters(cluster) : []),
    ],
  };
  return { findings: audit(evidence), books, repeated };
}

/** How many times longer than usual a node takes to start here. */
function slowness({ nodes }: Cluster): number {
  const starts = nodes.flatMap((node) => node.startsMs).sort((a, b) => a - b);
  return Math.max(1, (starts[starts.length >> 1] ?? 0) / usualStartMs);
}

/**
 * Waits until nothing is pending, nothing moves any more, or the time is over; answers the last state that could be read.
 * The nodes are not read at one instant, so "nothing is pending" counts when two looks agree.
 */
async function settle(
  http: HttpClient,
  cluster: Cluster,
  customers: Customers,
  progress: Progress,
): Promise<Books | undefined> {
  const slower = slowness(cluster);
  const until = performance.now() + settleWithinMs * slower;
  let last: Books | undefined;
  let lastText = "";
  let movedAt = performance.now();
  while (performance.now() < until && performance.now() - movedAt < stillForMs * slower) {
    const lookedAt = performance.now();
    const trading = customers.trading;
    const books = await readBooks(http);
    last = books ?? last;
    const open = [
      ...(trading === 0 ? [] : [`customers ${trading}`]),
      ...(books === undefined ? ["a node that is down"] : pending(books)),
    ];
    const text = JSON.stringify([trading, books]);
    if (text !== lastText || !cluster.ready) movedAt = performance.now();
    else if (open.length === 0) return books;
    lastText = text;
    if (open.length > 0) progress.phase = `waiting for ${open.join(", ")}`;
    // Long books take their time: the nodes are to have some for their own work too.
    await sleep(Math.max(100, performance.now() - lookedAt));
  }
  return last;
}

function incidents(cluster: Cluster, figures: Figures, { withBug, withDeployments }: TrialOptions): string[] {
  // Calls that a bug or a mismatch has held count as parked, although they go on later.
  const parked = withBug || withDeployments ? 0 : figures.total("parked");
  return [
    ...cluster.nodes.flatMap((node) =>
      node.ownExits.map((how) => `the process of the ${node.name} ended by itself: ${how}`),
    ),
    ...(cluster.deployments?.incidents ?? []),
    ...(parked === 0 ? [] : [`${parked} messages were parked as dead letters`]),
  ];
}

async function deadLetters({ nodes }: Cluster): Promise<string[]> {
  const found: string[] = [];
  for (const node of nodes) {
    const count = await readMetric(node, "maceken_dead_letters", answerWithinMs);
    if (count !== 0) found.push(`the ${node.name} still has ${count ?? "an unknown number of"} dead letters`);
  }
  return found;
}

const failed = (claim: string, ...violations: string[]): Verdict => ({
  findings: [{ claim, violations }],
  books: undefined,
  repeated: 0,
});
