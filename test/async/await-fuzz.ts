/** `npm run campaign -- await:fuzz --programs N --seed S`: random async programs, native and durable, until one differs; it is shown as small as it gets. */
import { compare, shrink } from "./compare-program.ts";
import { edits } from "./await-harness.ts";
import { cancelledJoins, compareCancelledPlan } from "./cancelling/compare-plan.ts";
import { campaignOptions, ProgressLine, randomSeed } from "../lib/campaign-command.ts";
import { comparePackageProgram } from "./package-program.ts";
import { randomProgram } from "./random-program.ts";

const { programs, seed, first, most } = campaignOptions({
  command: "npm run campaign -- await:fuzz",
  about: `Runs random async programs twice: natively, and as durable handlers whose state is written and read back after each turn. Both must do the
same, also when the text changes while functions wait, or after a turn that failed. The first program of each kind of difference is reduced and printed.
After every fourth program comes a handler with awaits in the arguments of the package's functions, in a node that is restarted in each wait.
With each program comes a tree of functions and joins that is cancelled at random moments, and compared with a model.`,
  options: {
    programs: { default: 2000, help: "how many" },
    seed: { default: randomSeed(), help: "of the programs" },
    first: { default: 0, help: "number of the first program" },
    most: { default: 5, help: "kinds of differences to print" },
  },
  again: "To repeat a failure: npm run campaign -- await:fuzz --seed SEED --first PROGRAM --programs 1.",
});
console.log(`await:fuzz: ${programs} programs, seed ${seed}`);
process.on("unhandledRejection", () => {});
const modes = ["reload", "audit", "undo", "edit", "repair"] as const;
const progress = new ProgressLine();
const kinds = new Map<string, number>();
/** Counts a difference. Returns whether it is to be printed. */
function isNewKind(kind: string): boolean {
  const known = kinds.get(kind) ?? 0;
  kinds.set(kind, known + 1);
  return known === 0 && kinds.size <= most;
}
const startedAt = performance.now();
for (let number = first; number < first + programs; number++) {
  const ofPackage = number % 4 === 0 ? await comparePackageProgram(seed + number) : undefined;
  for (const found of [ofPackage, compareCancelledPlan(seed + number)]) {
    if (found === undefined || !isNewKind(found.kind)) continue;
    progress.end();
    console.log(`\n! program ${number}: ${found.kind}\n${found.details}\n`);
  }
  const text = randomProgram(seed + number);
  const mode = modes[number % modes.length]!;
  const difference = await compare(text, mode);
  progress.show(
    `${number - first} programs, ${((number - first) / ((performance.now() - startedAt) / 1000)).toFixed(0)}/s, ${kinds.size} kinds of failures`,
  );
  if (difference === undefined || !isNewKind(difference.kind)) continue;
  const small = await shrink(text, difference.kind, mode);
  progress.end();
  console.log(
    `\n! program ${number}, ${mode}: ${difference.kind}\n${small}\n${(await compare(small, mode))?.details}\n`,
  );
}
progress.end();
for (const [kind, count] of kinds) console.log(`! ${count} x ${kind}`);
const joins = Array.from(cancelledJoins, ([kind, count]) => `${count} ${kind}`).join(", ");
console.log(
  `await:fuzz: ${kinds.size === 0 ? "PASS" : "FAIL"} ${programs} programs in ${((performance.now() - startedAt) / 1000).toFixed(0)} s, seed ${seed}; ${edits.moved} functions went on in a new text, ${edits.refused} texts were refused; plans with a cancelled join: ${joins}`,
);
process.exitCode = kinds.size === 0 ? 0 : 1;
