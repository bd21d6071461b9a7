/** A campaign over generated programs: runs them seed after seed. The first program that breaks each rule is shrunk and printed. */
import { campaignOptions, ProgressLine, randomSeed } from "../lib/campaign-command.ts";
import type { Violation } from "./judge.ts";
import { formatProgram } from "./program.ts";
import { shrink } from "./shrink.ts";

interface Verdict {
  readonly violations: readonly Violation[];
  /** How much the run has exercised, by the words for each figure. */
  readonly counts: Readonly<Record<string, number>>;
  /** What has happened, as lines for people. */
  record(): readonly string[];
}

export interface Campaign<P> {
  readonly name: string;
  readonly about: string;
  draw(seed: number): P;
  simpler(program: P): Iterable<P>;
  /** With `logs`, the nodes' notes are printed. With `wanted`, the run may omit what that violation does not need. */
  run(program: P, options: { logs?: boolean; wanted?: Violation }): Promise<Verdict>;
}

function optionsOf(name: string, about: string) {
  return campaignOptions({
    command: `npm run campaign -- ${name}`,
    about,
    options: {
      seed: { default: randomSeed(), help: "the first one" },
      seeds: { default: 300, help: "how many programs are run" },
      minutes: { default: 0, help: "run for this long, instead of a number of seeds" },
      program: { default: "", help: "run a program that was printed, and show what happens" },
      "no-shrink": { default: false, help: "report failing programs without shrinking them" },
    },
    again:
      "A failure prints its seed, and a short program that fails in the same way. Repeat it with --seed N --seeds 1, or with --program.",
  });
}

export async function runCampaign<P extends object>(campaign: Campaign<P>): Promise<void> {
  const options = optionsOf(campaign.name, campaign.about);
  const passes = await (options.program === "" ? search(campaign, options) : show(campaign, options.program));
  console.log(`${campaign.name}: ${passes ? "PASS" : "FAIL"}`);
  process.exitCode = passes ? 0 : 1;
}

async function show<P>({ run }: Campaign<P>, text: string): Promise<boolean> {
  const { violations, record } = await run(JSON.parse(text.replace(/([{,])(\w+):/g, '$1"$2":')), { logs: true });
  console.log(record().join("\n"));
  for (const { rule, detail } of violations) console.log(`! ${rule}: ${detail}`);
  return violations.length === 0;
}

async function report<P extends object>({ run, simpler }: Campaign<P>, program: P, wanted: Violation): Promise<void> {
  const violationOf = async (each: P) =>
    (await run(each, { wanted })).violations.find(({ rule }) => rule === wanted.rule);
  const short = await shrink(program, simpler, async (each) => (await violationOf(each)) !== undefined);
  console.log(`  ${(await violationOf(short))?.detail}\n  --program '${formatProgram(short)}'`);
}

async function search<P extends object>(
  campaign: Campaign<P>,
  options: ReturnType<typeof optionsOf>,
): Promise<boolean> {
  const line = new ProgressLine();
  const endsAtMs = performance.now() + options.minutes * 60_000;
  const isOver = (runs: number) => (options.minutes > 0 ? performance.now() > endsAtMs : runs >= options.seeds);
  const seedsByRule = new Map<string, number[]>();
  const totals = new Map<string, number>();
  let runs = 0;
  const told = () =>
    [`${runs} programs from seed ${options.seed}`, ...Array.from(totals, ([what, sum]) => `${sum} ${what}`)].join(", ");
  for (; !isOver(runs); runs++) {
    const seed = options.seed + runs;
    const program = campaign.draw(seed);
    const { violations, counts } = await campaign.run(program, {});
    for (const [what, count] of Object.entries(counts)) totals.set(what, (totals.get(what) ?? 0) + count);
    for (const rule of new Set(violations.map((found) => found.rule))) {
      const seeds = seedsByRule.get(rule) ?? [];
      seedsByRule.set(rule, [...seeds, seed]);
      if (seeds.length > 0) continue;
      line.end();
      console.log(`seed ${seed}: ${rule}`);
      const violation = violations.find((found) => found.rule === rule)!;
      if (options["no-shrink"]) console.log(`  ${violation.detail}`);
      else await report(campaign, program, violation);
    }
    line.show(told());
  }
  line.end();
  console.log(told());
  for (const [rule, seeds] of seedsByRule)
    console.log(`  ! ${rule}: ${seeds.length} times, seeds ${seeds.slice(0, 8).join(" ")}`);
  return seedsByRule.size === 0;
}
