/**
 * `npm run campaign -- failovers`: the marketplace trades with its logs in PostgreSQL while its nodes are killed, and in the middle the database's primary is
 * killed too. Its replica is promoted and gets a replica of its own. The marketplace's own audit decides. Each run has a database of its own.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { campaignOptions, randomSeed } from "../lib/campaign-command.ts";
import { freePorts } from "../lib/free-ports.ts";
import { createPair, replicate } from "../lib/postgres.ts";

const marketplace = fileURLToPath(new URL("../../examples/marketplace/main.ts", import.meta.url));

const { runs, seconds, seed } = campaignOptions({
  command: "npm run campaign -- failovers",
  about:
    "Runs the marketplace with its logs in PostgreSQL, while its nodes and the primary of the database are killed, and audits it.",
  options: {
    runs: { default: 10, help: "how many times" },
    seconds: { default: 20, help: "how long each time" },
    seed: { default: randomSeed(), help: "of the first run; each further one adds 1" },
  },
  again: "A failed run is repeated with its seed and --runs 1.",
});

let failed = 0;
for (let run = 0; run < runs; run++) {
  const { primary, replica, url } = await createPair();
  const [third] = (await freePorts(1)) as [number];
  const log = url.replace(/\/postgres$/, `,127.0.0.1:${third}/postgres`);
  const args = ["--seconds", String(seconds), "--seed", String(seed + run), "--log", log];
  const child = spawn(process.execPath, [...process.execArgv, marketplace, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let output = "";
  child.stdout.on("data", (text: Buffer) => (output += text.toString()));
  const ended = once(child, "exit") as Promise<[number | null]>;
  await Promise.race([ended, delay((seconds * 1000) / 2)]);
  await primary.stop("immediate");
  replica.promote();
  const next = await replicate(replica, {}, third);
  const [code] = await ended;
  if (code !== 0) {
    failed++;
    console.log(output);
  }
  console.log(`run ${run + 1}, seed ${seed + run}: ${output.trimEnd().split("\n").at(-1)}`);
  await Promise.all([primary, replica, next].map((server) => server.remove()));
}
console.log(failed === 0 ? `PASS: ${runs} runs` : `FAIL: ${failed} of ${runs} runs`);
process.exit(failed === 0 ? 0 : 1);
