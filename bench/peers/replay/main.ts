/**
 * `npm run bench -- await:replay`: one workflow (reserve, charge, ship) as an async handler of MaceKen and on an engine that runs the function again
 * from its beginning. While `charge` waits the process is killed and started again; told is what then happened. Nothing is measured.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { campaignOptions } from "../../../test/lib/campaign-command.ts";
import { installPeers } from "../servers.ts";
import { engines, type Call, type Engine, type Outcome, type Running } from "./engines.ts";

interface Edit {
  readonly from: string;
  readonly to: string;
}

interface Experiment {
  readonly title: string;
  /** Of the workflow's text, from the beginning. */
  readonly before?: Edit;
  /** While the process is down. */
  readonly meanwhile?: Edit;
}

interface Seen {
  /** Why the process did not start again. */
  readonly refused?: string;
  readonly outcome?: Outcome;
  readonly calls: readonly Call[];
  readonly killedAtMs: number;
  /** Only if it did not end: started once more, with the text as it was before. */
  readonly onceMore?: Outcome;
}

const experiments: readonly Experiment[] = [
  { title: "nothing else" },
  {
    title: "meanwhile the price between the awaits is changed in the code",
    meanwhile: { from: "const price = 100;", to: "const price = 90;" },
  },
  {
    title: "the receipt has the number `Math.random()`",
    before: { from: "const receipt = 1;", to: "const receipt = Math.random();" },
  },
  {
    title: "the order has the date `Date.now()`",
    before: { from: "const orderedAt = 1;", to: "const orderedAt = Date.now();" },
  },
];

function edited(text: string, edit: Edit | undefined): string {
  if (edit === undefined) return text;
  if (text.split(edit.from).length !== 2) throw new Error(`the workflow has to have one ${JSON.stringify(edit.from)}`);
  return text.replace(edit.from, edit.to);
}

async function observe(engine: Engine, { before, meanwhile }: Experiment, directory: string): Promise<Seen> {
  const file = join(directory, "order.ts");
  const text = edited(readFileSync(engine.workflow, "utf8"), before);
  writeFileSync(file, text);
  const running = await engine.start(file, directory);
  try {
    await running.startShop();
    // Its connection ends with the process; the customer asks again below.
    running.outcome().catch(() => undefined);
    while (!(await running.calls()).some(([method]) => method === "charge")) await sleep(50);
    await running.killShop();
    const killedAtMs = Date.now();
    writeFileSync(file, edited(text, meanwhile));
    const refused = await running.startShop().then(
      () => undefined,
      (error: Error) => error.message,
    );
    await running.pay();
    const outcome = refused === undefined ? await running.outcome() : undefined;
    if (outcome !== undefined && "answer" in outcome)
      return { outcome, calls: await callsUntilShipped(running), killedAtMs };
    await running.killShop();
    writeFileSync(file, text);
    await running.startShop();
    const onceMore = await running.outcome();
    return {
      ...(refused === undefined ? { outcome: outcome! } : { refused }),
      onceMore,
      calls: await running.calls(),
      killedAtMs,
    };
  } finally {
    await running.stop();
  }
}

/** The parcel is sent for, and not waited for. */
async function callsUntilShipped(running: Running): Promise<Call[]> {
  for (;;) {
    const calls = await running.calls();
    if (calls.some(([method]) => method === "ship")) return calls;
    await sleep(50);
  }
}

/** In words, from what was seen alone. */
function describe({ refused, outcome, calls, killedAtMs, onceMore }: Seen): string {
  if (outcome === undefined || "stuck" in outcome) {
    const ends = onceMore !== undefined && "answer" in onceMore ? "ends" : "does not end either";
    return `${outcome === undefined ? `does not start: "${errorIn(refused!)}"` : `the order is tried again and again: "${errorIn(outcome.stuck)}"`}; started with the first text it ${ends}`;
  }
  const argsOf = (name: string): readonly unknown[] => calls.find(([method]) => method === name)!.slice(1);
  const repeated = calls
    .filter(([method], at) => calls.findIndex(([other]) => other === method) !== at)
    .map(([method]) => method);
  const [, price, receipt] = argsOf("charge");
  const [, orderedAt] = argsOf("ship") as [string, number];
  return [
    `ends, ${repeated.length === 0 ? "each partner called once" : `called more than once: ${repeated.join(", ")}`}, ${String(price)} charged`,
    ...(receipt === 1
      ? []
      : [`the customer is told ${outcome.answer === receipt ? "the number" : "another number than"} that was charged`]),
    ...(orderedAt === 1 ? [] : [`the parcel has the date of the ${orderedAt <= killedAtMs ? "order" : "restart"}`]),
  ].join("; ");
}

/** The message of the first error in what a program printed. */
function errorIn(output: string): string {
  return /\b\w+Error: (.*)/.exec(output)?.[1] ?? output;
}

campaignOptions({
  command: "npm run bench -- await:replay",
  about: `Runs one order as an async handler of MaceKen, and on an engine that replays functions. Each process is killed and restarted in the middle,
also with changed code, random numbers and the time. Prints a table of what happened; measures nothing. Installs the engine first, into bench/peers.`,
  options: {},
  again: "There is nothing random in it: run it again.",
});
installPeers();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, () => process.exit(130));
mkdirSync(resolve(".maceken-peers"), { recursive: true });
const root = mkdtempSync(join(resolve(".maceken-peers"), "replay-"));
try {
  console.log(
    `One order: reserve, charge, ship. While charge waits, its process is killed and started again. ${new Date().toISOString().slice(0, 10)}, Node ${process.versions.node}\n`,
  );
  console.log(`| | ${engines.map(({ title }) => title).join(" | ")} |\n|---|${"---|".repeat(engines.length)}`);
  for (const experiment of experiments) {
    const seen: string[] = [];
    for (const engine of engines)
      seen.push(describe(await observe(engine, experiment, mkdtempSync(join(root, "run-")))));
    console.log(`| ${experiment.title} | ${seen.join(" | ")} |`);
  }
} finally {
  rmSync(root, { recursive: true, force: true, maxRetries: 5 });
}
process.exit(0);
