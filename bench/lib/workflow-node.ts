/** A node that runs one of the two workflows, as a target for requests. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import type { WorkflowSettings } from "../nodes/workflows.ts";
import { Child } from "./child.ts";
import { type HttpRequest, sendOnce, type Target } from "./http-driver.ts";
import type { Installation } from "./installation.ts";
import { fetchMetrics } from "./metrics.ts";
import { emptyInput, orderInput, scatteredId, shops, stepsPerWorkflow, verifyCounts } from "./workflow-inputs.ts";

/** Most of so many orders do not fit into 16 MB. */
const minOrdersForSleep = 20_000;
const repeatedRequests = 50;

export async function startWorkflowNode(
  installation: Installation,
  directory: string,
  settings: WorkflowSettings,
): Promise<Target> {
  const data = join(directory, "shop");
  const module = new URL("../nodes/workflows.ts", import.meta.url);
  const node = await Child.start({ module, installation, args: [data, JSON.stringify(settings)] });
  const port = await node.call<number>("port");
  const isRealistic = settings.workflow === "realistic";
  const request = isRealistic ? orderRequest : emptyRequest;
  const callShop = async (shop: string, method: string): Promise<unknown> =>
    JSON.parse(await sendOnce(port, { path: `/shops/${shop}/${method}`, body: "[]" }));
  if (isRealistic) for (const shop of shops) await callShop(shop, "open");

  function verifyHistory(): void {
    const key = request(0).path.split("/").slice(1, -1).join("/");
    const history = execFileSync(
      process.execPath,
      [installation.command, "history", data, key],
      installation.spawnOptions(),
    );
    assert.match(String(history), isRealistic ? /reserve.*charge.*ship/s : /first.*second.*third/s);
  }

  async function verify(count: number): Promise<void> {
    for (let at = 0; at < repeatedRequests; at++)
      await sendOnce(port, request(Math.floor((at * count) / repeatedRequests)));
    assert.equal(
      await node.call("steps"),
      stepsPerWorkflow * count,
      "each step runs once, also for a repeated request",
    );
    if (isRealistic) await verifyCounts(count, (shop) => callShop(shop, "counts"));
    if (settings.hasHistory) verifyHistory();
    const asleep = (await fetchMetrics(port)).get("keys_asleep") ?? 0;
    if (settings.awakeMemory === "1GB") assert.equal(asleep, 0, "no order sleeps");
    if (settings.awakeMemory === "16MB" && count >= minOrdersForSleep)
      assert.ok(asleep > count / 2, "most orders sleep");
  }

  return { port, pids: [node.pid], request, verify, stop: () => node.kill() };
}

function emptyRequest(number: number): HttpRequest {
  const { id, answer } = emptyInput(number);
  return { path: `/orders/${id}/run`, body: "[]", idempotencyKey: `${scatteredId(number)}-${number}`, answer };
}

function orderRequest(number: number): HttpRequest {
  const { shop, id, basket, answer } = orderInput(number);
  return { path: `/shops/${shop}/orders/${id}/place`, body: `[${basket}]`, idempotencyKey: `${id}-${number}`, answer };
}
