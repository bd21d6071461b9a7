/** The workflows that Temporal's worker bundles and runs in its sandbox. */
import { proxyActivities, upsertSearchAttributes } from "@temporalio/workflow";
import { type Basket, type emptySteps, type orderSteps, type Receipt, totalCents } from "../../programs/steps.ts";

const activities = proxyActivities<typeof emptySteps & typeof orderSteps>({ startToCloseTimeout: "1 minute" });

export async function empty(id: string): Promise<string> {
  const reserved = await activities.first(id);
  const charged = await activities.second(reserved);
  return activities.third(charged);
}

/** The client sets the shop and the first status when it starts the workflow. */
export async function realistic(key: string, { customer, address, lines }: Basket): Promise<Receipt> {
  const { reservation } = await activities.reserve(key.split("-")[1]!, lines);
  upsertSearchAttributes({ OrderStatus: ["reserved"] });
  const { cents } = await activities.charge(`${key}-charge`, { customer, cents: totalCents(lines) });
  upsertSearchAttributes({ OrderStatus: ["charged"] });
  const { tracking } = await activities.ship({ address, reservation });
  upsertSearchAttributes({ OrderStatus: ["shipped"] });
  return { status: "shipped", cents, tracking };
}
