/** `npm run bench -- login`: what the login of the product template costs with few and with many users, in alternating rounds. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync } from "node:fs";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { campaignOptions } from "../../test/lib/campaign-command.ts";
import { Child } from "../lib/child.ts";
import { ownInstallation } from "../lib/installation.ts";
import { residentBytesOf } from "../lib/process-usage.ts";
import { Readings, saveOption } from "../lib/readings.ts";
import { summarise } from "../lib/statistics.ts";
import type { Requests } from "./site.ts";

const options = campaignOptions({
  command: "npm run bench -- login",
  about: "Measures `authenticate` of the product template, and its restart after a kill, with few and with many users.",
  options: {
    only: { default: "", help: "measures only authenticate or restart", value: "NAME" },
    users: { default: 100_000, help: "the users for `authenticate`, beside a node with 100" },
    "restart-users": { default: 10_000, help: "the users for the restart, beside a node with none" },
    rounds: { default: 5, help: "how often each is measured" },
    keep: { default: "", help: "keeps the filled data here, for later runs within a week", value: "DIRECTORY" },
    save: saveOption,
  },
  again: "The first requests choose other users in each run.",
});

/** Three times the 0.06 ms of the template's own login in 0.6.0. */
const maxAuthenticateMs = 0.18;
/** Fewer rounds are too uneven for a limit. */
const isJudged = options.rounds >= 3;
const fewUsers = 100;
/** A node puts off some work of its start for a second. */
const settleMs = 2_000;
const timeoutMs = 3_600_000;

for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));
const installation = ownInstallation();
const project = mkdtempSync(join(installation.folder, "product-"));
cpSync(join(installation.folder, "node_modules/maceken/create-maceken/with/product"), project, { recursive: true });
const { scripts, dependencies } = JSON.parse(readFileSync(join(project, "package.json"), "utf8"));
installation.add(Object.keys(dependencies));
execFileSync("npm", ["run", "build"], { ...installation.spawnOptions(), cwd: project });
const readings = new Readings();
const mailProvider = createServer((_request, response) => response.end())
  .listen(0, "127.0.0.1")
  .unref();
await once(mailProvider, "listening");
const mailUrl = `http://127.0.0.1:${(mailProvider.address() as AddressInfo).port}`;

function environmentFor(users: number): Record<string, string> {
  return {
    DATA: resolve(options.keep || project, `users-${users}`),
    PORT: "0",
    SITE_URL: "http://127.0.0.1",
    LOGIN_SECRET: "this secret is only for the benchmark of MaceKen",
    MAIL_URL: mailUrl,
    BETTER_AUTH_TELEMETRY: "0",
  };
}

/** Starts the server with commands that fill it and time `authenticate`. */
function start(users: number): Promise<Child> {
  const environment = environmentFor(users);
  const module = new URL("./site.ts", import.meta.url);
  return Child.start({ module, args: [project], environment, installation, startTimeoutMs: timeoutMs });
}

/** Ends with a kill, so that the next start has to recover. */
async function fill(users: number): Promise<void> {
  const site = await start(users);
  await site.call("fill", users, timeoutMs);
  await site.kill();
}

const formatUsers = (users: number): string => `${users.toLocaleString("en")} users`;

async function measureAuthenticate(): Promise<void> {
  const sizes = [fewUsers, options.users];
  for (const users of sizes) await fill(users);
  const sites = await Promise.all(sizes.map(start));
  const loads: Record<string, Omit<Requests, "users">> = {
    "`authenticate` of 100 active users": { active: fewUsers, count: 10_000 },
    "a user's first `authenticate` in a minute": { active: 200, count: 200, isFirst: true },
  };
  for (const [what, load] of Object.entries(loads)) {
    const times = sizes.map((): number[] => []);
    for (let round = 0; round < options.rounds; round++)
      for (const [at, users] of sizes.entries()) times[at]!.push(await sites[at]!.call("measure", { ...load, users }));
    const limit = load.isFirst || !isJudged ? undefined : { max: maxAuthenticateMs };
    for (const [at, users] of sizes.entries())
      readings.add(`${what}, with ${formatUsers(users)}`, summarise(times[at]!).median, "ms", { limit });
  }
  for (const site of sites) await site.stop();
}

/** Runs the template's own start command until the server has sent its page, and kills it. */
async function restart(users: number): Promise<{ ms: number; mebibytes: number }> {
  const [program, ...args] = scripts.start.split(" ");
  assert.equal(program, "node");
  const beganMs = performance.now();
  const server = installation.startNode(args, { cwd: project, env: environmentFor(users) });
  const [, port] = await server.until(/localhost:(\d+)\n/);
  const response = await fetch(`http://127.0.0.1:${port}/page.js`);
  assert.equal(response.status, 200, await response.text());
  const ms = performance.now() - beganMs;
  await delay(settleMs);
  const mebibytes = residentBytesOf([server.child.pid!]) / 2 ** 20;
  await server.kill("SIGKILL");
  return { ms, mebibytes };
}

async function measureRestart(): Promise<void> {
  const sites = [0, options["restart-users"]].map((users) => ({ users, times: [] as number[], sizes: [] as number[] }));
  for (const { users } of sites) await fill(users);
  // The first start fills the compiler's caches.
  await restart(0);
  for (let round = 0; round < options.rounds; round++)
    for (const { users, times, sizes } of sites) {
      const { ms, mebibytes } = await restart(users);
      times.push(ms);
      sizes.push(mebibytes);
    }
  for (const { users, times, sizes } of sites) {
    readings.addMedian("a restart", times, "ms", { column: formatUsers(users) });
    readings.addMedian("memory", sizes, "MiB", { column: formatUsers(users) });
  }
  const ratios = sites[1]!.times.map((ms, round) => ms / sites[0]!.times[round]!);
  readings.addMedian("the ratio of the restarts", ratios, "", { limit: isJudged ? { max: 3 } : undefined });
}

if (options.only !== "authenticate") await measureRestart();
if (options.only !== "restart") await measureAuthenticate();
process.exitCode = readings.finish(options.save);
