/**
 * `npm run bench -- page`: bench/published/results.md, the plots of other systems, and the figures in other pages (passages.ts), from the
 * JSON files that are committed in bench/published. Measures nothing.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { TopLevelSpec } from "vega-lite";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { svgOf } from "./lib/plot.ts";
import { roughly } from "./lib/report.ts";
import { benchmarks, compared, readCommitted, resultsPage } from "./lib/results-page.ts";
import { passagesOf, withPassage } from "./passages.ts";
import { medianOf } from "./peers/results.ts";

campaignOptions({
  command: "npm run bench -- page",
  about:
    "Writes bench/published/results.md, its plots, and the figures in README.md and other pages, from the committed results. Measures nothing.",
  options: {},
  again: "New results come from `npm run bench -- publish`.",
});

const committed = readCommitted();
const { peers } = committed;

for (const [name, workload] of Object.entries(compared))
  writeFileSync(new URL(`peers-${name}.svg`, benchmarks), await svgOf(barsOf(workload)));
const page = new URL("results.md", benchmarks);
writeFileSync(page, resultsPage(committed));
console.log(`written: ${fileURLToPath(page)}`);
const passages = passagesOf(committed);
for (const path of new Set(passages.map((passage) => passage.path))) {
  const file = new URL(`../${path}`, import.meta.url);
  const inFile = passages.filter((passage) => passage.path === path);
  writeFileSync(file, inFile.reduce(withPassage, readFileSync(file, "utf8")));
  console.log(`written: ${fileURLToPath(file)}`);
}
process.exit(0);

function barsOf(workload: string): TopLevelSpec {
  const values = peers.systems
    .map(({ name, title }) => ({ title, perSecond: medianOf(peers, name, workload), own: name === "maceken" }))
    .filter(({ perSecond }) => Number.isFinite(perSecond))
    .sort((a, b) => b.perSecond - a.perSecond);
  const y = { field: "title", type: "nominal", title: null, sort: values.map(({ title }) => title) } as const;
  return {
    width: 420,
    height: { step: 26 },
    data: { values: values.map((each) => ({ ...each, label: roughly(each.perSecond) })) },
    encoding: {
      y,
      x: { field: "perSecond", type: "quantitative", title: "a second", axis: { format: "~s", tickCount: 5 } },
    },
    layer: [
      {
        mark: { type: "bar" },
        encoding: {
          color: {
            field: "own",
            type: "nominal",
            legend: null,
            scale: { domain: [true, false], range: ["#0072b2", "#b0b0b0"] },
          },
        },
      },
      { mark: { type: "text", align: "left", dx: 4 }, encoding: { text: { field: "label" } } },
    ],
  };
}
