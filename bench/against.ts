/** `npm run bench -- --against COMMIT`: whether this tree is slower than that commit. The measuring programs are this tree's for both. */
import type { Case } from "./lib/case.ts";
import { temporaryFolder } from "./lib/harness.ts";
import { installPair } from "./lib/installation.ts";
import { describeMachine, type Machine } from "./lib/machine.ts";
import type { Progress } from "./lib/progress.ts";
import { aligned, inWords, round } from "./lib/report.ts";
import { versus, type VersusFigure } from "./lib/versus.ts";

export const usualCases = ["bounce-1000", "counter-client", "counter-http", "effects"];

export interface AgainstResults {
  readonly against: string;
  readonly at: string;
  readonly machine: Machine;
  readonly seconds: number;
  readonly verdict: VersusFigure["verdict"];
  readonly figures: readonly VersusFigure[];
}

export interface AgainstOptions {
  readonly commit: string;
  readonly cases: readonly Case[];
  readonly rounds: number;
  /** Where the measured disk is. */
  readonly directory: string;
  readonly progress: Progress;
}

export async function against({ commit, cases, rounds, directory, progress }: AgainstOptions): Promise<AgainstResults> {
  const [data, clean] = temporaryFolder(directory);
  try {
    progress.begin(`building ${commit}`, 0, cases.length);
    const { hash, ...installations } = await installPair(commit);
    const startedAt = performance.now();
    const machine = describeMachine(data);
    const figures: VersusFigure[] = [];
    for (const [i, each] of cases.entries()) {
      progress.begin(each.name, i + 1, cases.length);
      figures.push(
        ...(await versus(each, { installations, rounds, directory: data, progress: (what) => progress.step(what) })),
      );
    }
    const verdicts = new Set(figures.map(({ verdict }) => verdict));
    return {
      against: hash,
      at: new Date().toISOString(),
      machine,
      seconds: Math.round((performance.now() - startedAt) / 1000),
      verdict: verdicts.has("slower") ? "slower" : verdicts.has("unclear") ? "unclear" : "no slower",
      figures,
    };
  } finally {
    progress.end();
    clean();
  }
}

/** The cells of a table, with its headings first. */
function comparisonOf({ against, figures }: AgainstResults): string[][] {
  return [
    ["figure", against.slice(0, 10), "this tree", "unit", "times worse", "in each round", ""],
    ...figures.map((each) => [
      each.name,
      round(each.old),
      round(each.new),
      each.unit,
      each.ratio.toFixed(3),
      `${Math.min(...each.rounds).toFixed(2)} .. ${Math.max(...each.rounds).toFixed(2)}`,
      each.verdict === "no slower" ? "" : each.verdict,
    ]),
  ];
}

export function reportOf(results: AgainstResults): string {
  const { against, machine, seconds, verdict, figures } = results;
  const commit = against.slice(0, 10);
  const [headings, ...rows] = comparisonOf(results);
  const table = aligned(headings!, rows, [1, 2, 4]);
  const named = figures.filter((each) => each.verdict === verdict).map(({ name }) => name);
  const words = {
    "no slower": `no slower than ${commit}: every figure is within 5 %`,
    slower: `SLOWER than ${commit}: ${named.join(", ")}`,
    unclear: `no slower than ${commit}, as far as can be seen: ${named.join(", ")} differed too much from round to round`,
  };
  return `${seconds} s on ${inWords(machine)}\n\n${table}\n\n${words[verdict]}`;
}
