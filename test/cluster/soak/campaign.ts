/** `npm run campaign -- parts`: a keyed node in parts, under load and with faults of every kind. */
import { campaignOptions, grouped, randomSeed, wrong } from "../../lib/campaign-command.ts";
import { moments, strikes } from "./interruption.ts";
import { faults, soak, type SoakResult } from "./run.ts";

const command = "npm run campaign -- parts";
const storages = ["log", "directory"] as const;
const all: readonly string[] = [];
const options = campaignOptions({
  command,
  about: `Runs a keyed node in parts beside an ordinary node: first on two machines with the logs in PostgreSQL, then on one with data directories. Clients make
keys pay each other and the other node. Parts, their parents, whole machines and the database's primary are killed, machines leave and join, and new
versions are deployed. Most deployments are interrupted; an operator then does only what the node's notes say, and all parts must reach one version. In
the end a judge compares the books of every key with the confirmed requests. The two machines are network namespaces, which needs root.`,
  options: {
    minutes: { default: 5, help: "how long, for each storage; each fault happens once at least" },
    parts: { default: 4, help: "how many" },
    rate: { default: 550, help: "requests a second that the clients try to keep up" },
    pause: { default: 20, help: "seconds between two faults of machines or deployments, at most" },
    storage: { default: all, help: `only this one: ${storages.join(", ")}` },
    fault: { default: all, help: `only these: ${faults.join(", ")}; or none` },
    strike: { default: all, help: `only these interrupt deployments: ${strikes.join(", ")}` },
    moment: { default: all, help: `only at these moments: ${moments.join(", ")}` },
    loopback: { default: false, help: "without network namespaces" },
    plant: { default: false, help: "sends one request twice with different keys: the run has to fail" },
    keep: { default: false, help: "keeps the output of all processes also if the run passes" },
    seed: { default: randomSeed(), help: "of the requests and the faults" },
  },
  again:
    "Ctrl-C or SIGTERM ends the faults early, and the judge still decides. A seed repeats the order of the faults, but not their timing. A failed run keeps the output of all processes.",
});
if (options.rate === 0) wrong(command, "--rate is 1 at least");
if (options.pause === 0) wrong(command, "--pause is 1 at least");
if (![2, 4, 8].includes(options.parts)) wrong(command, "--parts is 2, 4 or 8");

function chosen<T extends string>(
  option: "storage" | "fault" | "strike" | "moment",
  known: readonly T[],
): readonly T[] {
  const given = options[option];
  for (const each of given)
    if (!known.includes(each as T)) wrong(command, `--${option} is one of: ${known.join(", ")}`);
  return given.length === 0 ? known : (given as readonly T[]);
}

const choices = {
  faults: String(options.fault) === "none" ? [] : chosen("fault", faults),
  strikes: chosen("strike", strikes),
  moments: chosen("moment", moments),
};
const ending = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => ending.abort());
const clock = (ms = performance.now()): string => new Date(ms).toISOString().slice(11, 19);
const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;
const count = (number: number): string => Math.floor(number).toLocaleString("en");

function printFaults({ happened, interrupted }: SoakResult): void {
  console.log(`\n${"fault".padEnd(24)} times  longest wait of a request: median, worst (faults overlap)`);
  for (const fault of new Set(happened.map((each) => each.fault).sort())) {
    const waits = happened.flatMap((each) => (each.fault === fault ? [each.longestMs] : [])).sort((a, b) => a - b);
    const figures = `${seconds(waits[waits.length >> 1]!)}, ${seconds(waits.at(-1)!)}`;
    console.log(`${fault.padEnd(24)} ${String(waits.length).padStart(5)}  ${figures}`);
  }
  if (interrupted.length > 0)
    console.log(
      `\n${"interruption".padEnd(24)} its moment, and the version in the end (*: after the operator followed a note)`,
    );
  for (const strike of strikes) {
    const ends = interrupted
      .filter((each) => each.strike === strike)
      .map(({ moment, outcome, neededOperator }) => `${moment}: ${outcome}${neededOperator ? "*" : ""}`);
    if (ends.length > 0) console.log(`${strike.padEnd(24)} ${ends.join(", ")}`);
  }
}

function printVerdict({ violations, clients, takeOvers, mostConnections, codes, folder }: SoakResult): void {
  const steps = [...clients.waits].sort(([a], [b]) => a - b);
  const within = (share: number): string => {
    let left = share * clients.confirmed;
    return seconds(steps.find(([, requests]) => (left -= requests) <= 0)?.[0] ?? 0);
  };
  console.log(
    `\nwaits: half within ${within(0.5)}, 99 % within ${within(0.99)}; ${count(clients.repeated)} tries at carts were repeated`,
  );
  if (mostConnections > 0)
    console.log(
      `a part got another process ${takeOvers} times; at most ${mostConnections} connections to the database were seen`,
    );
  console.log(`the clients and the judge needed at most ${count(process.resourceUsage().maxRSS / 1_024)} MiB`);
  console.log(`codes in the output: ${Array.from(codes, ([code, times]) => `${code} ${times}`).join(", ") || "none"}`);
  for (const violation of grouped(violations)) console.log(violation);
  if (violations.length > 0 || options.keep) console.log(`output of the processes: ${folder}`);
  const requests = `${count(clients.confirmed)} confirmed requests in ${clock(clients.durationMs)}, ${count(clients.perSecond)} a second`;
  const done = `${requests}, longest wait ${seconds(clients.longestWaitMs)}, ${count(clients.reads)} reads, ${count(clients.judge.messages)} messages`;
  console.log(
    violations.length === 0
      ? `PASS: ${done}; order and sums are right for each key, nothing is lost or doubled, no dead letters\n`
      : `FAIL: ${done}; ${violations.length} violations\n`,
  );
}

let hasPassed = true;
for (const storage of chosen("storage", storages)) {
  if (ending.signal.aborted) break;
  console.log(
    `with a ${storage}: ${options.minutes} minutes, ${options.parts} parts, seed ${options.seed}, process ${process.pid}`,
  );
  const result = await soak({
    ...options,
    ...choices,
    storage,
    perSecond: options.rate,
    maxPauseMs: 1_000 * options.pause,
    signal: ending.signal,
    onEvent: (text) => console.log(`${clock()} ${text}`),
  });
  printFaults(result);
  printVerdict(result);
  hasPassed &&= result.violations.length === 0;
}
process.exit(hasPassed ? 0 : 1);
