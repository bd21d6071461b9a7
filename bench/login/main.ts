/** `npm run bench -- login`: what the login of the product template costs with few and with many users, in alternating rounds. */
import { cpSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { campaignOptions } from "../../test/lib/campaign-command.ts";
import { repository } from "../../test/lib/consumer-project.ts";
import { Child } from "../lib/child.ts";
import { temporaryFolder } from "../lib/harness.ts";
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
const fewUsers = 100;
const timeoutMs = 3_600_000;

for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));
const [project] = temporaryFolder(tmpdir());
cpSync(join(repository, "create-maceken/with/product"), project, { recursive: true });
mkdirSync(join(project, "node_modules"));
symlinkSync(repository, join(project, "node_modules/maceken"), "junction");
for (const name of readdirSync(join(repository, "node_modules")).filter((each) => !each.startsWith(".")))
  symlinkSync(join(repository, "node_modules", name), join(project, "node_modules", name), "junction");
const readings = new Readings();

function start(users: number): Promise<Child> {
  const environment = {
    DATA: resolve(options.keep || project, `users-${users}`),
    PORT: "0",
    SITE_URL: "http://127.0.0.1",
    LOGIN_SECRET: "this secret is only for the benchmark of MaceKen",
    BETTER_AUTH_TELEMETRY: "0",
  };
  const module = new URL("./site.ts", import.meta.url);
  return Child.start({ module, args: [project], environment, published: true, startTimeoutMs: timeoutMs });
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
    const target = load.isFirst ? undefined : { max: maxAuthenticateMs };
    for (const [at, users] of sizes.entries())
      readings.add(`${what}, with ${formatUsers(users)}`, summarise(times[at]!).median, "ms", { target });
  }
  for (const site of sites) await site.stop();
}

async function measureRestart(): Promise<void> {
  const nodes = [0, options["restart-users"]].map((users) => ({
    users,
    wallMs: [] as number[],
    cpuMs: [] as number[],
  }));
  for (const { users } of nodes) await fill(users);
  for (let round = 0; round < options.rounds; round++) {
    for (const { users, wallMs, cpuMs } of nodes) {
      const beganMs = performance.now();
      const site = await start(users);
      wallMs.push(performance.now() - beganMs);
      cpuMs.push(await site.call("startCpuMs"));
      await site.kill();
    }
  }
  for (const { users, wallMs } of nodes)
    readings.add(`a restart with ${formatUsers(users)}`, summarise(wallMs).median, "ms");
  const ratioOf = (time: "wallMs" | "cpuMs"): number =>
    summarise(nodes[1]![time]).median / summarise(nodes[0]![time]).median;
  readings.add("their ratio", ratioOf("wallMs"), "", { target: { max: 1.5 } });
  readings.add("the ratio of their processor times", ratioOf("cpuMs"), "");
}

if (options.only !== "authenticate") await measureRestart();
if (options.only !== "restart") await measureAuthenticate();
readings.save(options.save);
