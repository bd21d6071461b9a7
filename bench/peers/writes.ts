/** The systems in the two workloads of single writes: to one counter, and to many orders of about 1 KB. */
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { Child } from "../lib/child.ts";
import { HttpDriver, type HttpRequest, type RunningSystem, sendOnce, type Target } from "../lib/http-driver.ts";
import { ownInstallation } from "../lib/installation.ts";
import { content } from "../programs/orders.ts";
import type { Contender } from "./rounds.ts";
import { postgresVersion, startPostgres } from "./servers.ts";
import { startProgram, systems } from "./systems.ts";

export const writesUnderWay = 64;
const verifiedOrders = 200;

export const counterSystems: readonly Contender<Target>[] = systems.map((system) => ({
  ...system,
  async start(directory) {
    const running = await system.start(directory);
    const request = (number: number): HttpRequest => ({ ...running.add, idempotencyKey: `add-${number}` });
    const verify = async (count: number): Promise<void> =>
      assert.equal(await sendOnce(running.port, request(count)), String(count + 1));
    return { ...running, request, verify };
  },
}));

export function orderSystems(keys: number): Contender<Target>[] {
  return [
    {
      name: "MaceKen",
      async start(directory) {
        const node = await Child.start({
          module: new URL("../nodes/peer-orders.ts", import.meta.url),
          installation: ownInstallation(),
          args: [join(directory, "shop")],
          nodeArgs: ["--max-old-space-size=128", "--max-semi-space-size=16"],
        });
        return withOrders({ port: await node.call<number>("port"), pids: [node.pid], stop: () => node.kill() }, keys);
      },
    },
    {
      name: "PostgreSQL",
      software: postgresVersion,
      start: async (directory) => withOrders(await startProgram(await startPostgres(directory), "rows"), keys),
    },
  ];
}

/** Places the orders. Each later request adds one to the revision of an order that is chosen at random. */
async function withOrders(running: RunningSystem, keys: number): Promise<Target> {
  const body = JSON.stringify([content]);
  const place = (key: number): HttpRequest => ({
    path: `/orders/key${key}/place`,
    body,
    idempotencyKey: `place-${key}`,
  });
  await new HttpDriver({ port: running.port, request: place }).run(writesUnderWay, { requests: keys });
  const revisions = new Uint32Array(keys);

  function revise(key: number, number: number): HttpRequest {
    revisions[key]!++;
    return { path: `/orders/key${key}/revise`, body: "[]", idempotencyKey: `revise-${number}` };
  }

  return {
    ...running,
    request: (number) => revise(randomInt(keys), number),
    async verify(count) {
      for (let at = 0; at < verifiedOrders; at++) {
        const key = randomInt(keys);
        const answer = await sendOnce(running.port, revise(key, count + at));
        assert.equal(Number(answer), revisions[key]);
      }
    },
  };
}
