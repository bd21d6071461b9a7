/**
 * `npm run bench -- next`: what MaceKen adds to the first request of a Next.js application when nothing is cached. The application is the shop of
 * examples/frameworks/next, also with six libraries on its server. The floor is the same pages with the orders in a plain array. The two take turns.
 */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../test/lib/free-ports.ts";
import { NextProject } from "../../test/builds/next-project.ts";
import { campaignOptions } from "../../test/lib/campaign-command.ts";
import { removeDirectory, repository, writeFiles } from "../../test/lib/consumer-project.ts";
import { Readings, saveOption } from "../lib/readings.ts";
import { round } from "../lib/report.ts";
import { summarise } from "../lib/statistics.ts";

const options = campaignOptions({
  command: "npm run bench -- next",
  about: "Measures the time from the start of Next.js to its first page, with MaceKen and without.",
  options: {
    runs: { default: 5, help: "starts of each kind" },
    libraries: { default: false, help: "the server also imports six libraries" },
    built: { default: false, help: "next start after next build, instead of next dev with an empty cache" },
    webpack: { default: false, help: "instead of Turbopack" },
    save: saveOption,
  },
  again: "The figures are medians. A busy machine says little about wall time.",
});

const readings = new Readings();
const libraries = ["zod", "lodash", "luxon", "immer", "decimal.js", "valibot"];

const withoutMaceken = {
  "next.config.ts": "export default {};\n",
  "lib/shop.ts": `export interface Order { id: number; user: string; item: string; state: string }
export const orders: Order[] = [];`,
  "lib/node.ts": `import { currentUser } from "./login";
import { orders } from "./shop";
export const node = {
  started: async () => {},
  client: (_: string, { user }: { user: string }) => ({ mine: async () => orders.filter((each) => each.user === user) }),
  fetch: async (_: Request) => Response.json(await currentUser()),
};`,
  "app/actions.ts": `"use server";
import { orders } from "../lib/shop";
export async function cancel(id: number): Promise<void> { orders[id - 1]!.state = "cancelled"; }`,
  "app/orders.tsx": `"use client";
import type { Order } from "../lib/shop";
import { cancel } from "./actions";
export function Orders({ first }: { first: Order[] }) {
  return <><button type="button">Order tea</button>{first.map(({ id, item }) => <p key={id} onClick={() => cancel(id)}>{item}</p>)}</>;
}`,
};

async function prepare(project: NextProject): Promise<void> {
  if (options.libraries) {
    for (const name of libraries)
      cpSync(join(repository, "node_modules", name), join(project.folder, "node_modules", name), { recursive: true });
    const imports = libraries.map((name, i) => `import * as library${i} from "${name}";\n`).join("");
    const use = `Object.assign(globalThis, { libraries: [${libraries.map((_, i) => `library${i}`)}] });\n`;
    writeFiles(project.folder, { "lib/libraries.js": imports + use });
    project.edit("app/page.tsx", "import", 'import "../lib/libraries.js";\nimport');
  }
  if (options.built) await project.build(...bundler);
}

/** Milliseconds from the start of the process to the page of a user who is logged in, for which the node is asked. */
async function firstPage(project: NextProject): Promise<number> {
  if (!options.built) removeDirectory(join(project.folder, ".next"));
  const port = await freePort();
  const command = options.built ? ["start"] : ["dev", ...bundler];
  const startedAt = performance.now();
  await project.serve(port, [project.next, ...command, "-H", "127.0.0.1"]);
  const page = await (await fetch(`http://127.0.0.1:${port}/`, { headers: { cookie: "user=ann" } })).text();
  const ms = performance.now() - startedAt;
  await project.kill();
  if (!page.includes("Order tea")) throw new Error(`this is not the shop: ${project.said}`);
  return ms;
}

const bundler = options.webpack ? ["--webpack"] : [];
const example = join(repository, "examples/frameworks/next");
await using shop = new NextProject("bench", example);
await using plain = new NextProject("bench", example);
writeFiles(plain.folder, withoutMaceken);
const ways = [
  { name: "without MaceKen", project: plain, times: [] as number[] },
  { name: "with MaceKen", project: shop, times: [] as number[] },
];
for (const { project } of ways) {
  await prepare(project);
  // Reads the files from the disk, and creates the node.
  await firstPage(project);
}
for (let run = 0; run < options.runs; run++)
  for (const { project, times } of ways) times.push(await firstPage(project));

console.log(`medians of ${options.runs} runs, Node ${process.version}`);
const [without, withMaceken] = ways.map(({ name, times }) => {
  const { median, min, max } = summarise(times);
  readings.add(`the first page ${name}`, median / 1_000, "s", {
    note: `${round(min / 1_000)} to ${round(max / 1_000)}`,
  });
  return median;
});
readings.add("their ratio", withMaceken! / without!, "");
readings.save(options.save);
