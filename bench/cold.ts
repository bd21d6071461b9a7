/**
 * `npm run bench -- cold`: writes to orders that sleep, beside the same writes to awake orders and to rows in PostgreSQL. All go over HTTP
 * with idempotency keys, and are synced. The systems take turns, and the processor time is that of all their processes.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { freePort } from "../test/lib/free-ports.ts";
import { postUntilAnswered } from "../test/lib/keyed-requests.ts";
import { PostgresServer } from "../test/lib/postgres.ts";
import { Child } from "./lib/child.ts";
import { Readings, saveOption } from "./lib/readings.ts";
import { summarise } from "./lib/statistics.ts";
import { processorMsOf } from "./peers/process-usage.ts";
import { content, customers } from "./programs/orders.ts";

const options = campaignOptions({
  command: "npm run bench -- cold",
  about: "Measures writes to sleeping keys, beside awake keys and PostgreSQL. Takes about ten minutes.",
  options: {
    keys: { default: 100_000, help: "the number of orders in each system" },
    steps: { default: 20_000, help: "the writes of each system in each round" },
    rounds: { default: 3, help: "the rounds that count; one more warms up" },
    only: { default: "", help: "the names of the systems that run, with commas", value: "NAMES" },
    data: {
      default: "",
      help: "keeps the nodes' data here, so that a later run need not make them",
      value: "DIRECTORY",
    },
    save: saveOption,
  },
  again: "Each run chooses other keys at random.",
});

interface System {
  readonly port: number;
  readonly kind: "orders" | "listed";
  readonly keys: number;
  readonly pids: readonly number[];
}

const readings = new Readings();
const connections = 64;
const awakeKeys = 100;
const hourMs = 3_600_000;
const folder = options.data || mkdtempSync(fileURLToPath(new URL("../.maceken-cold-", import.meta.url)));
const nodes: ChildProcess[] = [];
process.on("exit", () => {
  for (const node of nodes) node.kill("SIGKILL");
  if (options.data === "") rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));
const client = await Child.start({ module: new URL("nodes/http-load.ts", import.meta.url) });

async function startNode(name: string, kind: System["kind"], keys: number, parts = 1): Promise<System> {
  const data = join(folder, name);
  const isNew = !existsSync(data);
  const port = await freePort();
  const command = fileURLToPath(new URL("../bin/maceken.js", import.meta.url));
  const program = fileURLToPath(new URL("programs/cold-orders.ts", import.meta.url));
  const flags = [
    "--name",
    "shop",
    "--data",
    data,
    "--http",
    `127.0.0.1:${port}`,
    ...(parts > 1 ? ["--parts", `${parts}`] : []),
  ];
  const env = { ...process.env, NODE_OPTIONS: "--max-old-space-size=128 --max-semi-space-size=16" };
  const node = spawn(process.execPath, [command, "run", program, ...flags], { env, stdio: "ignore" });
  nodes.push(node);
  const body = JSON.stringify([content]);
  const first = { url: `http://127.0.0.1:${port}/${kind}/key0/place`, key: crypto.randomUUID(), body };
  await postUntilAnswered(first, () => node.exitCode === null);
  const filling = { port, path: `/${kind}/{key}/place`, body, keys, requests: keys, hasIdempotencyKeys: false };
  if (isNew) await client.call("drive", { ...filling, connections }, hourMs);
  return { port, kind, keys, pids: [node.pid!] };
}

let database: { readonly server: PostgresServer; readonly front: Child; readonly port: number } | undefined;

async function startRows(kind: System["kind"]): Promise<System> {
  const { keys } = options;
  if (database === undefined) {
    const server = await PostgresServer.create();
    const front = await Child.start({ module: new URL("nodes/order-rows.ts", import.meta.url), args: [server.url] });
    const port = await front.call<number>("fill", { keys, customers, content: JSON.stringify(content) }, hourMs);
    database = { server, front, port };
  }
  return { port: database.port, kind, keys, pids: [database.server.pid, database.front.pid] };
}

const starts: Readonly<Record<string, () => Promise<System>>> = {
  awake: () => startNode("awake", "orders", awakeKeys),
  cold: () => startNode("cold", "orders", options.keys),
  parts: () => startNode("parts", "orders", options.keys, 2),
  lists: () => startNode("lists", "listed", options.keys),
  rows: () => startRows("orders"),
  indexes: () => startRows("listed"),
};

async function measure({ port, kind, keys, pids }: System): Promise<{ us: number; perSecond: number }> {
  const load = { port, path: `/${kind}/{key}/revise`, body: "[]", keys, isRandom: true, requests: options.steps };
  const msBefore = processorMsOf(pids);
  const began = performance.now();
  await client.call("drive", { ...load, connections }, hourMs);
  const perSecond = (1_000 * options.steps) / (performance.now() - began);
  return { us: (1_000 * (processorMsOf(pids) - msBefore)) / options.steps, perSecond };
}

type Round = Map<string, Awaited<ReturnType<typeof measure>>>;

const systems = new Map<string, System>();
for (const name of options.only === "" ? Object.keys(starts) : options.only.split(","))
  systems.set(name, await starts[name]!());
const rounds: Round[] = [];
for (let number = 0; number <= options.rounds; number++) {
  const round: Round = new Map();
  for (const [name, system] of systems) round.set(name, await measure(system));
  const texts = Array.from(
    round,
    ([name, { us, perSecond }]) => `${name} ${us.toFixed(0)} µs, ${perSecond.toFixed(0)}/s`,
  );
  console.log(`${number === 0 ? "warm-up" : `round ${number}`}: ${texts.join("; ")}`);
  if (number > 0) rounds.push(round);
}

const titles: Readonly<Record<string, string>> = {
  awake: "awake keys",
  cold: "sleeping keys",
  parts: "sleeping keys in two parts",
  lists: "sleeping keys with two lists",
  rows: "rows in PostgreSQL",
  indexes: "rows with two indexes",
};
const columns = { us: "processor time of a write", perSecond: "writes a second" } as const;
const medianOf = (figure: (round: Round) => number): number => summarise(rounds.map(figure)).median;
for (const name of systems.keys())
  for (const figure of ["us", "perSecond"] as const) {
    const median = medianOf((round) => round.get(name)![figure]);
    readings.add(titles[name]!, median, figure === "us" ? "µs" : "", { column: columns[figure] });
  }

const ratios = [
  ["ratio of sleeping to awake keys", "us", "cold", "awake", { max: 2 }],
  ["ratio of sleeping keys to rows", "us", "cold", "rows", { max: 0.75 }],
  ["ratio of two lists to two indexes", "us", "lists", "indexes", { max: 1.1 }],
  ["ratio of one part to rows", "perSecond", "cold", "rows", { min: 1 }],
  ["ratio of two parts to rows", "perSecond", "parts", "rows", { min: 1 }],
] as const;
for (const [what, figure, name, other, target] of ratios) {
  if (!systems.has(name) || !systems.has(other)) continue;
  const median = medianOf((round) => round.get(name)![figure] / round.get(other)![figure]);
  readings.add(what, median, "", { column: columns[figure], target });
}
readings.save(options.save);
await Promise.all(nodes.map((node) => node.kill() && once(node, "exit")));
await client.stop();
await database?.front.kill();
await database?.server.remove();
