/** `npm run campaign -- deployments`: many versions of the marketplace's apps in a row, some of them bad, while customers trade. */
import { campaignOptions, grouped, randomSeed } from "../lib/campaign-command.ts";
import { type Fault, faults } from "./faults.ts";
import { type Deployment, deployMany } from "./run.ts";

const bad = Object.keys(faults) as Fault[];
const { versions, seed, objects, machines } = campaignOptions({
  command: "npm run campaign -- deployments",
  about: `Deploys versions of the marketplace's apps in a row while its customers trade: each takes its node over from the one before. Five of them are bad:
${bad.map((fault) => `  ${fault}: ${faults[fault]}`).join("\n")}`,
  options: {
    versions: { default: 30, help: "how many" },
    objects: { default: 0, help: "how many more the bank has in its state" },
    machines: {
      default: false,
      help: "each version on another machine than the one before, with the logs in PostgreSQL",
    },
    seed: { default: randomSeed(), help: "of the customers" },
  },
  again:
    "The last lines say how long a request waited at most, how many failed, and what the marketplace's audit found.",
});

/** Spread over the run, the first after some good ones. */
const places = new Map(bad.map((fault, i) => [Math.floor(((i + 0.7) * versions) / bad.length), fault]));
const line = ({ version, node, fault, longestMs }: Deployment): string =>
  `version ${String(version).padEnd(3)} ${node.padEnd(8)} longest wait ${String(Math.round(longestMs)).padStart(5)} ms  ${fault ?? ""}`;

console.log(`${versions} deployments, seed ${seed}`);
const result = await deployMany({
  versions,
  faults: places,
  seed,
  objects,
  machines,
  onDeployed: (deployment) => console.log(line(deployment)),
});
const { violations, requests, longestMs, deployments } = result;
const waits = deployments.map((each) => each.longestMs).sort((a, b) => a - b);
for (const violation of grouped(violations)) console.log(violation);
if (violations.length > 0) console.log(`data and output of the nodes: ${result.folder}`);
console.log(
  `${violations.length === 0 ? "PASS" : "FAIL"}: ${requests.toLocaleString("en")} requests, none waited longer than ${Math.round(longestMs)} ms (median of the deployments: ${Math.round(waits[waits.length >> 1] ?? 0)} ms), ${violations.length} failed or were found by the audit`,
);
process.exit(violations.length === 0 ? 0 : 1);
