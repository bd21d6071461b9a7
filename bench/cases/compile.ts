/**
 * How fast the compiler is when its cache knows nothing: the first time a program is started. Large libraries as they are published,
 * without source maps, and this project's own TypeScript with them, as the loader asks for it. Loading the compiler is not counted;
 * what a start with a warm cache costs is start.ts.
 */
import type { Case } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure } from "../lib/figure.ts";
import type { Pass } from "../nodes/compile.ts";

export const compileCase: Case = {
  name: "compile",
  title: "compiler: lines a second, nothing cached",
  async run({ runs, nodeArgs, progress }) {
    const passes: Pass[] = [];
    for (let run = 0; run < runs; run++) {
      progress(`run ${run + 1} of ${runs}`);
      const child = await Child.start({ module: new URL("../nodes/compile.ts", import.meta.url), nodeArgs });
      try {
        passes.push(await child.call<Pass>("pass"));
      } finally {
        await child.stop();
      }
    }
    const perSecond = passes.map(({ lines, ms }) => (lines * 1000) / ms);
    const lines = { unit: "lines/s", better: "higher", sync: "none" } as const;
    return [
      figure(perSecond, {
        ...lines,
        name: "compile.lines",
        note: `${passes[0]!.lines} lines in a fresh process`,
      }),
      figure(
        passes.map(({ ownLines, ownMs }) => (ownLines * 1000) / ownMs),
        {
          ...lines,
          name: "compile.lines-typescript",
          note: `the ${passes[0]!.ownLines} lines of TypeScript among them, in many files, with source maps`,
        },
      ),
    ];
  },
};
