/** `npm run parts`: a keyed node in parts on two machines, under load and with faults of every kind. */
import { campaignOptions, grouped, randomSeed, wrong } from "../../lib/campaign-command.ts";
import { soak } from "./run.ts";

const command = "npm run parts";
const options = campaignOptions({
  command,
  about: `Runs a keyed node in parts on two machines, with its logs in PostgreSQL, and an ordinary node that finds it there. Clients make keys pay each other
and the other node. Parts, their parents, whole machines and the database's primary are killed, machines leave and join, and new versions are deployed.
Then a judge compares the books of every key with the confirmed requests. The machines are network namespaces, which needs root.`,
  options: {
    minutes: { default: 5, help: "how long; each fault happens once at least" },
    parts: { default: 4, help: "how many" },
    rate: { default: 40, help: "requests a second" },
    loopback: { default: false, help: "without network namespaces" },
    plant: { default: false, help: "sends one request twice with different keys: the run has to fail" },
    keep: { default: false, help: "keeps the output of all processes also if the run passes" },
    seed: { default: randomSeed(), help: "of the requests and the faults" },
  },
  again:
    "Ctrl-C or SIGTERM ends the faults early, and the judge still decides. A seed repeats the order of the faults, but not their timing. A failed run keeps the output of all processes.",
});
if (options.rate === 0) wrong(command, "--rate is 1 at least");
if (![2, 4, 8].includes(options.parts)) wrong(command, "--parts is 2, 4 or 8");

const ending = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => ending.abort());
const clock = (): string => new Date(performance.now()).toISOString().slice(11, 19);
const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;
const count = (number: number): string => number.toLocaleString("en");

console.log(`${options.minutes} minutes, ${options.parts} parts, seed ${options.seed}, process ${process.pid}`);
const { violations, happened, clients, takeOvers, mostConnections, codes, folder } = await soak({
  ...options,
  perSecond: options.rate,
  signal: ending.signal,
  onEvent: (text) => console.log(`${clock()} ${text}`),
});

console.log(`\n${"fault".padEnd(20)} times  longest wait of a request: median, worst (faults overlap)`);
for (const fault of new Set(happened.map((each) => each.fault).sort())) {
  const waits = happened.flatMap((each) => (each.fault === fault ? [each.longestMs] : [])).sort((a, b) => a - b);
  const figures = `${seconds(waits[waits.length >> 1]!)}, ${seconds(waits.at(-1)!)}`;
  console.log(`${fault.padEnd(20)} ${String(waits.length).padStart(5)}  ${figures}`);
}
const steps = [...clients.waits].sort(([a], [b]) => a - b);
const within = (share: number): string => {
  let left = share * clients.confirmed;
  return seconds(steps.find(([, requests]) => (left -= requests) <= 0)?.[0] ?? 0);
};
console.log(`\nwaits: half within ${within(0.5)}, 99 % within ${within(0.99)}, all within ${within(1)}`);
console.log(`${count(clients.repeated)} tries at carts were repeated; a part got another process ${takeOvers} times`);
console.log(`at most ${mostConnections} connections to the database were seen`);
console.log(`codes in the output: ${Array.from(codes, ([code, times]) => `${code} ${times}`).join(", ") || "none"}`);
for (const violation of grouped(violations)) console.log(violation);
if (violations.length > 0 || options.keep) console.log(`output of the processes: ${folder}`);
const done = `${count(clients.confirmed)} confirmed requests, ${count(clients.reads)} reads, ${count(clients.judge.messages)} messages in ${clock()}`;
console.log(
  violations.length === 0
    ? `PASS: ${done}; order and sums are right for each key, nothing is lost or doubled, no dead letters`
    : `FAIL: ${done}; ${violations.length} violations`,
);
process.exit(violations.length === 0 ? 0 : 1);
