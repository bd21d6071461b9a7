/** `npm run campaign -- programs --minutes 60`: runs generated programs, seed after seed. The first program that breaks each rule is shrunk and printed. */
import { campaignOptions, ProgressLine, randomSeed } from "../lib/campaign-command.ts";
import { drawProgram } from "./draw.ts";
import { formatEntry } from "./ledger.ts";
import { formatProgram, type Program } from "./program.ts";
import { runProgram } from "./run.ts";
import { shrink } from "./shrink.ts";

const options = campaignOptions({
  command: "npm run campaign -- programs",
  about: `Draws programs and what happens to their nodes, runs them on simulated machines, and checks the numbered guarantees by a ledger outside
of the nodes. At the end of each program all keys are erased, and nothing may be left of them.`,
  options: {
    seed: { default: randomSeed(), help: "the first one" },
    seeds: { default: 300, help: "how many programs are run" },
    minutes: { default: 0, help: "run for this long, instead of a number of seeds" },
    program: { default: "", help: "run a program that was printed, and show its ledger" },
    "no-shrink": { default: false, help: "print only the seeds of failing programs" },
  },
  again:
    "A failure prints its seed, and a short program that fails in the same way. Repeat it with --seed N --seeds 1, or with --program.",
});

const seedsByRule = new Map<string, number[]>();

async function show(program: Program): Promise<void> {
  const { violations, ledger } = await runProgram(program, { logs: true });
  console.log(ledger.entries.map(formatEntry).join("\n"));
  for (const { rule, detail } of violations) console.log(`! ${rule}: ${detail}`);
  for (const { rule } of violations) seedsByRule.set(rule, [program.seed]);
}

async function report(program: Program, rule: string): Promise<void> {
  const violationOf = async (each: Program) => (await runProgram(each)).violations.find((found) => found.rule === rule);
  const short = await shrink(program, async (each) => (await violationOf(each)) !== undefined);
  console.log(`  ${(await violationOf(short))?.detail}\n  --program '${formatProgram(short)}'`);
}

async function search(): Promise<void> {
  const line = new ProgressLine();
  const endsAtMs = performance.now() + options.minutes * 60_000;
  const isOver = (runs: number) => (options.minutes > 0 ? performance.now() > endsAtMs : runs >= options.seeds);
  let runs = 0;
  const met = { entries: 0, visits: 0, flushes: 0 };
  const told = () =>
    `${runs} programs from seed ${options.seed}, ${met.entries} entries in their ledgers, ${met.visits} visits, ${met.flushes} flushes`;
  for (; !isOver(runs); runs++) {
    const program = drawProgram(options.seed + runs);
    const { violations, ledger, visits, flushes } = await runProgram(program);
    met.entries += ledger.entries.length;
    met.visits += visits;
    met.flushes += flushes;
    for (const rule of new Set(violations.map((found) => found.rule))) {
      const seeds = seedsByRule.get(rule) ?? [];
      seedsByRule.set(rule, [...seeds, program.seed]);
      if (seeds.length > 0) continue;
      line.end();
      console.log(`seed ${program.seed}: ${rule}`);
      if (!options["no-shrink"]) await report(program, rule);
    }
    line.show(told());
  }
  line.end();
  console.log(told());
  for (const [rule, seeds] of seedsByRule)
    console.log(`  ! ${rule}: ${seeds.length} times, seeds ${seeds.slice(0, 8).join(" ")}`);
}

if (options.program === "") await search();
else await show(JSON.parse(options.program.replace(/([{,])(\w+):/g, '$1"$2":')));
console.log(seedsByRule.size === 0 ? "programs: PASS" : "programs: FAIL");
process.exitCode = seedsByRule.size === 0 ? 0 : 1;
