/**
 * `npm run example -- kv`: a key-value store on eight processes, of which one after the other is killed while clients write and read. Then every key is
 * read, and a plain Map says whether it is right. See README.md beside this file.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Dice } from "../lib/dice.ts";
import { Fleet } from "../lib/fleet.ts";
import { runTrial, whole } from "../lib/trial.ts";
import { Clients } from "./clients.ts";
import { nodes } from "./store.ts";

const usage = `A key-value store on eight processes that are killed.

  node --import maceken/register examples/kv/main.ts [options]

  --seconds N      for how long clients write and processes are killed, default 15
  --clients N      default 8
  --gap-ms N       from one kill to the next, about; default 700
  --seed N         what clients do and who is killed; default: random
  --serve          no clients and no kills: the nodes run until Ctrl-C, for requests of your own
  --help           this text

The last line says PASS or FAIL; the exit code is 0 or 1 (2 for a wrong command line).`;

const startMs = 60_000;

function options() {
  const { values } = parseArgs({
    options: {
      seconds: { type: "string", default: "15" },
      clients: { type: "string", default: "8" },
      "gap-ms": { type: "string", default: "700" },
      seed: { type: "string", default: String(Math.floor(Math.random() * 1_000_000)) },
      serve: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  return {
    seconds: whole("seconds", values.seconds, 1, 86_400),
    clients: whole("clients", values.clients, 1, 1_000),
    gapMs: whole("gap-ms", values["gap-ms"], 1, 3_600_000),
    seed: whole("seed", values.seed, 0, 2 ** 32 - 1),
    serve: values.serve,
    help: values.help,
  };
}

type Options = ReturnType<typeof options>;

async function main(wanted: Options): Promise<boolean> {
  const folder = mkdtempSync(join(tmpdir(), "maceken-kv-"));
  const fleet = await Fleet.prepare({
    folder,
    apps: Object.fromEntries(nodes.map((name) => [name, new URL("store.ts", import.meta.url)])),
  });
  process.once("exit", () => fleet.stop());
  if (!(await fleet.start(startMs))) throw new Error(`the nodes did not start; see ${folder}`);
  const passed = wanted.serve ? await serve(fleet) : await trial(fleet, wanted);
  fleet.stop();
  if (passed) rmSync(folder, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
  else console.log(`logs and data: ${folder}`);
  return passed;
}

async function serve({ nodes: [first, ...others] }: Fleet): Promise<never> {
  console.log(`eight nodes run. Any of them takes and gives every key:

  curl -H 'content-type: application/json' -d '["colour", "blue"]' ${first!.http}/store/put
  curl -H 'content-type: application/json' -d '["colour"]'         ${others.at(-1)!.http}/store/get
  curl -H 'content-type: application/json' -d '["colour"]'         ${others[0]!.http}/store/remove

Ctrl-C ends them.`);
  for (;;) await sleep(3_600_000);
}

async function trial(fleet: Fleet, { seconds, clients: count, gapMs, seed }: Options): Promise<boolean> {
  const dice = new Dice(seed);
  const clients = new Clients(fleet.nodes.map(({ http }) => http));
  const until = performance.now() + seconds * 1_000;
  const isOver = (): boolean => performance.now() > until;
  const working = clients.work(count, dice.fork(), isOver);
  while (!isOver()) {
    await sleep(gapMs * (0.5 + dice.next()));
    // On a slow machine nodes take long to start, and nothing else would ever happen.
    const ready = fleet.nodes.filter((node) => node.ready);
    if (ready.length > nodes.length / 2) dice.pick(ready).kill();
  }
  await working;
  const stored = await clients.readAll(count);
  const { puts, gets, removals } = clients.counts;
  const kills = fleet.nodes.reduce((sum, node) => sum + node.kills, 0);
  const complaints = [
    ...clients.wrong,
    ...fleet.nodes.flatMap(({ name, ownExits }) => ownExits.map((how) => `${name} ended by itself: ${how}`)),
  ];
  console.log(
    `${puts} puts, ${removals} removals and ${gets} gets by ${count} clients at eight nodes; ${kills} processes killed; ${stored} values in the end`,
  );
  for (const complaint of complaints) console.log(`  ! ${complaint}`);
  const passed = complaints.length === 0 && kills > 0 && puts > 0;
  console.log(`kv: ${passed ? "PASS" : "FAIL"} seed ${seed}`);
  return passed;
}

await runTrial(usage, options, main);
