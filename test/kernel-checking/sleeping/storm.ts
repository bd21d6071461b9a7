/** Random scenarios for storms of crashes in which keys sleep: two banks with random orders, sweeps, flushes and merges. */
import { seededChance } from "#maceken/sim/time/choices.js";
import { mesh, oneByOne, type Scenario, type SleepScript, type TellerStep } from "../scenario.ts";
import { stormScenario } from "../storm.ts";
import { BankModel, type BankOrder } from "./bank-model.ts";

type Below = (options: number) => number;

const ids = ["ann", "bob", "cy", "di", "ed"];
const handles = [...ids, "x", "y"];
const upkeep = ["sweep", "sweep", "sweep", "flush", "compact", "wait"] as const;

export function sleepingStormScenario(seed: number): Scenario {
  const below = seededChance(seed * 3 + 1);
  const sleep: SleepScript = {
    sweeps: below(2) === 0 ? "always" : "on request",
    hasSlowReads: below(3) === 0,
    tellers: ["first", "second"].map((bank) => ({ node: "a", bank, steps: drawSteps(below) })),
  };
  const name = `sleeping: storm ${seed}`;
  // The banks then share their node with a worker that talks to other nodes.
  if (below(4) === 0) return { ...stormScenario(seed), name, sleep };
  const limits = {
    ...oneByOne,
    turnsPerStep: below(3) === 0 ? 3 : 1,
    watchedInputs: below(3) * 3,
    ...(below(3) === 0 ? { awakeBytes: 12_000 } : {}),
  };
  return {
    name,
    nodes: mesh("a", { limits, ...(below(4) > 0 ? { snapshotEvery: 3 + below(12) } : {}) }),
    clients: [],
    sleep,
    badDisk: below(4) === 0,
    ...(below(2) === 0 ? { slowDisk: (["all", "sorted-", "snapshot-", "log-"] as const)[below(4)]! } : {}),
    ...(below(2) === 0 ? { sliceEveryMs: 3 } : {}),
    quietMs: 2_000,
  };
}

function drawSteps(below: Below): TellerStep[] {
  const model = new BankModel();
  const steps: TellerStep[] = [];
  const count = 8 + below(10);
  for (let index = 0; index < count; index++) {
    const order = drawOrder(below, model.accountIds, index);
    model.apply(order);
    steps.push(order);
    if (below(6) === 0) steps.push({ kind: "repeat", back: 1 + below(index + 1) });
    if (below(2) === 0) steps.push({ kind: upkeep[below(upkeep.length)]! });
  }
  return steps;
}

/** Except for `open`, the order's account exists. */
function drawOrder(below: Below, existing: readonly string[], index: number): BankOrder {
  const pick = (items: readonly string[]): string => items[below(items.length)]!;
  const choice = existing.length < 2 ? 0 : below(24);
  if (choice < 5) return { kind: "open", account: pick(ids), handle: pick(handles), amount: 20 + below(170) };
  const account = pick(existing);
  if (choice < 13) {
    const payees = ids.filter((id) => id !== account && below(2) === 0);
    return { kind: "pay", account, payees, amount: 1 + below(60) };
  }
  if (choice < 15) return { kind: "rename", account, handle: pick(handles) };
  if (choice < 20) return { kind: "bill", account, bill: `bill${index}`, afterMs: below(150) };
  if (choice < 23) return { kind: "close", account, how: below(2) === 0 ? "end" : "erase" };
  return { kind: "dissolve" };
}
