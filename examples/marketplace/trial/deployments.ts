/**
 * For `--with-deployments`: the bank's message `hold` gets a currency, and both teams deploy and roll back that change
 * in the wrong order. No operator helps, so the refused bids have to go on by themselves.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Fleet } from "../../lib/fleet.ts";
import { DeployedFile, type Edit, holdFailures } from "./deployed-file.ts";
import { readMetric } from "./figures.ts";

const importZod: Edit = ["import { app,", 'import { z } from "zod";\nimport { app,'];
const holdSchema = "hold: { args: [account, cents";
const requireCurrency: Edit = [holdSchema, `${holdSchema}, z.literal("EUR")`];
const allowCurrency: Edit = [holdSchema, `${holdSchema}, z.literal("EUR").optional()`];
const sendCurrency: Edit = ["hold(bidder, cents)", 'hold(bidder, cents, "EUR")'];

interface Deployment {
  readonly what: string;
  readonly node: "bank" | "auction";
  readonly edits: readonly Edit[];
  /** Whether bids are held afterwards. */
  readonly holdsBids: boolean;
}

const plan: readonly Deployment[] = [
  {
    what: "the bank requires a currency too early",
    node: "bank",
    edits: [importZod, requireCurrency],
    holdsBids: true,
  },
  { what: "the bank rolls back", node: "bank", edits: [], holdsBids: false },
  {
    what: "the house sends a currency too early",
    node: "auction",
    edits: [holdFailures, sendCurrency],
    holdsBids: true,
  },
  // The held bids keep the arguments that they have sent.
  { what: "the house rolls back", node: "auction", edits: [holdFailures], holdsBids: true },
  { what: "the bank accepts both versions", node: "bank", edits: [importZod, allowCurrency], holdsBids: false },
];
const deploymentTimeoutMs = 120_000;

export class Deployments {
  /** How many deployments have had their expected result. */
  done = 0;
  readonly incidents: string[] = [];
  readonly files = {
    bank: new DeployedFile("bank/bank.ts"),
    auction: new DeployedFile("auction/auction.ts", holdFailures),
  };

  /** Spreads the deployments over `seconds`. It takes longer if their results are slow to show. */
  async run(fleet: Fleet, seconds: number, announce: (what: string) => void): Promise<void> {
    const pauseMs = (seconds * 1_000) / (plan.length + 1);
    await sleep(pauseMs);
    for (const deployment of plan) {
      announce(deployment.what);
      await Promise.all([this.#deploy(fleet, deployment), sleep(pauseMs)]);
      if (this.incidents.length > 0) return;
      this.done++;
    }
  }

  async #deploy(fleet: Fleet, { what, node: name, edits, holdsBids }: Deployment): Promise<void> {
    const node = fleet.node(name);
    const { restarts } = node;
    this.files[name].write(...edits);
    node.kill();
    for (const until = performance.now() + deploymentTimeoutMs; performance.now() < until; await sleep(100)) {
      if (node.restarts === restarts || !node.ready) continue;
      const held = await readMetric(fleet.node("auction"), "maceken_dead_letters");
      if (held !== undefined && (holdsBids ? held > 0 : held === 0)) return;
    }
    this.incidents.push(`${what}, but ${holdsBids ? "no bid is held" : "the held bids do not go on"}`);
  }
}
