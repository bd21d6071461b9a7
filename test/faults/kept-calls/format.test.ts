/** Records of format 8 stay readable: the calls in the kept data of a restored shop and its depot go on. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { deskApp, keptData } from "../../fixtures/formats/records-8-app.ts";
import { unpackData } from "../../fixtures/releases.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { started } from "../../lib/started-node.ts";
import { until } from "../../lib/until.ts";

test("the stored question and the stored open calls keep their meaning", async () => {
  const root = unpackData(keptData, scratchDirectory("records-8"));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const deskOf = async (name: string, options: object): Promise<any> =>
    (await started<any>(deskApp() as never, { name, data: join(root, name), ...options })).node.client("desk");
  const depot = await deskOf("depot", { listen: address, accept: "any" });
  const shop = await deskOf("shop", { peers: { depot: address } });
  await until("the answer comes", async () => (await shop.look()).orders.answered !== "waiting");
  await depot.deliver("open");
  await until("the other answer comes", async () => (await shop.look()).orders.open !== "waiting");
  assert.deepEqual({ ...(await shop.look()).orders }, { open: "delivered open", answered: "delivered answered" });
});
