/**
 * `npm run bench -- tpcc`: transactions derived from TPC-C, on MaceKen and on PostgreSQL. The figures are no official result.
 * bench/README.md describes the method.
 */
import { chmodSync, mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { campaignOptions, wrong } from "../../test/lib/campaign-command.ts";
import { temporaryFolder } from "../lib/harness.ts";
import { type Installation, installPair, ownInstallation } from "../lib/installation.ts";
import { describeMachine, syncsMean } from "../lib/machine.ts";
import { Readings, saveOption } from "../lib/readings.ts";
import { processorMsOf } from "../lib/process-usage.ts";
import { Client } from "./client.ts";
import { judge } from "./judge.ts";
import { MaceKenSystem } from "./maceken.ts";
import { type Comparison, measureLoading, measureRounds, measureTenths } from "./measurements.ts";
import { sizeOf } from "./population.ts";
import { PostgresSystem } from "./postgres.ts";
import type { System } from "./system.ts";

const command = "npm run bench -- tpcc";
const nodeNames = ["awake", "asleep"];
const allNames = [...nodeNames, "spare", "statements", "procedures"];
/** The limits are for this workload. */
const standard = { scale: "1", warehouses: 1, connections: 32, "awake-memory": "32MB", idempotency: false } as const;
/** A full warehouse does not fit into the default budget for awake keys. */
const roomyMemory = "2GB";
const comparedAnswers = 300;

const options = campaignOptions({
  command,
  about: "Measures transactions derived from TPC-C, on MaceKen and PostgreSQL. It is no official result. Needs Linux.",
  options: {
    systems: {
      default: "",
      help: `some of ${allNames.join(",")}; by default all but spare, or with --long the first two`,
      value: "NAMES",
    },
    against: { default: "", help: "also runs the chosen nodes with this commit's tarball", value: "COMMIT" },
    scale: {
      default: standard.scale,
      help: "the share of 100,000 items, and of 3,000 customers a district",
      value: "SHARE",
    },
    warehouses: { default: standard.warehouses, help: "with several, 1 % of lines and 15 % of payments are remote" },
    connections: { default: standard.connections, help: "the HTTP connections to each system" },
    "awake-memory": { default: standard["awake-memory"], help: "the budget of the system `asleep`", value: "SIZE" },
    idempotency: { default: standard.idempotency, help: "gives writes an idempotency key, which only MaceKen honours" },
    warm: { default: 10_000, help: "the transactions before the first round; PostgreSQL gets a fifth" },
    rounds: { default: 5, help: "how often the systems take turns" },
    seconds: { default: 4, help: "how long each system runs in a round" },
    long: { default: 0, help: "measures each tenth of this many transactions instead of rounds; try 100000" },
    profile: {
      default: "",
      help: "afterwards profiles each node over half as many transactions as --warm",
      value: "DIRECTORY",
    },
    "skip-crash": { default: false, help: "leaves out the kill and the check of the data" },
    save: saveOption,
  },
  again: "Each run has the same data and the same sequence of requests. TMPDIR chooses the disk.",
});

const defaultNames = options.long > 0 ? nodeNames : allNames.filter((name) => name !== "spare");
const names = options.systems === "" ? defaultNames : [...new Set(options.systems.split(","))];
const scale = Number(options.scale);
if (!names.every((name) => allNames.includes(name))) wrong(command, `--systems takes some of ${allNames.join(",")}`);
if (!Number.isFinite(scale) || scale < 0.001) wrong(command, "--scale takes a number of at least 0.001");
for (const name of ["warehouses", "connections", "rounds", "seconds"] as const)
  if (options[name] === 0) wrong(command, `--${name} takes a number greater than 0`);

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, () => process.exit(130));
const size = sizeOf(scale, options.warehouses);
const readings = new Readings();
const against = options.against === "" ? undefined : await installPair(options.against);
const own = against?.new ?? ownInstallation();
const [folder] = temporaryFolder(tmpdir());
// PostgreSQL's clusters go into the same folder, so that they are removed with it. They may belong to another user.
process.env["TMPDIR"] = folder;
chmodSync(folder, 0o755);

function nameInCommit(name: string): string {
  return `${name}@${against?.hash.slice(0, 8)}`;
}

/** A node is followed by the other commit's, so that their rounds are close in time. */
function systemsNamed(kind: string, parent: string): System[] {
  if (kind === "statements" || kind === "procedures") return [new PostgresSystem(kind)];
  const awakeMemory = kind === "asleep" ? options["awake-memory"] : roomyMemory;
  const node = (name: string, installation: Installation): System =>
    new MaceKenSystem({
      name,
      folder: join(parent, name),
      installation,
      awakeMemory,
      hasSpare: kind === "spare",
      isProfiled: options.profile !== "",
    });
  return against === undefined ? [node(kind, own)] : [node(kind, own), node(nameInCommit(kind), against.old)];
}

function comparisonsOf(systems: readonly System[]): Comparison[] {
  const isStandard = Object.entries(standard).every(
    ([name, value]) => options[name as keyof typeof standard] === value,
  );
  const runs = (name: string): boolean => systems.some((system) => system.name === name);
  const all = nodeNames.flatMap((name): Comparison[] => {
    const limits = { loading: { max: name === "awake" ? 5 : 8 }, transaction: { max: name === "awake" ? 1 : 2 } };
    return [
      { name, other: "statements" },
      { name, other: "procedures", limits: isStandard ? limits : undefined },
      { name, other: nameInCommit(name) },
      { name: nameInCommit(name), other: "procedures" },
    ];
  });
  return all.filter(({ name, other }) => runs(name) && runs(other));
}

function fail(message: string): void {
  console.error(message);
  process.exitCode = 1;
}

async function compareFirstAnswers(clients: readonly Client[]): Promise<void> {
  const answers = await Promise.all(clients.map((client) => client.sendSerially(comparedAnswers)));
  const differing = answers[0]!.findIndex((answer, i) => answers.some((others) => others[i] !== answer));
  if (differing >= 0) {
    const versions = clients.map(({ system }, i) => `${system.name}: ${answers[i]![differing]}`);
    fail(`The systems differ in answer ${differing + 1}:\n${versions.join("\n")}`);
  } else if (clients.length > 1) console.log(`The first ${comparedAnswers} answers are the same in all systems.`);
}

/** PostgreSQL needs less of a warm-up, because it has less JavaScript to optimise. */
function warmUp(client: Client): Promise<void> {
  return client.send(client.system instanceof MaceKenSystem ? options.warm : options.warm / 5);
}

async function measureLongRun(client: Client, second: System): Promise<void> {
  const reference = new Client(second, size, options);
  await second.start();
  await second.load(size);
  await reference.sendSerially(comparedAnswers);
  await measureTenths({ client, reference }, options.long, readings);
}

async function checkAwake(system: System): Promise<void> {
  if (!(system instanceof MaceKenSystem) || system.name.startsWith("asleep")) return;
  const asleep = (await system.metrics()).get("keys_asleep") ?? 0;
  if (asleep > 0) fail(`${asleep} keys of the system ${system.name} are asleep, so choose a smaller workload.`);
}

async function profile(client: Client): Promise<void> {
  const { system, completed: before } = client;
  if (!(system instanceof MaceKenSystem)) return;
  const file = join(options.profile, `${system.name}.cpuprofile`);
  mkdirSync(options.profile, { recursive: true });
  await system.profile(file, () => client.send(options.warm / 2));
  console.log(`${file} is a profile of ${client.completed - before} transactions.`);
}

async function restartAndJudge({ system, receipts }: Client): Promise<void> {
  await system.start();
  const restartMs = system.promotionMs ?? processorMsOf(system.pids);
  readings.add(system.name, restartMs / 1000, "s", { column: "processor time of a restart" });
  const violations = judge(await system.dump(size), size, receipts);
  const event = `${system.name}, after kill -9 with ${receipts.unanswered} open requests`;
  const writes = receipts.orders.length + receipts.payments.length + receipts.deliveries.length;
  for (const [condition, where] of violations) fail(`${event}: "${condition}" is violated: ${where}`);
  if (violations.size === 0) console.log(`${event}: all conditions hold, and all ${writes} answered writes exist.`);
}

const machine = describeMachine(folder);
console.log(`Derived from TPC-C; no official result. Warehouses: ${size.warehouses}, scale: ${scale}.`);
console.log(`${machine.cores} x ${machine.processor}, Node ${machine.node}, load before ${machine.loadBefore}`);
if (!syncsMean(machine))
  console.log("The data are in memory, where syncs cost nothing. Set TMPDIR to a folder on a disk.");

const systems = names.flatMap((name) => systemsNamed(name, folder));
const references = options.long > 0 ? names.flatMap((name) => systemsNamed(name, join(folder, "references"))) : [];
const clients = systems.map((system) => new Client(system, size, options));
const report = { readings, comparisons: comparisonsOf(systems) };
try {
  for (const system of systems) await system.start();
  // A long run prints the figures of loading, but saves only its own.
  await measureLoading(systems, size, options.long > 0 ? { ...report, readings: new Readings() } : report);
  await compareFirstAnswers(clients);
  if (options.long > 0) {
    for (const [i, client] of clients.entries()) await measureLongRun(client, references[i]!);
  } else {
    await Promise.all(clients.map(warmUp));
    await measureRounds(clients, options, report);
  }
  for (const system of systems) await checkAwake(system);
  if (options.profile !== "") for (const client of clients) await profile(client);
  if (!options["skip-crash"]) {
    // While this process is busy with one system, another one would run out of requests before its kill.
    for (const client of clients) await client.killUnderLoad(1000 + Math.random() * 1000);
    await Promise.all(clients.map(restartAndJudge));
  }
  // The figures of a run with wrong results must not be published.
  if (process.exitCode === undefined) process.exitCode = readings.finish(options.save);
} finally {
  await Promise.all([...systems, ...references].map((system) => system.stop()));
}
