/** `npm run campaign -- backlog`: a year of a subscription product on real processes (year.ts). */
import { campaignOptions, grouped, ProgressLine, randomSeed, wrong } from "../lib/campaign-command.ts";
import { formatVisits } from "./small-tenant.ts";
import { layouts, runYear } from "./year.ts";

const command = "npm run campaign -- backlog";
const options = campaignOptions({
  command,
  about:
    "Runs a year of a subscription product in a heap of 128 MiB. All renewals fall due together, the provider throttles, hangs and is down, and one tenant has a bug. There are a newsletter, a changed list, an erasure, backups and kills. Each charge must reach the provider once, and a small tenant must never be refused. The layout `log` needs PostgreSQL.",
  options: {
    seed: { default: randomSeed(), help: "decides the order of the troubles, and the kills" },
    subscriptions: { default: 20_000, help: "about how many subscriptions all tenants have together" },
    tenants: { default: 1_000, help: "the number of tenants, whose sizes follow Zipf's law" },
    "month-ms": { default: 20_000, help: "the length of a month; a slower node has to catch up" },
    "awake-memory": { default: "16MB", help: "the node's option of this name", value: "SIZE" },
    layout: { default: [], help: `${layouts.join(", ")}; may be repeated; by default all of them`, value: "NAME" },
  },
  again: "The same seed brings the same troubles, but real processes never take quite the same course.",
});

const { seed, subscriptions, tenants, "month-ms": monthMs, "awake-memory": awakeMemory } = options;
const unknown = options.layout.find((name) => !layouts.some((layout) => layout === name));
if (unknown !== undefined) wrong(command, `there is no layout ${unknown}`);
if (tenants < 3 || subscriptions === 0 || monthMs < 100)
  wrong(command, "a year needs three tenants, a subscription and months of 100 ms");
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

console.log(`seed ${seed}`);
for (const layout of layouts.filter((name) => options.layout.length === 0 || options.layout.includes(name))) {
  const line = new ProgressLine();
  const beganMs = performance.now();
  const onProgress = (text: string): void => line.show(`${layout}: ${text}`);
  const report = await runYear({ layout, seed, tenants, subscriptions, monthMs, awakeMemory, onProgress });
  line.end();
  const { violations, charges, kills, counts, visits } = report;
  const seconds = Math.round((performance.now() - beganMs) / 1_000);
  console.log(`${layout}: ${charges} charges in ${seconds} s, ${kills} kills, ${violations.length} violations`);
  console.log(
    `  tries: ${Object.entries(counts)
      .map(([what, count]) => `${count} ${what}`)
      .join(", ")}`,
  );
  console.log(`  ${formatVisits(visits)}`);
  for (const violation of grouped(violations)) console.log(violation);
  if (violations.length > 0) process.exitCode = 1;
}
