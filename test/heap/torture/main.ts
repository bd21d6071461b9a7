/** `npm run campaign -- heap:torture --programs 100000 --seed 7`: random programs on every core, and real libraries, on the heap and on plain objects. */
import { availableParallelism } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { campaignOptions, ProgressLine, randomSeed, wrong } from "../../lib/campaign-command.ts";
import { proofs, typescriptFolders } from "../../third-party/proofs.ts";
import { emitBothWays } from "../../third-party/typescript.ts";
import { runCampaign } from "./campaign.ts";
import { features as allFeatures, readFeatures } from "./features.ts";
import { findMutant, mutants } from "./mutants.ts";

const command = "npm run campaign -- heap:torture";
const { programs, seed, first, workers, features, trials, ...only } = campaignOptions({
  command,
  about: `Runs random programs twice, compiled on a persistent heap and as they are on plain objects, with errors, crashes and snapshots between
turns, and compares everything that they can see. Then does the same with real libraries (test/third-party/).`,
  options: {
    programs: { default: 20_000, help: "how many" },
    seed: { default: randomSeed(), help: "of the programs" },
    first: { default: 0, help: "number of the first program" },
    workers: { default: availableParallelism(), help: "processes" },
    features: {
      default: "",
      help: `switches features of the language on or off: ${Object.keys(allFeatures).join(", ")}`,
      value: "+NAME,-NAME",
    },
    mutants: { default: false, help: "plant faults instead: each must be found" },
    libraries: { default: false, help: "only the libraries" },
    trials: { default: 0, help: "at most so many for each library; 0: its full number" },
  },
  again: `To repeat a failure: ${command} --seed SEED --first PROGRAM --programs 1.`,
});
try {
  readFeatures(features);
} catch (error) {
  wrong(command, (error as Error).message);
}
const startedAt = performance.now();
const line = new ProgressLine();
const isFine = only.mutants
  ? await mutantsAreFound()
  : only.libraries
    ? await librariesBehave()
    : (await programsBehave()) && (await librariesBehave());
process.exitCode = isFine ? 0 : 1;

async function programsBehave(): Promise<boolean> {
  console.log(`heap:torture: ${programs} programs, seed ${seed}, ${workers} workers`);
  const { done, failures, broken } = await runCampaign({
    seed,
    first,
    programs,
    workers,
    features,
    progress(count, failed) {
      const rate = count / seconds();
      line.show(
        `${count} of ${programs} programs, ${rate.toFixed(0)}/s, ${failed} failures, ${Math.ceil((programs - count) / Math.max(rate, 1))} s left`,
      );
    },
  });
  line.end();
  const kinds = new Map<string, number[]>();
  for (const { kind, program } of failures) kinds.set(kind, [...(kinds.get(kind) ?? []), program]);
  for (const [kind, numbers] of kinds)
    console.log(
      `! ${numbers.length} x ${kind}: programs ${numbers.slice(0, 8).join(", ")}\n${failures.find((each) => each.kind === kind && each.text !== undefined)?.text ?? ""}\n`,
    );
  for (const text of broken) console.log(`! ${text}`);
  const passed = failures.length === 0 && broken.length === 0 && done === programs;
  console.log(
    `heap:torture: ${passed ? "PASS" : "FAIL"} ${done} programs in ${seconds().toFixed(0)} s, seed ${seed}, ${failures.length} failures`,
  );
  return passed;
}

async function librariesBehave(): Promise<boolean> {
  let passed = true;
  for (const { library, large, run } of proofs) {
    const count = trials === 0 ? large : Math.min(large, trials);
    const { kept, refused, differences } = run({
      seed,
      trials: count,
      progress: (done) => line.show(`${library}: ${done} of ${count} trials`),
    });
    line.end();
    for (const text of differences) console.log(`! ${library}: ${text}`);
    console.log(
      `heap:torture: ${differences.length === 0 ? "PASS" : "FAIL"} ${library}, ${count} trials, seed ${seed}, ${kept} turns kept, ${refused} refused`,
    );
    passed &&= differences.length === 0;
  }
  const { plain, compiled } = await emitBothWays(typescriptFolders.large);
  const isSame = compiled.isCompiled && isDeepStrictEqual({ ...compiled, isCompiled: false }, plain);
  console.log(
    `heap:torture: ${isSame ? "PASS" : "FAIL"} the TypeScript compiler over ${plain.sources} sources: ${plain.files} files, ${plain.bytes} characters, ${plain.messages.length} messages, digest ${plain.digest.slice(0, 12)} and ${compiled.digest.slice(0, 12)}`,
  );
  return passed && isSame;
}

async function mutantsAreFound(): Promise<boolean> {
  let missed = 0;
  for (const [at, mutant] of mutants.entries()) {
    line.show(`${at + 1} of ${mutants.length}: ${mutant.name}`);
    const found = await findMutant(mutant, programs, workers);
    line.end();
    if (found === undefined) missed++;
    console.log(
      `${found === undefined ? "NOT FOUND" : `found by program ${found.program}`.padEnd(24)} ${mutant.name}${found === undefined ? "" : `: ${found.kind}`}`,
    );
  }
  console.log(
    `heap:torture: ${missed === 0 ? "PASS" : "FAIL"} ${mutants.length - missed} of ${mutants.length} planted faults found in ${seconds().toFixed(0)} s`,
  );
  return missed === 0;
}

function seconds(): number {
  return (performance.now() - startedAt) / 1000;
}
