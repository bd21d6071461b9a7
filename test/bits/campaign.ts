/** `npm run campaign -- bits --trials 100000`: every bit of a small data directory, and some of a large one, turned over one at a time. */
import { campaignOptions, grouped, ProgressLine, randomSeed } from "../lib/campaign-command.ts";
import { generator } from "../lib/random.ts";
import { largeDirectory, smallDirectory } from "./directories.ts";
import { BitFlipper, type FlipCounts } from "./flips.ts";
import { recoverNode } from "./memory-node.ts";
import { flipOtherFiles } from "./other-files.ts";

const {
  trials,
  seed,
  "one-in": oneIn,
} = campaignOptions({
  command: "npm run campaign -- bits",
  about: `Flips the bits of data directories, one at a time: manifest, log, snapshot, key and certificate. A damaged directory must be refused with
the file and the place of the damage, or recover to exactly the same state. Tries every bit of a small directory and some of a large one.`,
  options: {
    trials: { default: 100_000, help: "bits of the large directory" },
    seed: { default: randomSeed(), help: "chooses the bits" },
    "one-in": { default: 1, help: "of the small directory, try only one bit in so many" },
  },
  again:
    "To repeat a failure, pass the seed that the last line names, with the same other options: npm run campaign -- bits --seed SEED.",
});
const startedAt = performance.now();
const random = generator(seed);
const line = new ProgressLine();
const violations: string[] = [];
console.log(`bits: seed ${seed}`);

const other = await flipOtherFiles(oneIn, 30, random);
console.log(
  `key, notes        ${other.counts.tried} bits, ${other.counts.refused} refused, ${other.counts.starts} starts`,
);
violations.push(...other.violations);

for (const ending of ["marked", "unmarked"] as const) {
  const less = smallDirectory("one less");
  const small = new BitFlipper(
    smallDirectory(ending),
    ending === "marked" ? undefined : recoverNode(less.disk, less.sizes).digest,
  );
  small.tryAll(oneIn, random, (done, of) => line.show(`small directory, ${ending}: bit ${done} of ${of}`));
  line.end();
  told(`small, ${ending}`, small.counts);
  violations.push(...small.violations);
}
const large = new BitFlipper(largeDirectory());
large.tryMany(trials, random, (done) => line.show(`large directory: ${done} of ${trials} bits`));
line.end();
told("large", large.counts);
violations.push(...large.violations);

for (const text of grouped(violations)) console.log(text);
console.log(
  `bits: ${violations.length === 0 ? "PASS" : "FAIL"} in ${((performance.now() - startedAt) / 1000).toFixed(0)} s, seed ${seed}, ${violations.length} violations`,
);
process.exitCode = violations.length === 0 ? 0 : 1;

function told(what: string, { tried, refused, same, torn }: FlipCounts): void {
  console.log(
    `${what.padEnd(17)} ${tried} bits, ${refused} refused, ${same} without effect${torn > 0 ? `, ${torn} in the last group, which looks torn` : ""}`,
  );
}
