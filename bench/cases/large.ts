/**
 * A heap of a million objects: memory beside plain objects, recovery from a snapshot in a fresh
 * process, and whether a turn notices how large the heap is. The heap alone: what a node adds to its recovery is in restart.ts.
 */
import { join } from "node:path";
import type { Case, CaseContext } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure, type Figure } from "../lib/figure.ts";
import { summarise } from "../lib/statistics.ts";

const large = new URL("../nodes/large.ts", import.meta.url);
const million = 1_000_000;
const thousand = 1000;
const mustBookkeepingBytes = 64;
const mustTurnRatio = 1.5;
const manyMs = 300_000;

interface Made {
  readonly plainBytes: number;
  readonly addedBytes: number;
}

interface Recovered {
  readonly ms: number;
  /** Pages of memory that the process was given meanwhile. */
  readonly newPages: number;
  readonly bytes: number;
}

export const largeCase: Case = {
  name: "large",
  title: "large: a heap of a million objects",
  async run(context) {
    const { runs, progress } = context;
    const rounds = context.full ? 200 : 50;
    const path = join(context.directory, "million");
    const [many, few] = [await start(context), await start(context)];
    const figures: Figure[] = [];
    try {
      progress("a million objects are made");
      const made = await many.call<Made>("make", million, manyMs);
      await few.call("make", thousand);
      progress("turns");
      figures.push(...(await turns(many, few, rounds, runs)));
      await many.call("snapshot", path, manyMs);
      figures.push(
        figure([made.addedBytes], {
          name: "large.bookkeeping",
          unit: "bytes/object",
          better: "lower",
          sync: "none",
          must: { of: "value", bound: mustBookkeepingBytes },
          note: `extra memory for objects of ${made.plainBytes.toFixed(0)} bytes with their strings, inside and outside of V8's heap, after a full garbage collection`,
        }),
      );
      const { bytes } = await recover(context, path, true);
      figures.push(
        figure([bytes - made.plainBytes], {
          name: "large.bookkeeping-recovered",
          unit: "bytes/object",
          better: "lower",
          sync: "none",
          must: { of: "value", bound: mustBookkeepingBytes },
          note: "the same after a recovery",
        }),
      );
    } finally {
      await Promise.all([many.stop(), few.stop()]);
    }
    figures.push(await recovery(context, path));
    return figures;
  },
};

/** Heaps of this size need more memory than Node takes by itself on small machines. */
function start({ nodeArgs }: CaseContext): Promise<Child> {
  return Child.start({ module: large, nodeArgs: ["--expose-gc", "--max-old-space-size=8192", ...nodeArgs] });
}

async function turns(many: Child, few: Child, rounds: number, runs: number): Promise<Figure[]> {
  const [inMany, inFew, anywhere, plain]: [number[], number[], number[], number[]] = [[], [], [], []];
  for (let run = 0; run <= runs; run++) {
    // The first one warms up.
    const measured = [
      await many.call<number>("turns", { rounds, few: true }),
      await few.call<number>("turns", { rounds, few: true }),
    ] as const;
    const scattered = [
      await many.call<number>("turns", { rounds, few: false }),
      await few.call<number>("plainWrites", { rounds, count: million }),
    ] as const;
    if (run === 0) continue;
    inMany.push(measured[0]);
    inFew.push(measured[1]);
    anywhere.push(scattered[0]);
    plain.push(scattered[1]);
  }
  const us = { unit: "us/turn", better: "lower", sync: "none" } as const;
  return [
    figure(inMany, {
      ...us,
      name: "large.turn",
      must: { of: "ratio", bound: mustTurnRatio },
      note: "one write in each turn, to the same few of a million objects",
      floor: { what: "in a heap of a thousand", value: summarise(inFew).median },
    }),
    figure(anywhere, {
      ...us,
      name: "large.turn-anywhere",
      note: "one write in each turn, to any of a million objects. Cache misses count, as they do for plain objects",
      floor: { what: "a write to any of a million plain objects", value: summarise(plain).median },
    }),
  ];
}

async function recovery(context: CaseContext, path: string): Promise<Figure> {
  const times: number[] = [];
  const floors: number[] = [];
  for (let run = 0; run < context.runs; run++) {
    context.progress(`recovery, run ${run + 1}`);
    const { ms, newPages } = await recover(context, path, false);
    times.push(ms);
    floors.push(await inProcess(context, (child) => child.call<number>("touch", newPages)));
  }
  return figure(times, {
    name: "large.recover",
    unit: "ms",
    better: "lower",
    sync: "none",
    floor: { what: "only touching as much memory", value: summarise(floors).median },
    note: "loaded from a snapshot in memory, in a fresh process",
  });
}

function recover(context: CaseContext, path: string, measures: boolean): Promise<Recovered> {
  return inProcess(context, (child) => child.call<Recovered>("recover", { path, count: million, measures }, manyMs));
}

async function inProcess<T>(context: CaseContext, run: (child: Child) => Promise<T>): Promise<T> {
  const child = await start(context);
  try {
    return await run(child);
  } finally {
    await child.stop();
  }
}
