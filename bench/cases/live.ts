/** What 1,000 live pages cost a node with 1,000 writes a second. The same node is measured with them and without, in alternation. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { pause, type Case, type CaseContext } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure, type Figure } from "../lib/figure.ts";
import { ownInstallation } from "../lib/installation.ts";
import { summarise } from "../lib/statistics.ts";

const pages = 1_000;
const perSecond = 1_000;
const sync = "fdatasync a group";
const clients = new URL("../nodes/live-clients.ts", import.meta.url);
/** How many different questions the pages ask. */
const kinds = { none: 0, same: 1, different: pages } as const;

interface Sample {
  readonly cpuShare: number;
  readonly p99Ms: number;
  readonly updatesPerSecond: number;
}

type Samples = Record<keyof typeof kinds, Sample[]>;

export const liveCase: Case = {
  name: "live",
  title: "1,000 live pages beside 1,000 writes a second",
  async run(context) {
    const samples = await measure(context);
    return [...figuresOf("same", samples), ...figuresOf("different", samples)];
  },
};

async function measure({ directory, nodeArgs, runs, full, progress }: CaseContext): Promise<Samples> {
  const module = new URL("../nodes/live-shop.ts", import.meta.url);
  const node = await Child.start({
    module,
    installation: ownInstallation(),
    args: [mkdtempSync(join(directory, "live-"))],
    nodeArgs,
  });
  const [writer, listeners] = await Promise.all([Child.start({ module: clients }), Child.start({ module: clients })]);
  const samples: Samples = { none: [], same: [], different: [] };
  // In a minute, each page also renews its request.
  const ms = full ? 60_000 : 4_000;
  try {
    const port = await node.call<number>("port");
    const counters = () => Promise.all([node.call<number>("cpuMs"), listeners.call<number>("updates")]);
    await writer.call("write", { port, perSecond, ms: 3_000 });
    for (let run = 0; run < Math.min(runs, 3); run++)
      for (const [kind, questions] of Object.entries(kinds)) {
        progress(`run ${run + 1}: ${kind}`);
        if (questions > 0) await listeners.call("open", { port, pages, questions });
        await writer.call("write", { port, perSecond, ms: 2_000 });
        const before = await counters();
        const p99Ms = await writer.call<number>("write", { port, perSecond, ms });
        const [cpuMs, updates] = (await counters()).map((count, i) => count - before[i]!);
        samples[kind as keyof Samples].push({
          cpuShare: cpuMs! / ms,
          p99Ms,
          updatesPerSecond: (updates! * 1000) / pages / ms,
        });
        await listeners.call("close");
        await pause(500);
      }
    return samples;
  } finally {
    await Promise.all([writer.stop(), listeners.stop()]);
    await node.stop();
  }
}

function figuresOf(kind: "same" | "different", samples: Samples): Figure[] {
  const values = (key: keyof Sample, of: keyof Samples = kind): number[] => samples[of].map((each) => each[key]);
  const beside = (key: keyof Sample, name: string, unit: string, bound: number): Figure =>
    figure(values(key), {
      name: `live-${kind}.${name}`,
      unit,
      better: "lower",
      sync,
      floor: { what: "without pages", value: summarise(values(key, "none")).median },
      must: { of: "ratio", bound },
    });
  return [
    beside("cpuShare", "cpu", "of a core", 2.5),
    beside("p99Ms", "p99", "ms", 4),
    figure(values("updatesPerSecond"), {
      name: `live-${kind}.updates`,
      unit: "a page and second",
      better: "higher",
      sync,
    }),
  ];
}
