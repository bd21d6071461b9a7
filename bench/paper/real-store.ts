/** The hash table on processes (examples/kv): requests at a steady pace over HTTP, while processes get SIGKILL at the times of a plan. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { client } from "maceken";
import type { HashTable } from "maceken/services";
import { Fleet } from "../../examples/lib/fleet.ts";
import { nodes as names } from "../../examples/kv/store.ts";
import { killsOf, type Answered, type RequestPlan } from "./requests.ts";

const startMs = 60_000;
/** Who is not answered for so long never is: nodes are back within two seconds. */
const deadlineMs = 15_000;

export async function realRequests(plan: RequestPlan, directory: string): Promise<Answered[]> {
  const { durationMs, values, hasKen } = plan;
  const fleet = await Fleet.prepare({
    folder: mkdtempSync(join(directory, "store-")),
    apps: Object.fromEntries(names.map((name) => [name, new URL("../../examples/kv/store.ts", import.meta.url)])),
    flags: hasKen ? [] : ["--without-durability"],
  });
  const stop = (): void => fleet.stop();
  process.once("exit", stop);
  try {
    if (!(await fleet.start(startMs))) throw new Error("the nodes did not start");
    const stores = fleet.nodes.map(({ http }) => client<HashTable>(`${http}/store`, { deadlineMs }));
    const begun = performance.now();
    const answered: Answered[] = [];
    const ask = async (request: () => Promise<unknown>, isRight: (answer: unknown) => boolean): Promise<void> => {
      const askedAt = performance.now();
      const right = await request().then(isRight, () => false);
      answered.push({ askedAtMs: askedAt - begun, tookMs: performance.now() - askedAt, isRight: right });
    };
    const killing = Promise.all(
      killsOf(plan).map(async ({ node, atMs }) => {
        await sleep(atMs);
        fleet.nodes[node]!.kill();
      }),
    );
    // Stored in the first three quarters, each read a quarter later, at another node.
    const storingMs = (durationMs * 3) / 4;
    await Promise.all(
      Array.from({ length: values }, async (_, value) => {
        await sleep((value * storingMs) / values);
        await ask(
          () => stores[value % names.length]!.put(`key ${value}`, value),
          () => true,
        );
        await sleep(durationMs / 4);
        await ask(
          () => stores[(value + 3) % names.length]!.get(`key ${value}`),
          (answer) => answer === value,
        );
      }),
    );
    await killing;
    return answered;
  } finally {
    stop();
    process.removeListener("exit", stop);
  }
}
