/** The workflows that Temporal's worker bundles and runs in its sandbox. */
import { proxyActivities, proxyLocalActivities } from "@temporalio/workflow";
import type { steps } from "../../programs/steps.ts";

const options = { startToCloseTimeout: "1 minute" } as const;
const activities = proxyActivities<typeof steps>(options);
const localActivities = proxyLocalActivities<typeof steps>(options);

/** The server records the result of each step before the next step begins. */
export async function order(id: string): Promise<string> {
  const reserved = await activities.reserve(id);
  const charged = await activities.charge(reserved);
  return activities.ship(charged);
}

/** The server records the three results together at the end, so a crash before the end repeats all three steps. */
export async function localOrder(id: string): Promise<string> {
  const reserved = await localActivities.reserve(id);
  const charged = await localActivities.charge(reserved);
  return localActivities.ship(charged);
}
