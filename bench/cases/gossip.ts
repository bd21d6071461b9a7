/** How large a world the simulator carries: gossip broadcast, in which every node must deliver every message. */
import type { Case } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure } from "../lib/figure.ts";
import type { GossipFigures } from "../lib/gossip-world.ts";

const ownBuild = ["--import", new URL("../../scripts/register.mjs", import.meta.url).href];
const broadcasts = 100;
const withinMs = 30 * 60_000;

export const gossipCase: Case = {
  name: "gossip",
  title: "simulation: a hundred broadcasts among many nodes",
  async run({ full, nodeArgs, progress }) {
    const nodes = full ? 10_000 : 500;
    const measure = async (disks: "simulated" | "none"): Promise<GossipFigures> => {
      progress(`${nodes} nodes, disks ${disks}`);
      // Most of what a step makes is garbage after it: a larger young generation halves its collection.
      const child = await Child.start({
        module: new URL("../nodes/gossip.ts", import.meta.url),
        nodeArgs: ["--max-semi-space-size=64", "--max-old-space-size=16000", ...ownBuild, ...nodeArgs],
      });
      try {
        return await child.call("gossip", [nodes, broadcasts, disks], withinMs);
      } finally {
        await child.stop();
      }
    };
    const bare = await measure("none");
    const logged = await measure("simulated");
    const lower = { better: "lower", unit: "s" } as const;
    return [
      figure([bare.seconds], {
        name: `gossip-${nodes}.seconds`,
        ...lower,
        sync: "none",
        note: `${bare.turns} turns, ${Math.round(bare.simulatedMs / 1000)} simulated s; every turn is durable at once`,
      }),
      figure([logged.seconds], {
        name: `gossip-${nodes}.seconds-logged`,
        ...lower,
        sync: "simulated",
        note: `${logged.turns} turns; the same with a log and a disk for each node`,
      }),
      figure([bare.peakBytes / nodes / 1024], {
        name: `gossip-${nodes}.memory`,
        unit: "KiB/node",
        better: "lower",
        sync: "none",
        note: "of the whole process at its peak, Node included",
      }),
    ];
  },
};
