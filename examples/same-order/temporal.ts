import { condition, defineSignal, proxyActivities, setHandler } from "@temporalio/workflow";
import type * as warehouse from "./warehouse.ts";

const { reserve, ship, release } = proxyActivities<typeof warehouse>({ startToCloseTimeout: "1 minute" });
export const pay = defineSignal("pay");

export async function order(id: string, item: string): Promise<string> {
  let isPaid = false;
  setHandler(pay, () => {
    isPaid = true;
  });
  await reserve(id, item);
  if (await condition(() => isPaid, "2 days")) return await ship(id);
  await release(id);
  return "expired";
}
